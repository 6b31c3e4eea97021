package rowlog

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"sort"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// timeSlices is into how many equal parts an eviction divides a buffer. A pointer names its row's part.
const timeSlices = 256

// Times has the greatest Row.Latest in each part of an evicted buffer.
type Times [timeSlices]int64

// Append appends the stored form.
func (t *Times) Append(dst []byte) []byte {
	for _, newest := range t {
		dst = binary.BigEndian.AppendUint64(dst, uint64(newest))
	}
	return dst
}

// DecodeTimes takes the stored form off some bytes. It returns nil if they are too few.
func DecodeTimes(encoded []byte) (_ *Times, rest []byte) {
	if len(encoded) < 8*timeSlices {
		return nil, nil
	}
	t := new(Times)
	for i := range t {
		t[i] = int64(binary.BigEndian.Uint64(encoded[8*i:]))
	}
	return t, encoded[8*timeSlices:]
}

// Evict writes the pointer blocks of a view, in the order of their keys. A row is held in its block
// if the places lack its commit, or if it has several fragments. write gets each block with its key.
// tokens has the token of each partition, once for each of its windows.
func Evict(v *View, places *Places, write func(key, block []byte) error) (_ *Times, tokens []token.Token, _ error) {
	e := eviction{view: v, places: places}
	e.prepare()
	c := Cursor{readsAll: true}
	c.Reset(v, nil, []byte{0xff}, 0)
	var last, encoded []byte
	flush := func() error {
		if e.writer.Len() == 0 {
			return nil
		}
		encoded = e.writer.finish(encoded[:0])
		return write(last, encoded)
	}
	for ok, window, leaf := c.Seek(nil, false), -1, -1; ok; ok = c.Step() {
		if c.window != window || c.leaf != leaf || e.writer.full() {
			if err := flush(); err != nil {
				return nil, nil, err
			}
		}
		window, leaf, last = c.window, c.leaf, c.Key()
		if t := token.FromOrdinal(ordinalOf(last)); len(tokens) == 0 || t != tokens[len(tokens)-1] {
			tokens = append(tokens, t)
		}
		e.add(&c)
	}
	times := e.times // a pointer into e would keep the buffer's index in memory
	return &times, tokens, flush()
}

// eviction is one call of Evict.
type eviction struct {
	view   *View
	places *Places
	writer blockWriter
	times  Times
	entry  []byte

	placeOf []int32 // for each commit of the view, its index in places; -1: none
	// firstCommit has for each part the first commit that reaches into it. Rows come in the order of their
	// keys, and a search among all commits would miss the processor's cache many times for each.
	firstCommit [timeSlices + 1]int
}

func (e *eviction) sliceOf(offset uint32) int {
	return int(uint64(offset) * timeSlices / uint64(e.view.end))
}

func (e *eviction) prepare() {
	places, place, slice := e.places.places, 0, 0
	for i, c := range e.view.commits {
		for place < len(places) && places[place].offset < c.offset {
			place++
		}
		if place < len(places) && places[place].offset == c.offset {
			e.placeOf = append(e.placeOf, int32(place))
		} else {
			e.placeOf = append(e.placeOf, -1)
		}
		for ; slice <= e.sliceOf(c.end-1); slice++ {
			e.firstCommit[slice] = i
		}
	}
	for ; slice <= timeSlices; slice++ {
		e.firstCommit[slice] = len(e.view.commits) - 1
	}
}

// commitOf returns the index of the commit that has a row.
func (e *eviction) commitOf(offset uint32) int {
	slice := e.sliceOf(offset)
	from, to := e.firstCommit[slice], e.firstCommit[slice+1]
	return from + sort.Search(to-from, func(i int) bool { return e.view.commits[from+i].end > offset })
}

// add adds the row at a cursor to the open block.
func (e *eviction) add(c *Cursor) {
	var offset uint32 // of the last fragment
	var newest int64
	commit := 0
	for _, fragment := range c.fragments {
		offset = max(offset, fragment.offset())
		commit = e.commitOf(fragment.offset())
		newest = max(newest, e.view.commits[commit].newest)
	}
	p := pointer{token: pointerToken(ordinalOf(c.Key())), slice: uint8(e.sliceOf(offset))}
	e.times[p.slice] = max(e.times[p.slice], newest)
	if len(c.fragments) > 1 || e.placeOf[commit] < 0 {
		e.entry = record.AppendEntry(e.entry[:0], c.Key(), c.Value())
		e.writer.addInline(p, e.entry)
		return
	}
	entry, _ := e.view.arena.entry(c.fragments[0])
	place := &e.places.places[e.placeOf[commit]]
	p.offset = uint32(place.record.Offset(place.index + int(offset-place.offset)))
	p.length = uint32(len(entry))
	p.checksum = crc32.Checksum(entry, castagnoli)
	e.writer.add(p, place.log)
}

// Rewrite returns a block without some of its rows, and the new block's key. The result is nil if no
// row stays. keep is called for each row, in order. The error is that of reading the new last row.
func (b *Block) Rewrite(keep func(row int) bool) (key, encoded []byte, err error) {
	var w blockWriter
	last := -1
	for row := range b.Len() {
		if !keep(row) {
			continue
		}
		last = row
		if p := b.pointer(row); p.slot == inlineSlot {
			w.addInline(p, b.inlineEntry(p))
		} else {
			w.add(p, b.logNumber(p))
		}
	}
	if last < 0 {
		return nil, nil, nil
	}
	if key = b.key; last < b.Len()-1 {
		key, _, err = b.Row(last)
	}
	return bytes.Clone(key), w.finish(nil), err
}
