package exec

import (
	"math"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/frontend/cql/plan"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// stamps is what the statements of one request share.
type stamps struct {
	ours   int64 // 0: none was needed yet
	given  bool  // a statement has USING TIMESTAMP
	warned bool
}

// ClampTimestamp lowers a request's default timestamp if it is too far ahead; see hlc.Clock.Clamp.
// A request is clamped once, so that all its statements, and all attempts at it, agree.
func ClampTimestamp(clock *hlc.Clock, r *wire.Request) {
	if !r.HasTimestamp || r.Clamped {
		return
	}
	if clamped := int64(clock.Clamp(hlc.Timestamp(r.Timestamp))); clamped < r.Timestamp {
		r.Timestamp = clamped
		r.Clamped = true
	}
}

// stamp decides on the timestamp of a statement: its own, or the driver's, or ours.
func (w *writer) stamp(write *plan.Write, s *stamps) (int64, error) {
	timestamp, given, err := write.Timestamp(&w.run)
	now, skew, r := int64(w.write.Timestamp()), w.env.MaxSkew.Microseconds(), w.call.request
	switch {
	case err != nil:
		return 0, err
	case given && timestamp > now+skew:
		return 0, wire.Invalidf("The timestamp %d is more than %s ahead of now, %d, and would hide all later writes: the unit is microseconds since 1970", timestamp, w.env.MaxSkew, now)
	case given:
		s.given = true
		return inBounds(timestamp)
	case write.Table.AppendOnly:
		return now, nil // which is its place
	case write.StampedHere || !r.HasTimestamp:
	case r.Clamped || r.Timestamp > now+skew:
		ClampTimestamp(w.env.Clock, r)
		w.skewed(s, w.metrics.ahead, "ahead of the cluster's: the write's timestamp is capped at that offset, and shadows other clients' writes for that long")
		return r.Timestamp, nil
	case r.Timestamp < now-skew && w.env.Clock.Lead() > w.env.MaxSkew:
		w.skewed(s, w.metrics.behind, `behind the cluster's timestamps, which have a lead: the write may lose to earlier writes. See "dunlin clock"`)
		return inBounds(r.Timestamp)
	case r.Timestamp < now-skew:
		w.skewed(s, w.metrics.behind, "behind the cluster's: the write may lose to earlier writes")
		fallthrough
	default:
		return inBounds(r.Timestamp)
	}
	if s.ours == 0 { // not now: requests that share a write must not tie
		s.ours, err = w.Tick()
	}
	return s.ours, err
}

func inBounds(timestamp int64) (int64, error) {
	if timestamp == record.NoShadow {
		return 0, wire.Invalidf("Out of bound timestamp, must be in [%d, %d]", timestamp+1, int64(math.MaxInt64))
	}
	return timestamp, nil
}

func (w *writer) skewed(s *stamps, count prometheus.Counter, how string) {
	if !s.warned {
		s.warned = true
		count.Inc()
		w.call.warn("The client's clock is more than %s %s", w.env.MaxSkew, how)
	}
}
