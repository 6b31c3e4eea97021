package runs

import "encoding/binary"

// summary is what a run stores of itself, once it is complete.
type summary struct {
	volume
	arrival uint64
	windows []bounds // in order
}

const (
	summaryVersion = 1
	summaryHead    = 1 + 4*8
	summaryEntry   = windowSize + 3*8
)

// summarize describes a run that was written by this process. Store.mu is held.
func (s *source) summarize() summary {
	sum := summary{volume: s.volume, arrival: s.arrival.Load()}
	for _, e := range *s.extents.Load() {
		sum.windows = append(sum.windows, bounds{
			window: [windowSize]byte(e.window.Lower), least: e.least.Load(), greatest: e.greatest.Load(), newest: e.newest.Load(),
		})
	}
	return sum
}

func (s summary) encode() []byte {
	b := appendNumbers([]byte{summaryVersion}, uint64(s.rows), uint64(s.raw), uint64(s.packed), s.arrival)
	for _, w := range s.windows {
		b = appendNumbers(append(b, w.window[:]...), w.least, w.greatest, uint64(w.newest))
	}
	return b
}

func appendNumbers(dst []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		dst = binary.BigEndian.AppendUint64(dst, n)
	}
	return dst
}

// decodeSummary returns false for bytes that this version has not written.
func decodeSummary(b []byte) (s summary, ok bool) {
	if len(b) < summaryHead || b[0] != summaryVersion || (len(b)-summaryHead)%summaryEntry != 0 {
		return s, false
	}
	b = b[1:]
	next := func() uint64 {
		n := binary.BigEndian.Uint64(b)
		b = b[8:]
		return n
	}
	s.volume = volume{rows: int64(next()), raw: int64(next()), packed: int64(next())}
	s.arrival = next()
	for len(b) > 0 {
		window := [windowSize]byte(b)
		b = b[windowSize:]
		s.windows = append(s.windows, bounds{window: window, least: next(), greatest: next(), newest: int64(next())})
	}
	return s, true
}
