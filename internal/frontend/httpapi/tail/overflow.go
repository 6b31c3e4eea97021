package tail

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/extsort"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring/token"
)

// freePerOverflow is how many times its own size an overflow leaves free, for sortings.
const freePerOverflow = 2

// overflow is the part of a follower's log that is in temporary files.
//
// A sorted slice is ready all at once, and a burst makes it larger than the log's memory. Even fast readers
// would fall off the log, and each would read and sort the slice again. So a batch that leaves memory goes
// to a file if a reader has yet to take it. The follower waits for nobody.
//
// Only the follower's goroutine uses these fields.
type overflow struct {
	bytes int64         // of its batches
	file  *extsort.Pile // takes the next batch; nil: a new one does
	buf   []byte        // reused within a turn
}

// filed is where the events of a batch are.
type filed struct {
	file       *extsort.Pile
	text, rest extsort.Piece
	lines      int
	memory     int64 // that the batch had
}

// bookmark is a reader's position in its follower's log, which guards it.
type bookmark struct {
	number uint64 // of the first batch that the reader needs, also while it takes that one
}

// needed returns the number of the first batch that a reader needs and can still get.
func (f *follower) needed() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	first := uint64(math.MaxUint64)
	for at := range f.bookmarks {
		if at.number >= f.kept[0].number {
			first = min(first, at.number)
		}
	}
	return first
}

// trim keeps the log within its memory. It drops the filed batches that nobody needs, and those
// whose readers are no longer live.
func (f *follower) trim() {
	most := f.t.keptBytes()
	isFull := func() bool { return f.bytes > most && f.filed < len(f.kept)-1 }
	for len(f.kept) > 0 && (f.filed > 0 || isFull()) {
		oldest := f.kept[0]
		switch {
		case oldest.number < f.needed(), f.filed > 0 && time.Since(oldest.origin.At) > liveMax:
			f.dropOldest()
		case !isFull():
			return
		case !f.fileNext():
			f.dropOldest()
		}
	}
}

// fileNext moves the oldest batch in memory to a file, and reports whether there was space.
func (f *follower) fileNext() bool {
	o, b := &f.overflow, f.kept[f.filed]
	if f.t.env.Space.Free() < freePerOverflow*(o.bytes+b.size()) {
		return false
	}
	head := *b
	head.text, head.keys = nil, nil
	head.lines = nil
	head.stored, head.storedBytes = nil, 0
	if len(b.lines) > 0 {
		var err error
		if head.filed, err = f.write(b); err != nil {
			return false
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.kept[f.filed] = &head
	f.filed++
	f.bytes -= b.size()
	return true
}

// write adds the events of a batch to the current file. Files are small, since only whole ones can be freed.
func (f *follower) write(b *batch) (*filed, error) {
	o := &f.overflow
	if o.file == nil || o.file.Bytes() >= f.t.cfg.KeptBytes {
		o.file = f.t.env.Space.NewPile(b.wipes)
	}
	o.buf = b.appendRest(append(o.buf[:0], b.text...)) // Add may change its bytes, and readers may have the batch
	at := &filed{file: o.file, lines: len(b.lines), memory: b.size()}
	var err error
	if at.text, err = o.file.Add(o.buf[:len(b.text)]); err == nil {
		at.rest, err = o.file.Add(o.buf[len(b.text):])
	}
	if err != nil {
		f.closeUnused(o.file)
		o.file = nil
		return nil, err
	}
	o.bytes += at.bytes()
	return at, nil
}

func (at *filed) bytes() int64 { return int64(at.text.Size + at.rest.Size) }

// closeUnused closes a file unless the log has a batch in it.
func (f *follower) closeUnused(file *extsort.Pile) {
	if slices.ContainsFunc(f.kept[:f.filed], func(b *batch) bool { return b.filed != nil && b.filed.file == file }) {
		return
	}
	file.Close()
	if f.overflow.file == file {
		f.overflow.file = nil
	}
}

// dropOldest removes the log's first batch. Readers that lack it go on alone.
func (f *follower) dropOldest() {
	b := f.kept[0]
	f.locked(func(f *follower) {
		f.kept[0], f.kept = nil, f.kept[1:]
		if f.filed > 0 {
			f.filed--
		} else {
			f.bytes -= b.size()
		}
	})
	if b.filed != nil {
		f.overflow.bytes -= b.filed.bytes()
		f.closeUnused(b.filed.file)
	}
}

// appendRest appends all that the events of a batch have beside their text.
func (b *batch) appendRest(dst []byte) []byte {
	dst = wire.AppendBytes(dst, b.keys)
	for i := range b.lines {
		l := &b.lines[i]
		dst = append(dst, l.eventID[:]...)
		dst = binary.BigEndian.AppendUint64(dst, uint64(l.place))
		dst = binary.AppendUvarint(dst, uint64(l.previous))
		dst = binary.AppendUvarint(dst, uint64(l.expiry))
		dst = binary.BigEndian.AppendUint16(dst, uint16(l.id))
		for _, n := range [...]int{l.end, l.keyEnd, l.dataBytes, len(l.stream), len(l.kind)} {
			dst = binary.BigEndian.AppendUint32(dst, uint32(n))
		}
		dst = append(append(dst, l.stream...), l.kind...)
	}
	for i, data := range b.stored {
		dst = wire.AppendBytes(binary.AppendUvarint(dst, uint64(i)), data)
	}
	return dst
}

// load returns a filed batch with its events.
func (b *batch) load() (*batch, error) {
	at, whole := b.filed, *b
	text, textErr := at.file.Read(at.text)
	rest, restErr := at.file.Read(at.rest)
	if err := errors.Join(textErr, restErr); err != nil {
		return nil, err
	}
	d, names := wire.Decoder{B: rest}, string(rest) // the file has checked the bytes
	name := func(size uint32) string {
		from := len(rest) - len(d.B)
		return names[from : from+len(d.Take(int(size)))]
	}
	whole.text, whole.keys = text, d.Bytes()
	whole.lines = make([]line, at.lines)
	for i := range whole.lines {
		l := &whole.lines[i]
		l.eventID = event.ID(d.Take(len(l.eventID)))
		l.place, l.previous = hlc.Timestamp(d.Uint64()), hlc.Timestamp(d.Uvarint())
		l.expiry = int64(d.Uvarint())
		l.id = token.RangeID(d.Uint16())
		l.end, l.keyEnd = int(d.Uint32()), int(d.Uint32())
		l.dataBytes = int(d.Uint32())
		streamBytes, kindBytes := d.Uint32(), d.Uint32()
		l.stream, l.kind = name(streamBytes), name(kindBytes)
	}
	whole.stored = map[int][]byte{}
	for len(d.B) > 0 {
		i := int(d.Uvarint())
		whole.stored[i] = d.Bytes()
		whole.storedBytes += len(whole.stored[i]) + lineBytes
	}
	return &whole, nil
}
