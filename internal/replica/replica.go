package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/hotspot"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/replica/directory"
	"github.com/dunlindb/dunlin/internal/replica/index"
	"github.com/dunlindb/dunlin/internal/replica/late"
	"github.com/dunlindb/dunlin/internal/replica/names"
	"github.com/dunlindb/dunlin/internal/replica/order"
	"github.com/dunlindb/dunlin/internal/replica/pending"
	"github.com/dunlindb/dunlin/internal/replica/quarantine"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// Env is what a Replica uses of the node around it. Every field is needed unless
// said otherwise.
type Env struct {
	Engine *storage.Engine
	// Self is this node.
	Self ring.NodeID
	// View is the catalog's view at the start, which New adopts; nil, or a nil
	// view, before this node belongs to a cluster.
	View func() *schema.View
	// CatchUp returns once this node has adopted at least a version of the
	// catalog, which from is known to have; with version 0, once it has asked from
	// for a newer one.
	CatchUp func(ctx context.Context, from ring.NodeID, version uint64) error
	// Clock is this node's, above the ceiling that was found on disk and not raised yet. Nil:
	// nobody can follow what is written here.
	Clock *hlc.Clock
	// Horizon is a range's GC horizon, in Unix seconds. Nil: events that arrive late get no notes.
	Horizon func(token.RangeID) int64
	// Stalled says that the disk hangs. Writes and tails are then refused at once. Nil: nothing tells.
	Stalled func() error
	// StalledWrites takes the place of Stalled for writes, which a slow disk still stores. It may be nil.
	StalledWrites func() error
	// CPUQuota takes the place of GOMAXPROCS for the share of queries; 0: there is none.
	CPUQuota float64
	// Discarded hears of rows that came by a hint or a repair after a newer write had replaced them. Nil: they
	// are not looked for.
	Discarded func(table *schema.TableView, rows int)
	// Panics contains a panic in the read for an acknowledgement. It may be nil.
	Panics     *panics.Guard
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

func (e *Env) firstView() *schema.View {
	if e.View == nil {
		return nil
	}
	return e.View()
}

// stalled is the verdict of a replica whose disk hangs, or OK. Overloaded tells coordinators of every
// release that nothing was done, so that even an increment can go to another replica.
func (e *Env) stalled() wire.Verdict { return stallVerdict(e.Stalled) }

// stalledWrites is stalled for a write.
func (e *Env) stalledWrites() wire.Verdict {
	if e.StalledWrites == nil {
		return e.stalled()
	}
	return stallVerdict(e.StalledWrites)
}

func stallVerdict(stalled func() error) wire.Verdict {
	if stalled == nil {
		return wire.Verdict{}
	}
	if err := stalled(); err != nil {
		return wire.VerdictFor(wire.Overloaded, err)
	}
	return wire.Verdict{}
}

// Replica writes to this node's store and reads from it. Apply, Read and List have the signatures of
// transport.Handler.
type Replica struct {
	// Callers use these parts directly. They never change after New.
	Leaves      *Leaves
	Sums        *Sums
	Fence       *Fence
	Watermark   *Watermark
	Purger      *Purger
	Ownership   *Ownership
	Eraser      *Eraser
	Future      *FutureWatch
	Quarantine  *quarantine.Set
	Directory   *directory.Directory
	Indexes     *index.Store
	Writes      *hotspot.Sampler // finds the partitions that are written most
	Abstentions Abstentions
	Proposals   pending.Set

	cfg     Config
	env     Env
	engine  *storage.Engine
	metrics *metrics
	started time.Time

	views   views
	removed map[uint32]uint32 // by table: windows below are gone; belongs to Adopt

	committers []committer // an element belongs to the committer's goroutine
	applies    sync.Pool   // of *apply
	notes      *late.Notes // nil: none are kept
	shardIDs   shardIDs
	deletions  deletionTimes

	discardChecks conc.Rate // in rows

	reads     readGuard
	slices    sync.Pool // of *sliceBuffer
	queries   *queryShare
	following atomic.Int32 // who asks for changes now

	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	behind  catalogQueue
	waiting sync.WaitGroup // the goroutine that fetches the catalog for it, and those of apply.acknowledge

	mu     panics.Mutex // guards closed, and waiting's Add against its Wait
	closed bool
}

// committer is the state of one of storage's committers.
type committer struct {
	leaves  *leafTracker   // its part of Replica.Leaves
	sums    *committerSums // its part of Replica.Sums
	bounds  *order.Bounds
	names   *names.Writer
	indexes index.Writer
	hot     *hotspot.Shard // its part of Replica.Writes
}

// New makes a replica and adopts Env.View's view, if there is one.
func New(cfg Config, env Env) (*Replica, error) {
	r := &Replica{
		cfg: cfg, env: env, engine: env.Engine,
		started:    time.Now(),
		views:      views{adopting: newContextMutex(), committers: make([]committerView, env.Engine.Committers())},
		queries:    newQueryShare(cfg.QueryCPUPercent, cmp.Or(env.CPUQuota, float64(runtime.GOMAXPROCS(0)))),
		committers: make([]committer, env.Engine.Committers()),
		removed:    map[uint32]uint32{},
	}
	r.discardChecks.Burst = discardChecksBurst
	r.Leaves = newLeaves(r.engine, &r.views)
	r.Writes = hotspot.New(len(r.committers))
	r.ctx, r.cancel = context.WithCancel(context.Background())
	var err error
	if r.metrics, err = newMetrics(env.Registerer, r.Proposals.Oldest, r.queries.collector()); err != nil {
		return nil, fmt.Errorf("replica: register metrics: %w", err)
	}
	if err := r.openIndexes(); err != nil {
		return nil, fmt.Errorf("replica: register metrics: %w", err)
	}
	for i := range r.committers {
		r.committers[i].hot = r.Writes.Shard(i)
		r.committers[i].names = names.NewWriter(cfg.NameSlots / len(r.committers))
		if cfg.NameSlotsGrow {
			r.committers[i].names.BorrowFrom(env.Engine.Allowance)
		}
	}
	if err := loadBounds(&env, r.committers); err != nil {
		return nil, err
	}
	r.connectParts()
	if err := r.Leaves.load(r.ctx); err != nil {
		return nil, fmt.Errorf("replica: load what is known of leaves: %w", err)
	}
	hasPaxosState := slices.ContainsFunc(r.committers, func(c committer) bool { return c.hasPaxosState() })
	r.Proposals.Open(pending.Env{Engine: r.engine, Gaps: r.Quarantine, Leaves: r.Leaves.withPaxosState}, hasPaxosState)
	newStore := !slices.ContainsFunc(r.committers, func(c committer) bool { return len(c.leaves.list) > 0 })
	err = errors.Join(r.Fence.load(r.ctx), r.Quarantine.Load(), r.Abstentions.Load(r.engine, r.metrics.abstaining), r.Directory.Load(r.ctx, newStore))
	if err != nil {
		return nil, fmt.Errorf("replica: load the fence, the quarantine and the directory: %w", err)
	}
	if err := r.shardIDs.load(r.engine, env.firstView()); err != nil {
		return nil, fmt.Errorf("replica: load the ids of counter shards: %w", err)
	}
	if env.Clock != nil {
		if err := r.Watermark.closeTo(r.ctx, 0, env.Clock.Ceiling()); err != nil {
			return nil, err
		}
	}
	if err := r.adoptFirst(); err != nil {
		return nil, err
	}
	if err := r.loadLostLog(); err != nil {
		return nil, err
	}
	return r, nil
}

// connectParts makes the parts that use each other. It reads nothing.
func (r *Replica) connectParts() {
	if r.env.Horizon != nil {
		r.notes = &late.Notes{Engine: r.engine, Self: r.env.Self, Clock: r.env.Clock, Horizon: r.env.Horizon}
	}
	r.Quarantine = quarantine.New(quarantine.Env{
		Engine: r.engine, Logger: r.env.Logger, Ranges: r.metrics.quarantined,
		Parts: r.Leaves.Parts, Leaves: r.Leaves.InRange, HasLeafOf: r.Leaves.hasLeafOf,
		Narrow:  func(d *storage.Damage) { r.Directory.Narrow(d) },
		Abstain: r.Abstentions.Add, InvalidateIndexes: r.invalidateIndexes,
		InvalidateLeaves: func(ctx context.Context, id token.RangeID, leaves []record.Leaf) error {
			_, err := r.Ownership.invalidateLeaves(ctx, deferrable, id, leaves, nil)
			return err
		},
	})
	r.reads = readGuard{quarantine: r.Quarantine, corrupt: r.metrics.corrupt, logger: r.env.Logger}
	r.Sums = newSums(&r.env, &r.views, r.Leaves, r.Quarantine)
	r.Fence = newFence(r.engine, &r.views, r.Leaves, r.metrics.fence)
	r.Future = &FutureWatch{r: r}
	r.Watermark = newWatermark(&r.env, r.Leaves)
	r.Purger = &Purger{engine: r.engine, views: &r.views, shardIDs: &r.shardIDs, metrics: r.metrics}
	r.Ownership = &Ownership{engine: r.engine, self: r.env.Self, views: &r.views, leaves: r.Leaves, sums: r.Sums, shardIDs: &r.shardIDs}
	writers := make([]*names.Writer, len(r.committers))
	for i := range writers {
		r.committers[i].leaves, r.committers[i].sums = r.Leaves.committers[i], r.Sums.committers[i]
		writers[i] = r.committers[i].names
	}
	r.Directory = directory.New(directory.Env{
		Engine: r.engine, Gaps: r.Quarantine, Writers: writers, Logger: r.env.Logger, Dropped: r.metrics.staleEntries,
		TakesPacks: func(l record.Leaf) bool { return r.acceptsPacks(r.views.adopted.Load(), l) },
		Stage: func(ctx context.Context, committer int, run func(*storage.Batch)) error {
			return r.Leaves.stage(ctx, committer, func(b *storage.Batch, _ *leafTracker) { run(b) })
		},
	})
	r.Eraser = &Eraser{
		engine: r.engine, views: &r.views, quarantine: r.Quarantine, directory: r.Directory,
		purger: r.Purger, reads: &r.reads, queries: r.queries, metrics: r.metrics,
	}
}

// adoptFirst adopts Env.View's view, if there is one.
func (r *Replica) adoptFirst() error {
	v := r.env.firstView()
	if v == nil {
		return nil
	}
	if err := r.Leaves.checkTableIDs(v); err != nil {
		return err
	}
	// This has no deadline: emptying a thousand ranges takes long on a slow disk, and a failure ends the start.
	return r.Adopt(r.ctx, v)
}

// View returns the view that the whole replica serves by; nil before the first.
func (r *Replica) View() *schema.View { return r.views.adopted.Load() }

// Engine is the store that the replica is on.
func (r *Replica) Engine() *storage.Engine { return r.engine }

// Close ends the groups that wait for the catalog, and waits for their
// goroutines. Groups that would have to wait later are refused.
func (r *Replica) Close() {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.cancel()
	r.waiting.Wait()
	if err := r.shardIDs.save(r.engine, r.Leaves, r.View()); err != nil {
		r.env.Logger.Info("counters will get new shards after the next start", "error", err)
	}
}
