package names

import (
	"bytes"
	"hash/maphash"
	"slices"

	"github.com/dunlindb/dunlin/record"
)

// Writer finds the entries that rows need, of those that it has not written before. It
// belongs to one goroutine.
type Writer struct {
	seed  maphash.Seed
	slots []uint64 // hashes of partitions in a window, in sets; 0 is an empty slot
	run   []byte   // what the keys of the partition at hand begin with
	key   []byte   // of the entry
}

// NewWriter makes a Writer that remembers up to so many entries, of 8 bytes each. Those that
// are forgotten are written again.
func NewWriter(slots int) *Writer {
	// Nobody who chooses names can choose hashes: what looks as if it were written is not.
	return &Writer{seed: maphash.MakeSeed(), slots: make([]uint64, max(1, slots))}
}

// Need returns the key of the entry that a row needs; nil if it needs none. It is valid
// until the next call. Rows of one partition that follow each other cost a comparison.
func (w *Writer) Need(row []byte) []byte {
	if len(w.run) > 0 && bytes.HasPrefix(row, w.run) {
		return nil
	}
	if space, _ := record.KeySpace(row); space != record.SpaceWindows {
		return nil // only tables with windows are listed
	}
	k, err := record.ParseKey(row)
	if err != nil {
		return nil
	}
	w.run = append(w.run[:0], row[:len(row)-len(k.Suffix)]...)
	set, hash := w.set()
	if slices.Contains(set, hash) {
		return nil
	}
	copy(set[1:], set) // forgets the oldest
	set[0] = hash
	e := Entry{Table: k.Table, Name: k.Partition, Window: k.Window}
	w.key = e.Append(w.key[:0])
	return w.key
}

// setSlots is how many slots a partition can be in: one cache line. With a single one, two partitions
// that share it would keep evicting each other, and each eviction costs a write to the store.
const setSlots = 8

// set returns the slots of the partition at hand, and what one of them has if its entry was written.
func (w *Writer) set() (set []uint64, hash uint64) {
	hash = maphash.Bytes(w.seed, w.run) | 1
	size := min(setSlots, len(w.slots))
	first := int(hash>>1%uint64(len(w.slots)/size)) * size
	return w.slots[first : first+size], hash
}

// Forget forgets that an entry was written, by what the keys of its rows begin with.
func (w *Writer) Forget(run []byte) {
	w.run = append(w.run[:0], run...)
	set, hash := w.set()
	if i := slices.Index(set, hash); i >= 0 {
		set[i] = 0
	}
	w.run = w.run[:0]
}

// ForgetAll forgets every entry.
func (w *Writer) ForgetAll() {
	clear(w.slots)
	w.run = w.run[:0]
}
