package fitness

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"time"

	"github.com/dunlindb/dunlin/internal/process/hlc"
)

const (
	// keyConfirmed is where the record is kept in Meta.
	keyConfirmed = "node/confirmed"
	// storeEvery is how often it is stored. A crash of all nodes adds up to that much to the lag.
	storeEvery = 10 * time.Second
	// settleTime is how long after its start a node deletes nothing by the confirmed time: after a
	// power cut all clocks may be wrong alike, until a time server has set them.
	settleTime = 5 * time.Minute
)

// record is what a node knows of the time across restarts. Release 0.6 reads and writes only Confirmed.
type record struct {
	hlc.Confirmed
	Limit  limit         `json:"limit,omitzero"`
	Shared hlc.Timestamp `json:"shared,omitempty"`
	// Stamps and Lead are the clock's when the record was stored.
	Stamps hlc.Timestamp `json:"stamps,omitempty"`
	Lead   time.Duration `json:"lead,omitempty"`
	// Void is a ceiling from which the clock has gone back. The stored ceiling cannot fall (ADR 46).
	Void hlc.Timestamp `json:"void,omitempty"`
	// HeldFor is the uptime of holds since the ceiling last rose. Without it, a start with corrected clocks
	// would take a long hold for a long outage.
	HeldFor time.Duration `json:"held_for,omitempty"`
}

// trustVariable names an environment variable that makes a node confirm its own clock at once. Only
// the linker sets the name, for benchmarks of retention (make bench-scale). A release has none.
var trustVariable string

func trustsOwnClock() bool { return os.Getenv(trustVariable) != "" }

// load reads the record of the previous process.
func (m *Monitor) load() error {
	text, ok, err := m.env.Meta.Get(keyConfirmed)
	if err == nil && ok {
		err = json.Unmarshal(text, &m.kept)
	}
	if err != nil {
		return fmt.Errorf("node: read the confirmed time: %w", err)
	}
	if m.kept.Limit.At == 0 && m.kept.Watched >= hlc.Day {
		m.kept.Limit.At = hlc.FromTime(m.kept.At)
	}
	m.env.Clock.Confirm(m.kept.Confirmed)
	m.stored = m.kept
	m.kept.Limit = m.kept.Limit.after(m.kept.HeldFor)
	return nil
}

// limitNow is the limit with the uptime since it last advanced. m.mu is held.
func (m *Monitor) limitNow() hlc.Timestamp {
	if m.kept.Limit.At == 0 {
		return 0
	}
	return m.kept.Limit.At + micros(m.uptime.now()-m.advanced)
}

// raiseLimit makes limitNow at least a time. m.mu is held.
func (m *Monitor) raiseLimit(to hlc.Timestamp) {
	m.kept.Limit = m.kept.Limit.raisedTo(to - micros(m.uptime.now()-m.advanced))
}

// takePeersLimit lets the uptime of peers count for this node. m.mu is held.
//
// A node's own clock is its limit only if no peer has one: a member that joins during a leap would
// otherwise end the lag of all.
func (m *Monitor) takePeersLimit(p *poll, now, floor hlc.Timestamp) {
	if len(p.peers) == 0 {
		return
	}
	var best, machine hlc.Timestamp
	for _, r := range p.peers {
		best, machine = max(best, r.Limit), max(machine, r.Machine)
	}
	if best == 0 && p.own.Limit == 0 {
		best = min(machine, p.own.Machine)
	}
	vouched := max(now, p.vouchedLimit())
	if floor != 0 && between(p.own.Limit, vouched) > p.skew {
		m.kept.Limit = limit{At: m.kept.Limit.At - (p.own.Limit - vouched)}
	}
	if best != 0 {
		m.raiseLimit(min(best, vouched, max(now, floor)))
	}
}

// Confirm advances the confirmed time, and stores the record; it is a job.
func (m *Monitor) Confirm(ctx context.Context) (idle bool, err error) {
	return true, m.store(ctx, false)
}

