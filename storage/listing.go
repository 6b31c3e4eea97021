package storage

import (
	"bytes"
	"slices"
	"sort"

	"github.com/cockroachdb/pebble/v2"
)

// listing is the table files of a store at one moment, by level. The files of each level but
// level 0 are in order and do not overlap.
//
// Pebble's SSTables costs time and memory for every file of the store, even with a key filter. So
// a job lists the files once, and searches its listing.
type listing [][]pebble.SSTableInfo

// fileSpan contains all keys of a table file.
func fileSpan(t *pebble.SSTableInfo) Span {
	if t.Largest.IsExclusiveSentinel() {
		return Span{Lower: t.Smallest.UserKey, Upper: t.Largest.UserKey}
	}
	return Span{Lower: t.Smallest.UserKey, Upper: slices.Concat(t.Largest.UserKey, []byte{0})}
}

// firstEndingAfter returns the index of the first of some ordered files that ends after a key.
func firstEndingAfter(files []pebble.SSTableInfo, key []byte) int {
	return sort.Search(len(files), func(i int) bool { return bytes.Compare(key, fileSpan(&files[i]).Upper) < 0 })
}

func (l listing) count() (files int) {
	for _, level := range l {
		files += len(level)
	}
	return files
}

func (l listing) lastLevel() int { return len(l) - 1 }

// in returns the files of a level whose bounds meet a span.
func (l listing) in(level int, s Span) (found []pebble.SSTableInfo) {
	files := l[level]
	if level == 0 {
		for i := range files {
			if fileSpan(&files[i]).Meets(s) {
				found = append(found, files[i])
			}
		}
		return found
	}
	files = files[firstEndingAfter(files, s.Lower):]
	return files[:sort.Search(len(files), func(i int) bool { return bytes.Compare(s.Upper, files[i].Smallest.UserKey) <= 0 })]
}

// meeting returns the files of all levels whose bounds meet a span.
func (l listing) meeting(s Span) (found []pebble.SSTableInfo) {
	for level := range l {
		found = append(found, l.in(level, s)...)
	}
	return found
}

// hasFile reports whether a file of the levels from first to last meets a span.
func (l listing) hasFile(first, last int, s Span) bool {
	for level := first; level <= last; level++ {
		if len(l.in(level, s)) > 0 {
			return true
		}
	}
	return false
}

// covering returns the files that may hide keys of older files. A file never hides keys of its own:
// Dunlin takes no snapshots, so flushes and compactions keep only what a read would see.
func (l listing) covering() (found []*pebble.SSTableInfo) {
	for level, files := range l[:l.lastLevel()] {
		for i := range files {
			if level == 0 || l.hasFile(level+1, l.lastLevel(), fileSpan(&files[i])) {
				found = append(found, &files[i])
			}
		}
	}
	return found
}

// unsettled divides a span where the files of the last level end, and returns the parts that a file
// of another level meets. A compaction of any other part would do nothing.
//
// One compaction of the whole span would rewrite all files of the last level between the first and
// the last of those parts.
func (l listing) unsettled(s Span) (parts []Span) {
	add := func(part Span) {
		if !part.Empty() && l.hasFile(0, l.lastLevel()-1, part) {
			parts = append(parts, part)
		}
	}
	files := l.in(l.lastLevel(), s)
	for i := range len(files) - 1 {
		end := fileSpan(&files[i]).Upper
		add(Span{Lower: s.Lower, Upper: end})
		s.Lower = end
	}
	add(s)
	return parts
}

// nextRegion finds the first region that ends after a key; ok is false if there is none.
//
// A region is what one compaction reclaims: the keys of one file of the deepest level that has
// any there, as far as no deeper file has them. It may begin before from, because a compaction
// rewrites that file whole.
func (l listing) nextRegion(from []byte) (region Span, ok bool) {
	var floor []byte // where the files of deeper levels end that lie before from
	for level, files := range slices.Backward(l) {
		if level > 0 { // only the files on both sides of from matter
			next := firstEndingAfter(files, from)
			files = files[max(0, next-1):min(next+1, len(files))]
		}
		deeper := floor
		for i := range files {
			file := fileSpan(&files[i])
			file.Lower = later(deeper, file.Lower)
			switch {
			case bytes.Compare(file.Upper, from) <= 0:
				floor = later(file.Upper, floor)
			case !ok:
				region = file
				ok = true
			case bytes.Compare(later(file.Lower, from), region.Lower) < 0:
				// The file has keys in the gap that deeper levels leave before their next file.
				if bytes.Compare(region.Lower, file.Upper) < 0 {
					file.Upper = region.Lower
				}
				region = file
			}
		}
	}
	return region, ok
}
