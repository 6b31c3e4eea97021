package fitness

import (
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/metric"
)

// Report describes this node's clocks. It waits for no I/O.
func (m *Monitor) Report() doctor.Clock {
	now := m.env.Wall.Now()
	c := doctor.Clock{
		Confirmed: m.Confirmed(), Machine: m.env.Machine(), MaxSkew: m.env.MaxSkew, Ignored: m.env.Wall.Jump(),
		Lead: max(0, m.env.Clock.Last().Time().Sub(now)), FenceAhead: max(0, m.env.Fence().Time().Sub(now)),
	}
	if err := m.Fault(); err != nil {
		c.Fault = err.Error()
	}
	c.Held = m.hold.Load() != nil
	c.Lag, c.LagEndsIn = m.lag()
	return c
}

// lag is how far the node's time is past the time that uptime accounts for. It is negative after a step back.
func (m *Monitor) lag() (lag, endsIn time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	limit := m.limitNow()
	if limit == 0 {
		return 0, 0
	}
	lag = m.env.Wall.Now().Sub(limit.Time())
	if m.sole {
		return lag, min(max(0, lag), m.kept.Limit.endsIn(max(0, lag)))
	}
	return lag, m.kept.Limit.endsIn(max(0, lag))
}

// Lag is how far deletion is behind the node's time, after a leap of the clocks or an outage of all nodes.
func (m *Monitor) Lag() time.Duration {
	lag, _ := m.lag()
	return max(0, lag)
}

// LastedLag is how much of the lag has lasted for a period of uptime. What a node has dated, and is older than
// that period by Passed plus this part, is truly that old, even if the clocks have leapt.
func (m *Monitor) LastedLag(period time.Duration) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.kept.Limit.lasted(period)
}

// Delay is how much later than usual the write fence passes a write that is accepted now.
func (m *Monitor) Delay() time.Duration { return m.Lag() + m.env.Clock.Lead() }

// ExplainDelay completes a sentence that begins with the node. It returns "" unless the delay is noticeable.
// The figures are coarse, since whoever waits prints each new text.
func (m *Monitor) ExplainDelay() string {
	lag, lead := m.Lag(), m.env.Clock.Lead()
	switch {
	case lag >= max(lead, doctor.NoticeableLag):
		return fmt.Sprintf(`deletes with a lag of about %s, after an outage of all nodes or a leap of the clocks: if the time is right, run "dunlin clock confirm"`, roughly(lag))
	case lead >= doctor.NoticeableLag:
		return fmt.Sprintf(`waits for a lead of about %s, because the clocks were set back: see "dunlin clock"`, roughly(lead))
	}
	return ""
}

func roughly(d time.Duration) string {
	return units.FormatDuration(max(d.Round(time.Minute), time.Minute))
}

func (m *Monitor) registerMetrics() {
	set := metric.MustSet(m.env.Registerer, "dunlin_node_")
	set.GaugeFunc("clock_skewed", "1 while this node coordinates no writes because its peers do not confirm its clock, else 0.", func() float64 {
		if m.fault.Load() != nil {
			return 1
		}
		return 0
	})
	set.GaugeFunc("clock_jump_seconds", "How far the system clock is ahead of the time that this node uses; 0 unless the node ignores a step, or follows its peers.",
		func() float64 { return m.env.Wall.Jump().Seconds() })
	set.GaugeFunc("clock_lead_seconds", "How far write timestamps are ahead of this node's time, after the clocks were set back.",
		func() float64 {
			return between(m.env.Clock.Last(), hlc.FromTime(m.env.Wall.Now())).Truncate(time.Second).Seconds()
		})
	set.GaugeFunc("clock_lag_seconds", "How far deletion lags behind this node's time, after a leap of the clocks or an outage of all nodes.",
		func() float64 { return m.Lag().Truncate(time.Second).Seconds() })
	set.GaugeFunc("clock_fence_ahead_seconds", "How far the write fence is ahead of this node's time, after a wrong time that has lasted.", func() float64 {
		m.mu.Lock()
		defer m.mu.Unlock()
		return max(0, m.fence.Time().Sub(m.env.Wall.Now())).Seconds()
	})
}
