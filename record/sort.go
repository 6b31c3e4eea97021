package record

import (
	"encoding/binary"
	"slices"
)

// cellSorter sorts cells by column and path in linear time. A comparison sort would follow
// two pointers for each comparison, and slow down once a large collection leaves the
// processor's cache. This is a radix sort of small keys, one word of the path at a time.
type cellSorter struct {
	keys, spare []sortKey
}

// sortKey stands for a cell while it is sorted.
type sortKey struct {
	word uint64 // the part of column and path that is being sorted by
	cell int
}

const (
	// wordBytes is how much of a path one word has. Its last byte is the length of the rest
	// of the path, up to wordBytes+1, which puts a path before those that it is a prefix of.
	wordBytes = 7
	// radixMin is the least number of cells for which counting beats comparing.
	radixMin = 48
)

// appendWinners appends the cells in order, and of those with the same column and path
// only the one that wins.
func (s *cellSorter) appendWinners(dst, cells []Cell) []Cell {
	s.keys = slices.Grow(s.keys[:0], len(cells))
	s.spare = slices.Grow(s.spare[:0], len(cells))
	for i := range cells {
		s.keys = append(s.keys, sortKey{word: uint64(cells[i].Column), cell: i})
	}
	s.sortWords(s.keys)
	eachRun(s.keys, func(column []sortKey) { s.sortPaths(column, cells, 0) })

	dst = slices.Grow(dst, len(cells))
	for i, k := range s.keys {
		c := &cells[k.cell]
		if i == 0 || dst[len(dst)-1].compare(c) != 0 {
			dst = append(dst, *c)
		} else if last := &dst[len(dst)-1]; c.wins(last) {
			*last = *c
		}
	}
	return dst
}

// sortPaths sorts the keys of cells whose columns are equal, and whose paths are up to offset.
func (s *cellSorter) sortPaths(keys []sortKey, cells []Cell, offset int) {
	if len(keys) < radixMin {
		slices.SortFunc(keys, func(a, b sortKey) int { return cells[a.cell].compare(&cells[b.cell]) })
		return
	}
	for i := range keys {
		rest := cells[keys[i].cell].Path[offset:]
		var word [wordBytes + 1]byte
		copy(word[:wordBytes], rest)
		word[wordBytes] = byte(min(len(rest), wordBytes+1))
		keys[i].word = binary.BigEndian.Uint64(word[:])
	}
	s.sortWords(keys)
	eachRun(keys, func(run []sortKey) {
		if longer := byte(run[0].word) > wordBytes; longer {
			s.sortPaths(run, cells, offset+wordBytes)
		}
	})
}

// sortWords sorts keys by their words, with one pass for each byte in which they differ.
func (s *cellSorter) sortWords(keys []sortKey) {
	var differing uint64
	for _, k := range keys {
		differing |= k.word ^ keys[0].word
	}
	from, to := keys, s.spare[:len(keys)]
	for shift := 0; differing>>shift != 0; shift += 8 {
		if byte(differing>>shift) == 0 {
			continue
		}
		var next [256]int // by byte: first how many keys have it, then where the next of them goes
		for _, k := range from {
			next[byte(k.word>>shift)]++
		}
		at := 0
		for b, count := range next {
			next[b] = at
			at += count
		}
		for _, k := range from {
			b := byte(k.word >> shift)
			to[next[b]] = k
			next[b]++
		}
		from, to = to, from
	}
	copy(keys, from)
}

// eachRun calls f with each run of several keys that have the same word.
func eachRun(keys []sortKey, f func(run []sortKey)) {
	for len(keys) > 0 {
		n := 1
		for n < len(keys) && keys[n].word == keys[0].word {
			n++
		}
		if n > 1 {
			f(keys[:n])
		}
		keys = keys[n:]
	}
}