// store advances the record, and stores it at once or if that is due.
func (m *Monitor) store(ctx context.Context, atOnce bool) error {
	select {
	case m.storing <- struct{}{}:
	case <-ctx.Done():
		return fmt.Errorf("node: wait to store the confirmed time: %w", ctx.Err())
	}
	defer func() { <-m.storing }()
	r, isHeld := m.advance()
	if isHeld { // it raises no stored time
		heldFor := r.HeldFor
		r = m.stored
		r.HeldFor = heldFor
	}
	// A step of the timestamps must be durable soon, or a power cut would make it one node's.
	moved := func(a, b hlc.Timestamp) bool { return between(a, b).Abs() > 2*storeEvery }
	changed := moved(r.Shared, m.stored.Shared) || moved(r.Limit.At, m.stored.Limit.At) || r.Void != m.stored.Void
	released := r.HeldFor < m.stored.HeldFor
	if !atOnce && !changed && !released && time.Since(m.storedAt) < storeEvery {
		return nil
	}
	text, err := json.Marshal(r)
	if err == nil {
		err = m.env.Meta.Set(keyConfirmed, text)
	}
	if err != nil {
		return fmt.Errorf("node: store the confirmed time: %w", err)
	}
	m.stored, m.storedAt = r, time.Now()
	return nil
}

// advance adds the uptime since the last call, and returns the record.
func (m *Monitor) advance() (_ record, isHeld bool) {
	var offsets []time.Duration
	for _, p := range m.timedPeers() {
		offsets = append(offsets, p.Offset)
	}
	if trustsOwnClock() {
		offsets = append(offsets, 0)
	}
	sole, fence := m.env.Members() == 1, m.env.Fence()

	m.mu.Lock()
	defer m.mu.Unlock()
	now, elapsed := m.env.Wall.Now(), m.uptime.now()-m.advanced
	m.advanced += elapsed
	m.kept.Shared, m.sharedAt = m.sharedNow(), m.uptime.now()
	m.sole, m.fence = sole, fence
	r := &m.kept
	if m.hold.Load() != nil {
		// No lag ages, and the confirmed time stands still.
		r.HeldFor += elapsed
		r.Limit = r.Limit.after(elapsed)
		return *r, true
	}
	if m.env.Trust {
		m.trust(hlc.FromTime(now.Add(-elapsed)))
	}
	t := tick{now: hlc.FromTime(now), elapsed: elapsed, witnessed: sole || m.witnessed.Load(), floored: m.env.Clock.Lead() > m.env.MaxSkew}
	r.advance(t, offsets, sole, m.env.MaxSkew)
	m.env.Clock.Confirm(r.Confirmed)
	r.Stamps, r.Lead = m.env.Clock.Last(), m.env.Clock.Lead()
	return *r, false
}

// advance moves the limit and the confirmed time on. offsets are those of the peers' clocks.
func (r *record) advance(t tick, offsets []time.Duration, sole bool, skew time.Duration) {
	r.Confirmed = r.Next(t.now.Time(), t.elapsed, offsets)
	if r.Limit.At != 0 {
		r.Limit = r.Limit.next(t, skew)
	}
	if sole {
		r.keepADayBehind(t.now)
	}
	if bound := r.Limit.At.Time(); !sole && r.At.After(bound) {
		r.At = bound
	}
}

// keepADayBehind keeps a sole member's confirmed time a day behind its limit. Either may have gained: the
// confirmed time gains gradually, and the limit when a part of the lag closes.
func (r *record) keepADayBehind(now hlc.Timestamp) {
	if closed := min(r.Limit.At, now).Time().Add(-hlc.Day); r.Watched >= hlc.Day && closed.After(r.At) {
		r.At = closed
	}
	at := min(hlc.FromTime(r.At.Add(hlc.Day)), now)
	r.Limit = r.Limit.raisedTo(at)
	r.Limit.At = at
}

// Confirmed is the confirmed time. It is zero while no such time is known.
func (m *Monitor) Confirmed() time.Time {
	if confirmed := m.env.Clock.Confirmed(); confirmed != 0 {
		return confirmed.Time()
	}
	return time.Time{}
}

// Passed is the latest time by which data may be deleted: Confirmed, once the node has settled, and
// unless it is held.
func (m *Monitor) Passed() time.Time {
	isSettled := time.Since(m.env.Started) >= settleTime || trustsOwnClock()
	if !isSettled || m.hold.Load() != nil {
		return time.Time{}
	}
	return m.Confirmed()
}
