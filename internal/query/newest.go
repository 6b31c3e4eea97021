package query

import (
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/ring/token"
)

// A page of the newest events is sought in slices of time, from the end of the span backward. A full
// page rules out all older slices, so a common text costs a minute of events, and not the whole span.
//
// Each slice costs a round of each replica set, and reads the packs that reach into it again. So
// slices are few, and a rare text soon gets a slice that is likely to have all the rest.
const (
	firstSliceWidth = time.Minute
	slicesMax       = 5
	// Each slice reaches at least growthMin times as far back as the slices before it.
	growthMin, growthMax = 8, 512
)

// slicer cuts a span into slices, the newest first.
type slicer struct {
	rest  round.Span    // has not been cut off yet
	end   time.Time     // of the span, or the present if that is earlier
	total time.Duration // from the span's start to end
	reach time.Duration // from end to the start of the last slice
	cuts  int
}

// yield is what the slices so far have found.
type yield struct {
	examined       int64
	matches, limit int
}

func newSlicer(all round.Span, now time.Time) *slicer {
	end := all.Last.Time()
	if now.Before(end) {
		end = now
	}
	return &slicer{rest: all, end: end, total: end.Sub(all.First.Time())}
}

// next returns the next slice, and its share of the span. The slice is the last one if more is false.
func (s *slicer) next(found yield) (slice round.Span, share float64, more bool) {
	covered := s.reach
	s.reach = max(firstSliceWidth, covered*found.growth())
	s.cuts++
	if s.cuts == slicesMax || s.reach > s.total/2 || covered > widthMax/growthMax {
		return s.rest, 1 - s.shareOf(covered), false
	}
	s.rest, slice = s.rest.Cut(s.end.Add(-s.reach))
	return slice, s.shareOf(s.reach - covered), true
}

func (s *slicer) shareOf(width time.Duration) float64 {
	return float64(width) / float64(max(s.total, 1))
}

// growth returns how many times as far the next slice reaches: twice what would fill the page.
func (y yield) growth() time.Duration {
	switch {
	case y.matches > 0:
		return time.Duration(min(max(2*y.limit/y.matches, growthMin), growthMax))
	case y.examined > 0:
		return growthMax
	}
	return growthMin // the streams have been silent, which says nothing about the text
}

// halvings is how often stagesOf halves a task.
const halvings = 3

// stagesOf divides a task by its ranges: an eighth, an eighth, a quarter and a half. Once the first stages
// have filled the page, its oldest event narrows the span of the others. Of 1,000 matches in a slice, a page
// of 100 then reads about 125, 100, 100 and 100.
func stagesOf(whole task) (stages []task) {
	first := whole
	for range halvings {
		second := first
		second.Ranges = token.Set{}
		keep := (first.Ranges.Len() + 1) / 2
		for i, id := range slices.Collect(first.Ranges.All()) {
			if i >= keep {
				second.Ranges.Add(id)
			}
		}
		first.Ranges = first.Ranges.Without(second.Ranges)
		first.share /= 2
		second.share /= 2
		stages = slices.Insert(stages, 0, second)
	}
	return slices.Insert(stages, 0, first)
}
