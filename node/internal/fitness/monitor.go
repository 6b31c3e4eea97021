package fitness

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/hlc"
	"github.com/dunlindb/dunlin/internal/measure/metric"
	"github.com/dunlindb/dunlin/internal/replication/members"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/storage"
	"github.com/dunlindb/dunlin/transport"
)

// Every is how often Check and Confirm are to be called.
const Every = time.Second

// Env is what a Monitor uses of the node around it. Every field but Slept is needed.
type Env struct {
	Wall    *hlc.Wall
	Clock   *hlc.Clock
	MaxSkew time.Duration
	Slept   func() time.Duration // how long the machine has been suspended
	Started time.Time
	Meta    *storage.Meta

	Members func() int
	Peers   func() []transport.PeerStatus
	// Ping exchanges a frame with a peer, which renews that peer's offset.
	Ping func(context.Context, ring.NodeID)
	// ReopenTails lowers the watermark of tails after the clock has gone back.
	ReopenTails func(context.Context) error

	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// Monitor watches this node's clock.
type Monitor struct {
	env            Env
	skewed, jumped prometheus.Gauge

	jumps *jumps
	skew  atomic.Pointer[skewError]  // nil: the clock agrees with the peers' clocks
	lead  atomic.Pointer[aheadError] // nil: the clock stamps by the time

	// These belong to Confirm.
	confirmed             hlc.Confirmed
	confirmedAt, storedAt time.Time
}

// New makes a Monitor. It calls none of the functions in env but Slept.
func New(env Env) (*Monitor, error) {
	set := metric.MustSet(env.Registerer, "dunlin_node_")
	m := &Monitor{
		env: env, jumps: newJumps(env.Wall, env.Slept, env.MaxSkew),
		skewed: set.Gauge("clock_skewed", "1 while this node coordinates no writes because its clock differs too much from most peers' clocks, else 0."),
		jumped: set.Gauge("clock_jump_seconds", "Size of a jump of the system clock that peers have not confirmed; 0 if there is none."),
	}
	return m, m.loadConfirmed()
}

// Fault says why the clock may not stamp writes; nil if it may.
func (m *Monitor) Fault() error {
	if e := m.skew.Load(); e != nil {
		return e
	}
	if err := m.jumps.doubt(); err != nil {
		return err
	}
	if e := m.lead.Load(); e != nil {
		return e
	}
	return nil
}

// Wake receives when writes are refused until the next Check.
func (m *Monitor) Wake() <-chan struct{} { return m.jumps.doubted }

// Median is the time by most of this node's and its peers' clocks, or the later of two.
func (m *Monitor) Median() time.Time { return medianTime(m.env.Wall.Now(), m.offsets()) }

func medianTime(now time.Time, offsets []time.Duration) time.Time {
	all := append(slices.Clone(offsets), 0)
	slices.Sort(all)
	return now.Add(all[len(all)/2])
}

// timedPeers lists the connected peers whose clocks are known.
func (m *Monitor) timedPeers() []transport.PeerStatus {
	return slices.DeleteFunc(m.env.Peers(), func(p transport.PeerStatus) bool { return !p.Connected || !p.Timed })
}

// offsets are the distances of those peers' clocks from this node's.
func (m *Monitor) offsets() (all []time.Duration) {
	for _, p := range m.timedPeers() {
		all = append(all, p.Offset)
	}
	return all
}

// measureOffsets renews the offsets of the connected peers.
func (m *Monitor) measureOffsets(ctx context.Context) {
	var connected []ring.NodeID
	for _, p := range m.env.Peers() {
		if p.Connected {
			connected = append(connected, p.ID)
		}
	}
	members.Ask(ctx, members.Poll{Timeout: Every}, connected, func(ctx context.Context, id ring.NodeID) (struct{}, error) {
		m.env.Ping(ctx, id)
		return struct{}{}, nil
	})
}
