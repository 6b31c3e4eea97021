package runs

import (
	"cmp"
	"slices"
	"sort"
)

// timeRange is the times from least to greatest, both inclusive. A time here is the leading bytes
// of a row's suffix.
type timeRange struct{ least, greatest uint64 }

// timeRanges are sorted and disjoint. They say when the rows of a run are: one range has the rows
// that came on time, and late rows get ranges of their own, so that they do not make reads of all
// the times in between open the run.
//
// Reads, removals and the doubt about damage all skip a run by its ranges. So ranges may have times
// without rows, but no operation here ever loses a time. Ranges are not changed once they are made.
type timeRanges []timeRange

const (
	// rangesMax limits the ranges of a run in one window, to 2 KiB of memory.
	rangesMax = 128
	// A gap is closed if the ranges together are this many times as long. It would save few reads.
	gapShare = 128
)

// newRanges returns at most limit ranges that have all times of some others, which it reorders.
func newRanges(all []timeRange, limit int) timeRanges {
	slices.SortFunc(all, func(a, b timeRange) int { return cmp.Compare(a.least, b.least) })
	all = closeGaps(all, 1)
	var covered uint64
	for _, r := range all {
		covered += r.greatest - r.least
	}
	all = closeGaps(all, covered/gapShare)
	if len(all) > limit {
		all = keepGaps(all, limit-1)
	}
	return slices.Clone(all)
}

// closeGaps joins, in place, sorted ranges that overlap or are at most a distance apart.
func closeGaps(all []timeRange, distance uint64) []timeRange {
	kept := all[:min(1, len(all))]
	for _, r := range all[len(kept):] {
		last := &kept[len(kept)-1]
		if r.least > last.greatest && r.least-last.greatest > distance {
			kept = append(kept, r)
			continue
		}
		last.greatest = max(last.greatest, r.greatest)
	}
	return kept
}

// keepGaps closes, in place, all but at most the n widest gaps between sorted, disjoint ranges.
func keepGaps(all []timeRange, n int) []timeRange {
	gaps := make([]uint64, len(all)-1)
	for i := range gaps {
		gaps[i] = all[i+1].least - all[i].greatest
	}
	slices.Sort(gaps)
	return closeGaps(all, gaps[len(gaps)-1-n])
}

// search returns the index of the first range that ends at or after a time.
func (r timeRanges) search(at uint64) int {
	return sort.Search(len(r), func(i int) bool { return r[i].greatest >= at })
}

// contain reports whether one of the ranges has all times of another.
func (r timeRanges) contain(other timeRange) bool {
	i := r.search(other.greatest)
	return i < len(r) && r[i].least <= other.least
}

// next returns the first time of the ranges that is not before at.
func (r timeRanges) next(at uint64) (_ uint64, ok bool) {
	i := r.search(at)
	if i == len(r) {
		return 0, false
	}
	return max(at, r[i].least), true
}

// previous returns the last time of the ranges that is not after at.
func (r timeRanges) previous(at uint64) (_ uint64, ok bool) {
	i := r.search(at)
	switch {
	case i < len(r) && r[i].least <= at:
		return at, true
	case i == 0:
		return 0, false
	}
	return r[i-1].greatest, true
}

// timeSet collects times that come in any order. Most fall into a range that it has already.
type timeSet struct {
	ranges timeRanges
	loose  []timeRange // not in ranges yet
}

func (s *timeSet) add(r timeRange) {
	if s.ranges.contain(r) {
		return
	}
	s.loose = append(s.loose, r)
	if len(s.loose) >= 2*rangesMax {
		s.ranges = s.join(nil)
		s.loose = s.loose[:0]
	}
}

func (s *timeSet) empty() bool { return len(s.ranges) == 0 && len(s.loose) == 0 }

// join returns ranges that have the times of the set, and those of other ranges.
func (s *timeSet) join(other timeRanges) timeRanges {
	return newRanges(slices.Concat(other, s.ranges, s.loose), rangesMax)
}
