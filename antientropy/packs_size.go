package antientropy

import (
	"time"

	"github.com/dunlindb/dunlin/ring"
)

// A request for packs names where the previous page has ended, so a stream gets one page in each round
// trip. Only larger pages can fill a long link.

const (
	// packPageMax carries 35 MB a second over a round trip of 60 ms, which is about what one core checks.
	packPageMax = 2 << 20
	// A page that came within quickTrips round trips has not filled the link.
	quickTrips = 4
)

// nextPageBytes is the size of the page after one of last bytes, whose call took some time.
// 0 leaves the size to the source.
func (h *headStart) nextPageBytes(source ring.NodeID, last int, took time.Duration) int {
	a := h.a
	trip := a.distances.roundTrip(source)
	next := max(last, a.cfg.AnswerBytes)
	switch {
	case took <= quickTrips*trip:
		next *= 2
	case took > 2*quickTrips*trip:
		next /= 2
	}
	// A larger page would only wait for the throttle, and cost clients a longer piece of work.
	paced := float64(a.cfg.UrgentBytes) * a.env.Pace() * trip.Seconds()
	// Each stream holds two pages. Together they take no more than the sessions after them may buffer.
	affordable := a.cfg.farBytes(sharedParts*a.cfg.WholeBytes) / (2 * max(1, int(h.streams.Load())))
	if next = min(next, int(min(paced, packPageMax)), affordable); next <= a.cfg.AnswerBytes {
		return 0
	}
	return next
}

// grantPage returns the size of a page for a peer that wants so many bytes. The large pages that are
// being served share up to Config.WholeBytes, until release is called.
func (a *AntiEntropy) grantPage(wanted int) (bytes int, release func()) {
	if bytes = min(wanted, packPageMax); bytes > a.cfg.AnswerBytes {
		release = func() { a.granted.Add(-int64(bytes)) }
		if a.granted.Add(int64(bytes)) <= int64(a.cfg.farBytes(a.cfg.WholeBytes)) {
			return bytes, release
		}
		release()
	}
	return a.cfg.AnswerBytes, func() {}
}
