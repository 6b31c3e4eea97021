package runs

import (
	"encoding/binary"

	"github.com/dunlindb/dunlin/internal/format/synopsis"
)

// summary is what a run or an evicted generation stores of itself, once it is complete.
type summary struct {
	volume
	arrival   uint64
	described synopsis.Version // see source
	windows   []bounds         // in order
}

// Versions of a summary.
const (
	summaryPlain     = 1 // one time range for each window
	summaryRanges    = 2 // several, and volume.fast; only in an extended store
	summaryDescribed = 3 // the same fields, of a run that was written with synopses
	summaryDetailed  = 4 // and with those of version 2; only in directory format 7
)

// summarize describes a run or a logged generation that this process has written. sourceList.mu is held.
func (s *source) summarize() summary {
	sum := summary{volume: s.volume, arrival: s.arrival.Load(), described: s.described}
	for _, e := range *s.extents.Load() {
		times := timeRanges{{e.least.Load(), e.greatest.Load()}}
		if s.kind == run {
			times = *e.times.Load()
		}
		sum.windows = append(sum.windows, boundsOfRanges([windowSize]byte(e.window.Lower), times, e.newest.Load()))
	}
	return sum
}

// encode writes the time ranges only if extended, and otherwise one range around them.
func (s summary) encode(extended bool) []byte {
	b := []byte{summaryPlain}
	switch {
	case extended && s.described == synopsis.Version2:
		b[0] = summaryDetailed
	case extended && s.described == synopsis.Version1:
		b[0] = summaryDescribed
	case extended:
		b[0] = summaryRanges
	}
	b = appendNumbers(b, uint64(s.rows), uint64(s.raw), uint64(s.packed), s.arrival)
	if extended {
		b = appendNumbers(b, uint64(s.fast))
	}
	for _, w := range s.windows {
		b = append(b, w.window[:]...)
		times := timeRanges{{w.least, w.greatest}}
		if extended {
			times = w.times.ranges
			b = appendNumbers(b, uint64(len(times)))
		}
		for _, r := range times {
			b = appendNumbers(b, r.least, r.greatest)
		}
		b = appendNumbers(b, uint64(w.newest))
	}
	return b
}

func appendNumbers(dst []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		dst = binary.BigEndian.AppendUint64(dst, n)
	}
	return dst
}

// decodeSummary returns false for bytes that no release has written. The run is then read at all
// times, so ranges that are out of order cannot hide its rows from a search.
func decodeSummary(b []byte) (_ summary, ok bool) {
	if len(b) == 0 || b[0] < summaryPlain || b[0] > summaryDetailed {
		return summary{}, false
	}
	in := summaryReader{rest: b[1:]}
	var s summary
	switch b[0] {
	case summaryDescribed:
		s.described = synopsis.Version1
	case summaryDetailed:
		s.described = synopsis.Version2
	}
	s.volume = volume{rows: int64(in.number()), raw: int64(in.number()), packed: int64(in.number())}
	s.arrival = in.number()
	if b[0] >= summaryRanges {
		s.fast = int64(in.number())
	}
	for len(in.rest) > 0 {
		window := [windowSize]byte(in.take(windowSize))
		count := uint64(1)
		if b[0] >= summaryRanges {
			count = in.number()
		}
		times := in.ranges(count)
		if in.failed {
			break
		}
		s.windows = append(s.windows, boundsOfRanges(window, times, int64(in.number())))
	}
	if in.failed {
		return summary{}, false
	}
	return s, true
}

// summaryReader consumes a summary. It yields zeros once that has run out.
type summaryReader struct {
	rest   []byte
	failed bool
}

func (in *summaryReader) take(n int) (taken []byte) {
	if len(in.rest) < n {
		in.rest, in.failed = nil, true
		return make([]byte, n)
	}
	taken, in.rest = in.rest[:n], in.rest[n:]
	return taken
}

func (in *summaryReader) number() uint64 { return binary.BigEndian.Uint64(in.take(8)) }

func (in *summaryReader) ranges(count uint64) (times timeRanges) {
	in.failed = in.failed || count == 0
	for ; count > 0 && !in.failed; count-- {
		r := timeRange{least: in.number(), greatest: in.number()}
		if r.least > r.greatest || len(times) > 0 && r.least <= times[len(times)-1].greatest {
			in.failed = true
		}
		times = append(times, r)
	}
	return times
}
