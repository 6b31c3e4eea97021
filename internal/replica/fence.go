package replica

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/storage"
)

// fenceKey holds the fence in the meta store, 8 bytes.
const fenceKey = "replica/fence"

// Fence is the replica's write fence: it refuses mutation batches that a coordinator has accepted at or before
// that time. Its methods are safe for concurrent use.
type Fence struct {
	engine  *storage.Engine
	views   *views
	leaves  *Leaves
	seconds prometheus.Gauge

	raising    contextMutex
	stored     atomic.Int64    // hlc.Timestamp
	committers []hlc.Timestamp // an element belongs to the committer's goroutine
}

func newFence(engine *storage.Engine, views *views, leaves *Leaves, seconds prometheus.Gauge) *Fence {
	return &Fence{
		engine: engine, views: views, leaves: leaves, seconds: seconds,
		raising: newContextMutex(), committers: make([]hlc.Timestamp, engine.Committers()),
	}
}

// Raise has mutation batches that were accepted at or below a timestamp refused from now on,
// for good: what they carry is here already, or anti-entropy brings it. When it
// returns, that is on disk, and whatever such batches have stored can be read. A
// lower fence changes nothing, nor does any while a topology change is on its
// way: no horizon may rise above what nodes that join are told to refuse.
func (f *Fence) Raise(ctx context.Context, to hlc.Timestamp) error {
	return f.raise(ctx, to, false)
}

// raise is Raise, or for a node that joins.
func (f *Fence) raise(ctx context.Context, to hlc.Timestamp, joining bool) error {
	if err := f.raising.lock(ctx); err != nil {
		return fmt.Errorf("replica: raise the fence: %w", err)
	}
	defer f.raising.unlock()
	v := f.views.adopted.Load()
	if frozen := v != nil && v.Ring.Change() != nil && !joining; frozen || to <= f.At() {
		return nil
	}
	u := deferrable
	if joining {
		u = essential
	}
	if err := f.setOnCommitters(ctx, u, to); err != nil {
		return fmt.Errorf("replica: raise the fence: %w", err)
	}
	// Once all fences have passed a GC horizon, the other replicas drop their tombstones. From then on
	// this store must never lose its own.
	if err := f.engine.Meta().SetAfterRows(fenceKey, binary.BigEndian.AppendUint64(nil, uint64(to))); err != nil {
		return fmt.Errorf("replica: raise the fence: %w", err)
	}
	f.stored.Store(int64(to))
	f.seconds.Set(float64(to.Seconds()))
	return nil
}

// At is the timestamp at or below which mutation batches are refused; 0 if none are.
func (f *Fence) At() hlc.Timestamp { return hlc.Timestamp(f.stored.Load()) }

// Frozen is this node's fence once Raise cannot change it any more, because
// it serves by a view with a change on its way.
func (f *Fence) Frozen(ctx context.Context) (hlc.Timestamp, error) {
	if err := f.raising.lock(ctx); err != nil {
		return 0, err
	}
	defer f.raising.unlock()
	if v := f.views.adopted.Load(); v == nil || v.Ring.Change() == nil {
		return 0, fmt.Errorf("replica: no topology change is in progress")
	}
	return f.At(), nil
}

// setOnCommitters has committers refuse what was accepted at or below a timestamp. What they took before
// is committed when it returns: a session that begins then counts on it.
func (f *Fence) setOnCommitters(ctx context.Context, u urgency, to hlc.Timestamp) error {
	for i := range f.committers {
		err := f.leaves.stageAs(ctx, u, i, func(*storage.Batch, *leafTracker) { f.committers[i] = to })
		if err != nil {
			return err
		}
	}
	return nil
}

func (f *Fence) load(ctx context.Context) error {
	to, err := StoredFence(f.engine.Meta())
	if err != nil || to == 0 {
		return err
	}
	f.stored.Store(int64(to))
	f.seconds.Set(float64(to.Seconds()))
	// Nothing has been applied yet, so no batch needs a sync. A full disk would refuse one.
	for i := range f.committers {
		if err := f.engine.Between(ctx, i, func() error { f.committers[i] = to; return nil }); err != nil {
			return err
		}
	}
	return nil
}

// StoredFence reads the write fence in a node's meta store; 0 if it has none.
func StoredFence(meta *storage.Meta) (hlc.Timestamp, error) {
	b, ok, err := meta.Get(fenceKey)
	if err != nil || !ok {
		return 0, err
	}
	if len(b) != 8 {
		return 0, fmt.Errorf("a write fence of %d bytes: %w", len(b), storage.ErrCorrupt)
	}
	return hlc.Timestamp(binary.BigEndian.Uint64(b)), nil
}
