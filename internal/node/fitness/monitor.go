package fitness

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/storage"
)

// Every is how often Check and Confirm are to be called.
const Every = time.Second

// Env is what a Monitor uses of the node around it. Every field but Slept, Slewed and Trust is needed.
type Env struct {
	Machine func() time.Time
	Wall    *hlc.Wall
	Clock   *hlc.Clock
	MaxSkew time.Duration
	Trust   bool                 // the setting clock.trust
	Slept   func() time.Duration // how long the machine has been suspended
	Slewed  func() time.Duration // how far NTP has moved the monotonic clock ahead
	Started time.Time
	Meta    *storage.Meta

	Members func() int
	Peers   func() []transport.PeerStatus
	Call    func(ctx context.Context, to ring.NodeID, kind string, body []byte) ([]byte, error)
	Fence   func() hlc.Timestamp
	// ReopenTails lowers the watermark of tails after the clock has gone back.
	ReopenTails func(context.Context) error

	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// Monitor watches this node's clock.
type Monitor struct {
	env   Env
	jumps *jumps

	hold     atomic.Pointer[holdError] // it changes only under mu
	released chan struct{}             // closed by the first vote without a hold
	release  func()

	fault     atomic.Pointer[error] // of the last vote
	witnessed atomic.Bool
	asked     atomic.Pointer[[]ring.NodeID] // the peers whose dispute the last vote has heard

	turn        chan struct{} // one slot: its holder votes, and owns the two fields below
	polled      time.Time
	polledPeers []ring.NodeID

	mu       sync.Mutex    // guards the fields below
	found    hlc.Timestamp // where the timestamps of the last run have ended, or stood when a hold began; 0: there were none
	kept     record
	uptime   uptime
	sharedAt time.Duration // the uptime up to which kept.Shared has advanced
	advanced time.Duration // the uptime up to which the rest of kept has
	sole     bool          // the node was the only member then
	fence    hlc.Timestamp // at that time
	serving  bool
	held     bool

	storing  chan struct{} // one slot: its holder stores the record, and owns the two fields below
	stored   record
	storedAt time.Time
}

// New makes a Monitor. It calls none of the functions in env but Slept and Slewed.
func New(env Env) (*Monitor, error) {
	m := &Monitor{env: env, jumps: newJumps(env.Wall, env.Slept, env.MaxSkew), turn: make(chan struct{}, 1)}
	m.storing, m.uptime = make(chan struct{}, 1), newUptime(env.Slewed)
	m.released = make(chan struct{})
	m.release = sync.OnceFunc(func() { close(m.released) })
	if err := m.load(); err != nil {
		return nil, err
	}
	m.resume()
	m.registerMetrics()
	return m, nil
}

// Fault says why the clock may not stamp writes; nil if it may.
func (m *Monitor) Fault() error {
	if fault := m.fault.Load(); fault != nil {
		return *fault
	}
	if err := m.jumps.doubt(); err != nil {
		return err
	}
	if !m.witnessed.Load() {
		return m.checkNewPeers()
	}
	return nil
}

// Wake receives when writes are refused until the next Check.
func (m *Monitor) Wake() <-chan struct{} { return m.jumps.doubted }

// Median is the time by which TTLs end on most nodes, or on the later of two.
func (m *Monitor) Median() time.Time {
	now := m.env.Wall.Now()
	offsets := []time.Duration{m.env.Clock.Lead()}
	for _, p := range m.timedPeers() {
		offsets = append(offsets, p.Offset+p.Ahead)
	}
	return m.env.Clock.WithoutLead(hlc.FromTime(medianTime(now, offsets))).Time()
}

func medianTime(now time.Time, offsets []time.Duration) time.Time {
	all := slices.Sorted(slices.Values(offsets))
	return now.Add(all[len(all)/2])
}

// Stamps returns this node's latest timestamp, and the latest that a second node's have reached too.
func (m *Monitor) Stamps() (own, shared time.Time) {
	r := m.ownReading()
	return r.Stamps.Time(), min(r.Shared, r.Stamps).Time()
}
