package antientropy

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/semaphore"

	"github.com/dunlindb/dunlin/antientropy/internal/ledger"
	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/antientropy/internal/purge"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// Replica is this node as a replica: *replica.Replica.
type Replica interface {
	// View is what the whole replica serves by; nil before the first.
	View() *schema.View
	Apply(from ring.NodeID, g wire.Group, deadline time.Time, sink wire.Sink, tag uint32)
}

// Leaves is what the replica knows of its leaves: *replica.Leaves.
type Leaves interface {
	Hashes
	// Activity counts changes of a range's leaves, and its dirty leaves.
	Activity(id token.RangeID) (changes uint64, dirty int)
	// InRange lists a range's leaves that have rows, in order.
	InRange(ctx context.Context, id token.RangeID) ([]record.LeafState, error)
	DirtyInRange(id token.RangeID) []record.LeafState
	// Parts cuts a damaged gap by the leaves that have rows in it.
	Parts(ctx context.Context, g storage.Gap) ([]storage.Gap, error)
	// MayHaveGarbage reports whether a leaf may have anything for tombstone GC, when data that had
	// expired by a Unix second counts.
	MayHaveGarbage(l record.Leaf, expired int64) bool
	// Rotate begins a new period of settling.
	Rotate(ctx context.Context) error
}

// Hashes is where hashes of leaves are recorded.
type Hashes interface {
	// BeginHash begins the hashes of leaves of one range; RecordHashes records each, unless its leaf was written since.
	BeginHash(ctx context.Context, leaves ...record.Leaf) (ticket uint64, err error)
	RecordHashes(ctx context.Context, cuts []record.LeafCut) (kept int, err error)
	// BeginCopy begins to copy leaves of one range: rows of groups with the ticket as Copy
	// do not keep RecordHashes from recording them, but only if they had no rows.
	BeginCopy(ctx context.Context, leaves []record.Leaf) (ticket uint64, err error)
}

// Purger drops what may go of this node's rows: *replica.Purger.
type Purger interface {
	// PurgeRows drops what may go of rows of one range, in key order, as they are now.
	PurgeRows(ctx context.Context, id token.RangeID, keys [][]byte, form record.PurgeForm) (record.Purged, error)
	// PurgeHead does so with a head, if it still is what it was.
	PurgeHead(ctx context.Context, id token.RangeID, key, was []byte, form record.PurgeForm) (record.Purged, error)
}

// Hints is what this node keeps for others: *hinted.Handoff.
type Hints = purge.Hints

// Clock is this node's clock: *hlc.Clock.
type Clock interface {
	purge.Clock
	// Accepting is the present on the scale of accept times, which follow a floor.
	Accepting() hlc.Timestamp
	// Stamp waits while the clock is at its ceiling.
	Stamp(ctx context.Context) (hlc.Timestamp, error)
}

