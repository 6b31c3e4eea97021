package rowlog

import (
	"bytes"
	"cmp"
	"slices"
	"sort"

	"github.com/dunlindb/dunlin/storage/internal/logfile"
)

// A system call costs several times as much as the copy of a row. So a reader that will need many rows
// takes those that lie close together in one call. A commit is sorted by tokens, so consecutive pointer
// blocks have a run of neighbors in each commit.
const (
	// gapMax is how many unwanted bytes cost less to copy than another call.
	gapMax = 8 << 10
	// callMax keeps the bytes of a call in the processor's cache until their rows are copied out.
	callMax = 128 << 10
)

// wanted is a row to fetch.
type wanted struct {
	place  uint64 // the index of its log, and below that its offset
	length uint32
	to     uint32 // where it goes
}

func (w wanted) offset() int64 { return int64(uint32(w.place)) }

// Fetcher copies rows out of logs. It reports no errors: a row that it could not read fails its checksum,
// and Block.Row then reads that row alone. The zero value is ready.
type Fetcher struct {
	rows    []wanted
	size    int // of rows
	scratch []byte
}

func (f *Fetcher) reset() { f.rows, f.size = f.rows[:0], 0 }

// add adds some rows of a block. Their bytes go one after the other, and those in the block take no room.
func (f *Fetcher) add(b *Block, from, to int) {
	for row := from; row < to; row++ {
		p := b.pointer(row)
		if log := b.logIndex(p); log >= 0 {
			f.rows = append(f.rows, wanted{uint64(log)<<32 | uint64(p.offset), p.length, uint32(f.size)})
		}
		f.size += int(p.length)
	}
}

func (f *Fetcher) fetch(logs []*logfile.Held, dst []byte) {
	slices.SortFunc(f.rows, func(a, b wanted) int { return cmp.Compare(a.place, b.place) })
	for rest := f.rows; len(rest) > 0; {
		first, n := rest[0], 0
		end := first.offset()
		for ; n < len(rest) && rest[n].place>>32 == first.place>>32; n++ {
			next := rest[n].offset()
			if n > 0 && (next > end+gapMax || next > first.offset()+callMax) {
				break
			}
			end = max(end, next+int64(logfile.StoredSize(next, int(rest[n].length))))
		}
		f.scratch = slices.Grow(f.scratch[:0], int(end-first.offset()))[:end-first.offset()]
		if _, err := logs[first.place>>32].ReadAt(f.scratch, first.offset()); err == nil {
			for _, row := range rest[:n] {
				logfile.CopyPayload(dst[row.to:][:row.length], f.scratch[row.offset()-first.offset():], row.offset())
			}
		}
		rest = rest[n:]
	}
}

// ReadAhead has the rows of some consecutive pointer blocks of one generation, for a reader that goes
// through all of them. It belongs to one goroutine, and Free must follow.
type ReadAhead struct {
	memory  arena
	release func()
	blocks  []fetchedBlock // in order
	keys    []byte
	fetcher *Fetcher
	block   Block
}

type fetchedBlock struct{ keyFrom, keyTo, from, to int }

// NewReadAhead returns a ReadAhead for up to size bytes of rows. Those of one goroutine can share a Fetcher.
func NewReadAhead(size int, fetcher *Fetcher, charge Charge) (*ReadAhead, error) {
	memory, err := newArena(size)
	if err != nil {
		return nil, err
	}
	return &ReadAhead{memory: memory, release: charge(size), fetcher: fetcher}, nil
}

// Free gives the memory back.
func (r *ReadAhead) Free() {
	r.memory.free()
	r.release()
}

// Serve gives a block its rows, and reports whether it has them. They stay valid until the next Fill.
func (r *ReadAhead) Serve(b *Block) bool {
	key := func(i int) []byte { return r.keys[r.blocks[i].keyFrom:r.blocks[i].keyTo] }
	i := sort.Search(len(r.blocks), func(i int) bool { return bytes.Compare(key(i), b.key) >= 0 })
	if i == len(r.blocks) || !bytes.Equal(key(i), b.key) {
		return false
	}
	b.setFetched(0, b.Len(), r.memory[r.blocks[i].from:r.blocks[i].to])
	return true
}

// Fill replaces the rows by those of the blocks that a sequence yields with their keys, as far as they fit.
func (r *ReadAhead) Fill(logs []*logfile.Held, blocks func(yield func(key, encoded []byte) bool)) {
	r.blocks, r.keys = r.blocks[:0], r.keys[:0]
	f := r.fetcher
	f.reset()
	for key, encoded := range blocks {
		if r.block.Load(key, encoded, logs) != nil {
			break
		}
		rows, from := len(f.rows), f.size
		f.add(&r.block, 0, r.block.Len())
		if f.size > len(r.memory) || len(r.keys) > len(r.memory)/8 { // the keys are on the heap
			f.rows = f.rows[:rows]
			break
		}
		r.blocks = append(r.blocks, fetchedBlock{len(r.keys), len(r.keys) + len(key), from, f.size})
		r.keys = append(r.keys, key...)
	}
	f.fetch(logs, r.memory)
}
