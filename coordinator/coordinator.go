package coordinator

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/semaphore"

	"github.com/dunlindb/dunlin/coordinator/pace"
	"github.com/dunlindb/dunlin/coordinator/sampling"
	"github.com/dunlindb/dunlin/coordinator/tablemetrics"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/cas"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/hotspot"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/process/watchdog"
	"github.com/dunlindb/dunlin/internal/process/workers"
	"github.com/dunlindb/dunlin/ring"
)

// Peers carries requests to replicas, this node included: *transport.Transport.
type Peers interface {
	// Apply never blocks, and calls sink exactly once. It copies the group, unless that is bulk.
	// GiveUp, with the id that Apply returned, makes that call a timeout now.
	Apply(to ring.NodeID, g *wire.Group, deadline time.Time, sink wire.Sink, tag uint32) (id uint32)
	GiveUp(to ring.NodeID, id uint32, sink wire.Sink, tag uint32)
	Readers
}

// Readers is the part of Peers whose calls wait for a response.
type Readers interface {
	Read(ctx context.Context, to ring.NodeID, r *wire.ReadRequest) (wire.ReadAnswer, error)
	List(ctx context.Context, to ring.NodeID, r *wire.ListRequest) (wire.ListAnswer, error)
	Scan(ctx context.Context, to ring.NodeID, r *wire.ScanRequest) (wire.ScanAnswer, error)
	Changes(ctx context.Context, to ring.NodeID, r *wire.ChangesRequest) (wire.ChangesAnswer, error)
}

// Liveness says which nodes can be expected to respond. It is asked for each
// replica of each request and must not block; this node is not asked about.
type Liveness interface {
	// Reachable is all that a read needs: it hedges.
	Reachable(id ring.NodeID) bool
	// Alive means reachable, and that it has not let all writes wait for Patience.
	Alive(id ring.NodeID) bool
}

// Patience is how long a replica may respond to none of its writes until it counts as not
// alive. These writes then become hints, unless a client still waits for them.
const Patience = 3 * time.Second

// Env is what a Coordinator uses of the node around it. Every field is needed
// unless said otherwise.
type Env struct {
	Self ring.NodeID
	// View is the catalog's present view; nil before this node joined a cluster.
	View     func() *schema.View
	Peers    Peers
	Liveness Liveness
	Clock    *hlc.Clock
	// CatchUp returns once View has reached version, which from is known to have.
	CatchUp func(ctx context.Context, from ring.NodeID, version uint64) error
	// Unfit says why this node may coordinate no writes: its clock is off, or its
	// peers refuse it. Nil: it always may.
	Unfit func() error
	// Stalled says why this node may coordinate no requests: its disk hangs, or has no space
	// for a new catalog. Requests fail with that error. Nil: it always may.
	Stalled func() error
	// StalledReads takes the place of Stalled for reads, which need no sync. It may be nil.
	StalledReads func() error
	// StartRead is Peers.Read for another node, and does not block. It calls done once, unless abandon comes
	// first: on any goroutine, or before it returns. Nil: each read of another node takes a goroutine.
	StartRead func(to ring.NodeID, q *wire.ReadRequest, deadline time.Time, done func(wire.ReadAnswer, error)) (abandon func())
	// ReadMany calls replica.Replica.ReadMany on a node, this one included. Nil: reads share no requests.
	ReadMany func(ctx context.Context, to ring.NodeID, q *wire.ReadManyRequest) (wire.ReadManyAnswer, error)
	// Vote carries a request of a conditional write to a replica's Vote. Nil: there are none.
	Vote func(ctx context.Context, to ring.NodeID, q *cas.Request) (cas.Response, error)
	// MaxSkew is that of Clock: how far the clocks of two nodes may differ.
	MaxSkew time.Duration
	// Hints stores what replicas have missed. Nil: nothing does.
	Hints Hints
	// Blocks packs the rows of dense partitions. Nil: all rows travel as they are.
	Blocks BlockBuilder
	// IndexEntries counts this node's entries for the conditions of one secondary index, up to some
	// limit. Nil: of several indexes a scan uses the first.
	IndexEntries func(ctx context.Context, t *schema.TableView, conditions []wire.Condition) int
	// Rand spreads reads over equally near replicas; nobody else may use it.
	Rand       *rand.Rand
	Logger     *slog.Logger
	Registerer prometheus.Registerer
	// TableMetrics counts requests by table. Nil: they are not counted.
	TableMetrics *tablemetrics.Set
	// Reads finds the partitions that clients read most. Nil: reads are not sampled for that.
	Reads *hotspot.Sampler
	// Samples receives the timing of some requests. Nil: none are sampled.
	Samples sampling.Recorder
	// Increment calls replica.Replica.Increment on a node, this one included. Nil: counters cannot be written.
	Increment func(ctx context.Context, to ring.NodeID, g *wire.Group) (entries []byte, err error)
	// Query calls replica.Replica.Query on a node, this one included. Nil: there are no queries.
	Query func(ctx context.Context, to ring.NodeID, call *round.Call) (round.Reply, error)
	// Panics recovers the panics of requests. Nil: they are not recovered.
	Panics *panics.Guard
}

