package record

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// sorter orders cells or ranges in linear time. A comparison sort would follow two pointers
// for each comparison, and slow down once a large collection leaves the processor's cache.
// This is a radix sort of small keys, which hold one word of a byte string at a time.
type sorter struct {
	keys, spare []sortKey
}

// sortKey stands for a cell or range while it is sorted.
type sortKey struct {
	word  uint64 // the part that is being sorted by
	index int
}

const (
	// wordBytes is how much of a string one word has. Its last byte is the length of the rest
	// of the string, up to wordBytes+1, which puts a string before those that it is a prefix of.
	wordBytes = 7
	// radixMin is the least number of strings for which counting beats comparing.
	radixMin = 48
)

// reset returns the keys of the indexes below n.
func (s *sorter) reset(n int) []sortKey {
	s.keys = slices.Grow(s.keys[:0], n)
	for i := range n {
		s.keys = append(s.keys, sortKey{index: i})
	}
	return s.keys
}

// appendWinners appends the cells in order, and of those with the same column and path
// only the one that wins.
func (s *sorter) appendWinners(dst, cells []Cell) []Cell {
	keys := s.reset(len(cells))
	for i := range keys {
		keys[i].word = uint64(cells[i].Column)
	}
	s.sortWords(keys)
	eachRun(keys, func(column []sortKey) {
		s.sortStrings(column, func(i int) []byte { return cells[i].Path }, 0)
	})

	dst = slices.Grow(dst, len(cells))
	for i, k := range keys {
		c := &cells[k.index]
		if i == 0 || dst[len(dst)-1].compare(c) != 0 {
			dst = append(dst, *c)
		} else if last := &dst[len(dst)-1]; c.wins(last) {
			*last = *c
		}
	}
	return dst
}

// sortStrings sorts keys by their strings, which are equal up to offset.
func (s *sorter) sortStrings(keys []sortKey, stringOf func(index int) []byte, offset int) {
	if len(keys) < radixMin {
		slices.SortFunc(keys, func(a, b sortKey) int { return bytes.Compare(stringOf(a.index), stringOf(b.index)) })
		return
	}
	for i := range keys {
		rest := stringOf(keys[i].index)[offset:]
		var word [wordBytes + 1]byte
		copy(word[:wordBytes], rest)
		word[wordBytes] = byte(min(len(rest), wordBytes+1))
		keys[i].word = binary.BigEndian.Uint64(word[:])
	}
	s.sortWords(keys)
	eachRun(keys, func(run []sortKey) {
		if byte(run[0].word) > wordBytes { // the strings go on
			s.sortStrings(run, stringOf, offset+wordBytes)
		}
	})
}

// sortWords sorts keys by their words, with one pass for each byte in which they differ.
func (s *sorter) sortWords(keys []sortKey) {
	var differing uint64
	for _, k := range keys {
		differing |= k.word ^ keys[0].word
	}
	s.spare = slices.Grow(s.spare[:0], len(keys))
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
