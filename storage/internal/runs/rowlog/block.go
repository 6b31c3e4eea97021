package rowlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"sort"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage/internal/logfile"
)

// A pointer block has consecutive rows of one leaf, each key once:
//
//	version u8 | rows u8 | logs u8 | log number u64 ... | pointer ... | inline entry ...
//
// A pointer is
//
//	token u16 | slice u8 | slot u8 | offset u32 | length u24 | checksum u32
//
// token is the bits that follow those of the range, and slice an index into the generation's Times. slot
// is an index into the block's log numbers. The row is an entry at offset in that log, with the length and
// CRC-32C given. In the inline slot, offset is among the block's own entries, which end where they end.
const (
	blockVersion    = 1
	blockHeaderSize = 3
	inlineSlot      = 0xff
	logsMax         = inlineSlot

	// PointerSize is the bytes that a block needs for a row in a log.
	PointerSize = 15

	// A block ends at either limit. A seek in one partition reads a row for each halving of its block.
	blockRowsMax   = 128
	blockInlineMax = 16 << 10
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

type pointer struct {
	token                    uint16
	slice, slot              uint8
	offset, length, checksum uint32
}

func pointerToken(ordinal uint64) uint16 { return uint16(ordinal >> (48 - token.RangeBits)) }

// blockWriter makes one block at a time. The zero value is ready.
type blockWriter struct {
	logs     []uint64
	pointers []byte
	inline   []byte
}

func (w *blockWriter) Len() int { return len(w.pointers) / PointerSize }

func (w *blockWriter) full() bool { return w.Len() == blockRowsMax || len(w.inline) >= blockInlineMax }

func (w *blockWriter) add(p pointer, log uint64) {
	slot := slices.Index(w.logs, log)
	if slot < 0 {
		slot = len(w.logs)
		w.logs = append(w.logs, log)
	}
	p.slot = uint8(slot)
	w.append(p)
}

func (w *blockWriter) addInline(p pointer, entry []byte) {
	w.append(pointer{token: p.token, slice: p.slice, slot: inlineSlot, offset: uint32(len(w.inline))})
	w.inline = append(w.inline, entry...)
}

func (w *blockWriter) append(p pointer) {
	b := binary.BigEndian.AppendUint16(w.pointers, p.token)
	b = binary.BigEndian.AppendUint32(append(b, p.slice, p.slot), p.offset)
	b = append(b, byte(p.length>>16), byte(p.length>>8), byte(p.length))
	w.pointers = binary.BigEndian.AppendUint32(b, p.checksum)
}

// finish appends the block, and begins the next.
func (w *blockWriter) finish(dst []byte) []byte {
	dst = append(dst, blockVersion, byte(w.Len()), byte(len(w.logs)))
	for _, log := range w.logs {
		dst = binary.BigEndian.AppendUint64(dst, log)
	}
	dst = append(append(dst, w.pointers...), w.inline...)
	w.logs, w.pointers, w.inline = w.logs[:0], w.pointers[:0], w.inline[:0]
	return dst
}

// ErrMalformed is a pointer block that is as it was written, but that this version cannot read.
var ErrMalformed = fmt.Errorf("a pointer block is malformed: %w", record.ErrCorrupt)

// Block reads the rows of one pointer block at a time. It belongs to one goroutine.
type Block struct {
	logs    []*logfile.Held // that may have its rows
	key     []byte          // of its last row
	encoded []byte

	numbers, pointers, inline []byte // parts of encoded

	read    int    // the row that entry has; -1: none
	entry   []byte // from a log, and checked
	scratch []byte

	// Some rows may have been fetched together, and are not checked yet.
	fetched   []byte
	fetchFrom int      // the first of them
	starts    []uint32 // of each in fetched, and the end of the last
	fetcher   Fetcher
	own       []byte // memory for fetched
}

// Load turns to a block, and copies its key and bytes. The error is ErrMalformed.
func (b *Block) Load(key, encoded []byte, logs []*logfile.Held) error {
	b.logs, b.pointers, b.read, b.starts = logs, nil, -1, b.starts[:0]
	if len(key) < windowSize+tokenSize || len(encoded) < blockHeaderSize || encoded[0] != blockVersion {
		return ErrMalformed
	}
	numbersEnd := blockHeaderSize + 8*int(encoded[2])
	pointersEnd := numbersEnd + PointerSize*int(encoded[1])
	if pointersEnd == numbersEnd || pointersEnd > len(encoded) {
		return ErrMalformed
	}
	b.key, b.encoded = append(b.key[:0], key...), append(b.encoded[:0], encoded...)
	b.numbers, b.pointers, b.inline = b.encoded[blockHeaderSize:numbersEnd], b.encoded[numbersEnd:pointersEnd], b.encoded[pointersEnd:]
	for row := range b.Len() {
		p := b.pointer(row)
		inLog := int(p.slot) < len(b.numbers)/8
		if !inLog && (p.slot != inlineSlot || b.inlineEntry(p) == nil) {
			b.pointers = nil
			return ErrMalformed
		}
	}
	return nil
}

// Release lets go of the block, and of memory beyond retainedMax bytes.
func (b *Block) Release(retainedMax int) {
	b.logs, b.pointers, b.entry, b.fetched = nil, nil, nil, nil
	if cap(b.encoded)+cap(b.scratch)+cap(b.own)+cap(b.fetcher.scratch) > retainedMax {
		*b = Block{}
	}
}

// Len returns the number of rows. It is 0 unless a block is loaded.
func (b *Block) Len() int { return len(b.pointers) / PointerSize }

// Key returns the block's key, which no row's key exceeds.
func (b *Block) Key() []byte { return b.key }

func (b *Block) pointer(row int) pointer {
	p := b.pointers[row*PointerSize:][:PointerSize]
	return pointer{
		token: binary.BigEndian.Uint16(p), slice: p[2], slot: p[3], offset: binary.BigEndian.Uint32(p[4:]),
		length: binary.BigEndian.Uint32(p[7:]) & (1<<24 - 1), checksum: binary.BigEndian.Uint32(p[11:]),
	}
}

func (b *Block) logNumber(p pointer) uint64 {
	return binary.BigEndian.Uint64(b.numbers[8*int(p.slot):])
}

// inlineEntry returns nil if the block has no entry at the pointer.
func (b *Block) inlineEntry(p pointer) []byte {
	entry := b.inline[min(int(p.offset), len(b.inline)):]
	_, _, rest, err := record.NextEntry(entry)
	if err != nil {
		return nil
	}
	return entry[:len(entry)-len(rest)]
}

// Newest returns a time that the Row.Latest of a row does not exceed.
func (b *Block) Newest(row int, times *Times) int64 { return times[b.pointer(row).slice] }

// Location is the place of a row in a log. It is zero for a row that its block holds.
type Location struct {
	Log    uint64
	Offset uint32
}

// Location returns the place of a row.
func (b *Block) Location(row int) Location {
	p := b.pointer(row)
	if p.slot == inlineSlot {
		return Location{}
	}
	return Location{b.logNumber(p), p.offset}
}

// DamageError is a row whose log does not have the bytes that were written. It is one of Pebble's
// corruption errors, so that it is handled like a damaged block. Its text does not give the log's number away.
type DamageError struct{ Reason string }

// Error says what was found.
func (e *DamageError) Error() string { return "an unsealed row is damaged: " + e.Reason }

// Unwrap returns what Pebble takes the error for.
func (e *DamageError) Unwrap() error { return pebble.ErrCorruption }

// Row returns a row, which is valid until the next call of any method. The errors are *DamageError and
// those of the disk.
func (b *Block) Row(row int) (key, value []byte, err error) {
	p := b.pointer(row)
	entry := b.entry
	switch {
	case p.slot == inlineSlot:
		entry = b.inline[p.offset:]
	case b.read != row:
		b.read = -1
		if entry, err = b.readEntry(row, p); err != nil {
			return nil, nil, err
		}
		b.read, b.entry = row, entry
	}
	if key, value, _, err = record.NextEntry(entry); err != nil {
		return nil, nil, ErrMalformed
	}
	return key, value, nil
}

// logIndex returns -1 for a row that the block holds, or whose log is missing.
func (b *Block) logIndex(p pointer) int {
	if p.slot == inlineSlot {
		return -1
	}
	number := b.logNumber(p)
	return slices.IndexFunc(b.logs, func(l *logfile.Held) bool { return l.Number == number })
}

func (b *Block) readEntry(row int, p pointer) ([]byte, error) {
	if b.isFetched(row) {
		entry := b.fetched[b.starts[row-b.fetchFrom]:b.starts[row-b.fetchFrom+1]]
		if crc32.Checksum(entry, castagnoli) == p.checksum {
			return entry, nil
		}
	}
	log := b.logIndex(p)
	if log < 0 {
		return nil, &DamageError{"its log is missing"}
	}
	size := logfile.StoredSize(int64(p.offset), int(p.length))
	b.scratch = slices.Grow(b.scratch[:0], size)[:size]
	n, err := b.logs[log].ReadAt(b.scratch, int64(p.offset))
	switch {
	case n == size:
	case errors.Is(err, io.EOF):
		return nil, &DamageError{"its log is too short"}
	default:
		return nil, err
	}
	entry := b.scratch[:p.length]
	logfile.CopyPayload(entry, b.scratch, int64(p.offset))
	if crc32.Checksum(entry, castagnoli) != p.checksum {
		return nil, &DamageError{"its checksum does not match"}
	}
	return entry, nil
}

// NeedsCall reports whether Row would read the log for this row alone.
func (b *Block) NeedsCall(row int) bool {
	return b.read != row && !b.isFetched(row) && b.pointer(row).slot != inlineSlot
}

func (b *Block) isFetched(row int) bool {
	return b.fetchFrom <= row && row < b.fetchFrom+len(b.starts)-1
}

// setFetched takes the bytes that a fetcher has read for some rows. An edit may have changed the block since.
func (b *Block) setFetched(from, to int, fetched []byte) {
	b.fetched, b.fetchFrom, b.starts, b.read = fetched, from, append(b.starts[:0], 0), -1
	for row, end := from, uint32(0); row < to; row++ {
		if end += b.pointer(row).length; int(end) > len(fetched) {
			return
		}
		b.starts = append(b.starts, end)
	}
}

// neighborBytesMax limits what FetchNeighbors reads.
const neighborBytesMax = 16 << 10

// FetchNeighbors reads a row together with the rows that follow it directly both in the block and in the
// log, or with those that precede it. A batch of one stream's events is such a run. step is 1 or -1, and the
// walk ends before the row at limit.
func (b *Block) FetchNeighbors(row, step, limit int) {
	if b.isFetched(row) {
		return
	}
	last, size := row, 0
	for ; last+step != limit && size < neighborBytesMax; last += step {
		low, high := b.pointer(min(last, last+step)), b.pointer(max(last, last+step))
		end := low.offset + uint32(logfile.StoredSize(int64(low.offset), int(low.length)))
		if low.slot == inlineSlot || high.slot != low.slot || high.offset != end {
			break
		}
		size += int(max(low.length, high.length))
	}
	if last == row {
		return
	}
	from, to := min(row, last), max(row, last)+1
	b.fetcher.reset()
	b.fetcher.add(b, from, to)
	b.own = slices.Grow(b.own[:0], b.fetcher.size)[:b.fetcher.size]
	b.fetcher.fetch(b.logs, b.own)
	b.setFetched(from, to, b.own)
}

// Near returns the rows that only their keys can tell from a bound. The rows before from precede the
// bound, and those from to on follow it. Near reads no row.
func (b *Block) Near(bound []byte) (from, to int) {
	order, ordinal := position(bound, (*[windowSize]byte)(b.key))
	if order == 0 {
		order = rangeOf(ordinal) - rangeOf(ordinalOf(b.key))
	}
	switch {
	case order < 0:
		return 0, 0
	case order > 0 || bytes.Compare(bound, b.key) > 0:
		return b.Len(), b.Len()
	}
	wanted := pointerToken(ordinal)
	from = sort.Search(b.Len(), func(row int) bool { return b.pointer(row).token >= wanted })
	to = sort.Search(b.Len(), func(row int) bool { return b.pointer(row).token > wanted })
	return from, to
}

// Rows returns the rows from lower (inclusive) to upper (exclusive). The errors are those of Row.
func (b *Block) Rows(lower, upper []byte) (from, to int, err error) {
	if from, err = b.Search(lower, nil); err != nil {
		return 0, 0, err
	}
	// Most spans are a single key, so the next rows are tried before a second search.
	_, beyond := b.Near(upper)
	for to = from; to < min(from+2, beyond); to++ {
		key, _, err := b.Row(to)
		if err != nil || bytes.Compare(key, upper) >= 0 {
			return from, to, err
		}
	}
	to, err = b.Search(upper, nil)
	return from, to, err
}

// Search returns the first row at or after a key, or Len. It passes over the rows that skip reports,
// which may be nil. The errors are those of Row.
func (b *Block) Search(key []byte, skip func(row int) bool) (row int, err error) {
	from, to := b.Near(key)
	for from < to {
		middle := (from + to) / 2
		probe := middle
		for probe < to && skip != nil && skip(probe) {
			probe++
		}
		if probe == to {
			to = middle
			continue
		}
		found, _, err := b.Row(probe)
		if err != nil {
			return 0, err
		}
		if bytes.Compare(found, key) < 0 {
			from = probe + 1
		} else {
			to = middle
		}
	}
	return from, nil
}