// validate names the first missing field.
func (e *Env) validate() error {
	switch {
	case e.Self == ring.NodeID{}:
		return errors.New("coordinator: Env.Self is not set")
	case e.View == nil || e.CatchUp == nil:
		return errors.New("coordinator: Env.View and Env.CatchUp are needed")
	case e.Peers == nil || e.Liveness == nil || e.Clock == nil:
		return errors.New("coordinator: Env.Peers, Env.Liveness and Env.Clock are needed")
	case e.Rand == nil || e.Logger == nil || e.Registerer == nil:
		return errors.New("coordinator: Env.Rand, Env.Logger and Env.Registerer are needed")
	}
	return nil
}

// Coordinator carries out clients' requests. It serves before Run too; Run owns
// the end of what is still open.
type Coordinator struct {
	cfg           Config
	env           Env
	metrics       *metrics
	admission     *admission
	latencies     *latencies
	watchdog      *watchdog.Watchdog
	pacer         *pace.Pacer
	settlers      *semaphore.Weighted // the further readers of share.settleAll
	coalescer     coalescer
	packer        packer
	scattered     scattered
	proposers     proposers
	densities     densities
	scanLatencies scanLatencies
	samplers      samplers
	delays        hlc.Longest // of appends, from their ingest time to their arrival at replicas
	writes        sync.Pool   // of *Write
	deliveries    sync.Pool   // of *delivery
	buffers       buffers
	bundlers      sync.Pool     // of *bundler
	pages         sync.Pool     // of *page.Memory
	readers       sync.Pool     // of *reader
	workers       workers.Pool  // for requests to replicas; open during Run
	shuffles      atomic.Uint64 // the seed of the last shuffle

	mu sync.Mutex // guards env.Rand
}

// New checks the configuration and registers metrics. It starts nothing.
func New(cfg Config, env Env) (*Coordinator, error) {
	if err := errors.Join(cfg.Validate(), env.validate()); err != nil {
		return nil, err
	}
	c := &Coordinator{
		cfg:       cfg,
		env:       env,
		admission: newAdmission(admissionLimits{InFlightBytes: cfg.InFlightBytes, StragglerBytes: cfg.StragglerBytes, Patience: Patience, Reads: cfg.Reads}),
		latencies: newLatencies(cfg.HedgeDelay, cfg.HedgeMin),
		watchdog:  watchdog.New(cfg.Reads / inlineShare),
		pacer:     pace.New(cfg.Pace),
		settlers:  semaphore.NewWeighted(int64(cfg.Reads / settleShare)),
		samplers:  samplers{writes: sampling.NewSampler(), reads: sampling.NewSampler()},
	}
	c.scattered.changed = make(chan struct{}, 1)
	c.proposers.by = map[partitionName]*proposer{}
	c.shuffles.Store(env.Rand.Uint64())
	var err error
	c.metrics, err = newMetrics(env.Registerer, c.admission, c.pacer)
	if err != nil {
		return nil, fmt.Errorf("coordinator: register metrics: %w", err)
	}
	c.packer.env, c.packer.metrics = &c.env, c.metrics
	return c, nil
}

// Run waits for ctx to end, refuses new requests from then on, and returns when
// the open ones have ended, stragglers included, or after Config.DrainTimeout.
func (c *Coordinator) Run(ctx context.Context) error {
	c.workers.Open()
	defer c.workers.Close()
	<-ctx.Done()
	c.admission.Stop()
	timer := time.NewTimer(c.cfg.DrainTimeout)
	defer timer.Stop()
	select {
	case <-c.admission.Drained():
		return nil
	case <-timer.C:
		inFlight, straggling, reads := c.admission.Load()
		return fmt.Errorf("coordinator: not drained after %s: %d bytes in flight, %d bytes waiting for replicas, %d reads",
			c.cfg.DrainTimeout, inFlight, straggling, reads)
	}
}

// Pace is the fraction of full speed at which data may be moved; 0: moves are to pause.
func (c *Coordinator) Pace() float64 { return c.pacer.Pace() }

// KeepPace must be called every Config.Pace.Window. busy says whether data was being moved.
func (c *Coordinator) KeepPace(busy bool) { c.pacer.Turn(busy) }

// Clock returns a timestamp that is not below any that this node has issued or heard of from its peers. It is
// 0 on a node that may not stamp writes.
func (c *Coordinator) Clock() hlc.Timestamp {
	if c.env.View() == nil || c.unfit() != nil {
		return 0
	}
	return c.env.Clock.Last()
}

// SessionAfter returns the session token for a client that has read or written a timestamp: a request that
// brings the token is stamped above both that and Clock. Every token comes from here.
//
// A timestamp that is too far ahead is left out, because nodes would refuse that request. A node that distrusts
// its clock cannot tell, and returns 0.
func (c *Coordinator) SessionAfter(seen hlc.Timestamp) hlc.Timestamp {
	clock := c.Clock()
	if clock == 0 || seen <= clock || c.env.Clock.CheckClient(seen) != nil {
		return clock
	}
	return seen
}

// alive reports whether a member may be asked to write.
func (c *Coordinator) alive(id ring.NodeID) bool { return id == c.env.Self || c.env.Liveness.Alive(id) }

// reachable reports whether a member may be asked to read.
func (c *Coordinator) reachable(id ring.NodeID) bool {
	return id == c.env.Self || c.env.Liveness.Reachable(id)
}