// Env is what AntiEntropy uses of the node around it. Every field is needed unless
// said otherwise.
type Env struct {
	Self      ring.NodeID
	Replica   Replica
	Leaves    Leaves
	Fence     purge.Fences
	Purger    Purger
	Gaps      Gaps
	Watermark Watermark
	Hints     Hints // nil: none are kept
	Sums      Sums
	// WantedBaselines returns the ranges of a placement for which queries want a newer baseline of a peer.
	WantedBaselines func(peer ring.NodeID, placement string) token.Set
	// ReceivePacks begins a run for the topology change of a view.
	ReceivePacks func(v *schema.View) (Reception, error)
	Engine       *storage.Engine
	Clock        Clock
	// Call asks a peer's Handle, at most until ctx ends. An error of Handle comes
	// back as a *wire.ControlError.
	Call func(ctx context.Context, to ring.NodeID, kind string, body []byte) ([]byte, error)
	// Alive reports whether a peer is worth a call; nil: always.
	Alive func(ring.NodeID) bool
	// Pace is which part of Config.UrgentBytes clients allow, up to 1; nil: all.
	Pace func() float64
	// Abstains reports whether this replica may have forgotten a Paxos vote in a range, and after when
	// a comparison must begin to bring it back; nil: never.
	Abstains func(id token.RangeID) (after time.Time, abstains bool)
	// LostLog reports whether this replica may lack rows of a range outside its gaps; nil: never.
	LostLog func(id token.RangeID) bool
	// RecordLoss is called before rows are given up, which waits for its success; nil: nothing records that.
	RecordLoss func(ctx context.Context) error
	// Outdated hears of pulled entries that are not applied, because newer rows are stored; nil: nobody does.
	Outdated func(ctx context.Context, v *schema.View, entries []byte)
	// OnCorrupt hears of a range of which something cannot be read; nil: nobody does.
	OnCorrupt  func(id token.RangeID, err error)
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

func (e *Env) validate() error {
	switch {
	case e.Self == ring.NodeID{}:
		return errors.New("antientropy: Env.Self is not set")
	case e.Replica == nil || e.Leaves == nil || e.Fence == nil || e.Purger == nil || e.Gaps == nil || e.Watermark == nil || e.Engine == nil:
		return errors.New("antientropy: Env.Replica, Env.Leaves, Env.Fence, Env.Purger, Env.Gaps, Env.Watermark and Env.Engine are needed")
	case e.Sums == nil || e.WantedBaselines == nil || e.ReceivePacks == nil:
		return errors.New("antientropy: Env.Sums, Env.WantedBaselines and Env.ReceivePacks are needed")
	case e.Clock == nil || e.Call == nil:
		return errors.New("antientropy: Env.Clock and Env.Call are needed")
	case e.Logger == nil || e.Registerer == nil:
		return errors.New("antientropy: Env.Logger and Env.Registerer are needed")
	}
	if e.Alive == nil {
		e.Alive = func(ring.NodeID) bool { return true }
	}
	if e.Pace == nil {
		e.Pace = func() float64 { return 1 }
	}
	return nil
}

// AntiEntropy keeps this node's ranges equal to its peers'. It is safe for concurrent use.
type AntiEntropy struct {
	Incoming Incoming

	cfg       Config
	env       Env
	metrics   *metrics
	throttle  throttle
	purge     *purge.Keeper
	ledger    *ledger.Ledger
	pages     sync.Pool           // of *[]byte: room for the rows of an answer
	serving   chan struct{}       // slots of answers that read rows
	kept      atomic.Int64        // bytes in all pull buffers
	lost      atomic.Int64        // Status.LostRanges
	atRisk    atomic.Int64        // Status.PossiblyLostRanges
	large     chan struct{}       // slots of pull buffers that keep much
	bulk      *semaphore.Weighted // one permit: pullBuffer.bulk
	links     links
	reader    *leafReader
	summaries summaryCache
	distances distances
	pulls     atomic.Int64 // that are being served
	granted   atomic.Int64 // bytes of the large pages of packs that are being served
	rebuild   *rebuild
	headStart currentHeadStart // Run replaces it
	wake      chan struct{}    // one slot
	hasher    *hasher

	mu          sync.Mutex           // guards the fields below
	busy        map[pair]struct{}    // ranges that are being changed on behalf of a peer
	prioritized []Scope              // that Run has not taken up
	parked      map[pair]*pullBuffer // between two pulls of a peer
	ticket      uint64               // the last that one was given; those of an earlier start are others
	requests    requests
	pulled      map[uint32]amount // by table
}

// pair is a range and a peer.
type pair struct {
	id   token.RangeID
	peer ring.NodeID
}

// amount is of rows that were pulled.
type amount struct{ rows, bytes uint64 }

func (a *amount) add(b amount) { a.rows, a.bytes = a.rows+b.rows, a.bytes+b.bytes }

// New makes an AntiEntropy.
func New(cfg Config, env Env) (*AntiEntropy, error) {
	if err := errors.Join(cfg.Validate(), env.validate()); err != nil {
		return nil, err
	}
	a := &AntiEntropy{
		Incoming: Incoming{self: env.Self},
		cfg:      cfg, env: env, metrics: newMetrics(env.Registerer, env.Pace),
		throttle: throttle{background: float64(cfg.BackgroundBytes), urgent: moveCost * float64(cfg.UrgentBytes), pace: env.Pace},
		serving:  make(chan struct{}, cfg.Serving), wake: make(chan struct{}, 1),
		bulk:  semaphore.NewWeighted(1),
		large: make(chan struct{}, largeMax), parked: map[pair]*pullBuffer{}, ticket: uint64(time.Now().UnixNano()),
		busy: map[pair]struct{}{}, pulled: map[uint32]amount{}, ledger: ledger.New(env.Self),
	}
	a.env.Call = a.distances.timed(env.Call, cfg.CallTimeout/10)
	a.summaries.env = &a.env
	a.rebuild = newRebuild(a, a)
	var err error
	a.purge, err = purge.New(cfg.Purge, purge.Env{
		Self: env.Self, View: env.Replica.View, Fences: env.Fence, Hints: env.Hints, Rounds: a.ledger, Meta: env.Engine.Meta(), Clock: env.Clock,
		Call: a.call, Alive: env.Alive, Logger: env.Logger, Registerer: env.Registerer,
	})
	if err != nil {
		return nil, err
	}
	a.reader = &leafReader{
		cfg: &a.cfg, env: &a.env, metrics: a.metrics, throttle: &a.throttle, purge: a.purge, bulkWalks: bulkWalks{turn: make(chan struct{}, 1)},
	}
	a.hasher = &hasher{
		cfg: &a.cfg, env: &a.env, metrics: a.metrics, purge: a.purge, ledger: a.ledger,
		reader: a.reader, summaries: &a.summaries, links: &a.links, copiesPacks: a.headStart.copiesPacks,
		copied: map[token.RangeID]struct{}{}, corrupt: map[record.Leaf]struct{}{},
	}
	a.hasher.cooldowns = a.hasher.loadCooldowns()
	return a, nil
}

// Scope is what Prioritize makes urgent. Zero values mean all.
type Scope struct {
	Peer   ring.NodeID
	Table  uint32 // all that is placed like it is compared
	Ranges []token.RangeID
	// Full has all rows compared that equal hashes of read rows do not cover, and dirty leaves hashed as soon as
	// they settle. Otherwise only what has arrived since the last comparison is read.
	Full bool
	// Hinted says that hints may bring what is missing. A range then becomes urgent only if its sums cannot
	// tell, as after a restart, or still differ when the hints have stopped coming.
	Hinted bool
}

// Prioritize has ranges compared at once, without waiting for settling or for their
// turn, until they were equal: after a peer has come back, after hints were
// dropped, or when somebody asks for it.
func (a *AntiEntropy) Prioritize(s Scope) {
	for id := range token.RangeID(token.Ranges) {
		if s.Full && (s.Ranges == nil || slices.Contains(s.Ranges, id)) {
			a.hasher.endCooldowns[id].Store(true)
		}
	}
	a.mu.Lock()
	if s.Full {
		a.requests.add(time.Now())
	}
	a.prioritized = append(a.prioritized, s)
	if len(a.prioritized) > token.Ranges { // nobody takes them up: all is urgent
		a.prioritized = []Scope{{Full: slices.ContainsFunc(a.prioritized, func(s Scope) bool { return s.Full })}}
	}
	a.mu.Unlock()
	a.Wake()
}

// Wake has Run look at once whether there is something to do, as after a new view.
func (a *AntiEntropy) Wake() {
	conc.Signal(a.wake)
}

// begin claims a range for changes on behalf of a peer; end gives it back.
func (a *AntiEntropy) begin(p pair) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, taken := a.busy[p]; taken {
		return false
	}
	a.busy[p] = struct{}{}
	return true
}

func (a *AntiEntropy) end(p pair) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.busy, p)
}

// pullCalls is how many calls a pull has time for: the peer may have to fetch a large row in pieces.
const pullCalls = 8

// call asks a peer.
func (a *AntiEntropy) call(ctx context.Context, to ring.NodeID, kind string, body []byte) ([]byte, error) {
	timeout := a.cfg.CallTimeout
	if kind == message.Pull {
		timeout *= pullCalls
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	a.metrics.sent.Add(float64(len(body)))
	answer, err := a.env.Call(ctx, to, kind, body)
	a.metrics.received.Add(float64(len(answer)))
	return answer, err
}
