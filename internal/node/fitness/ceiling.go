package fitness

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/process/diskfault"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// keyCeiling is where the clock's ceiling is kept in the meta store.
const keyCeiling = "node/ceiling"

// stalledAfter is how long the disk may take to store a ceiling that the clock has reached. Until
// then, writes wait for it: a busy disk must not take the node out of its load balancer.
const stalledAfter = 2 * time.Second

// CeilingStore is *storage.Meta.
type CeilingStore interface {
	Get(key string) (value []byte, ok bool, err error)
	Set(key string, value []byte) error
}

// StoredCeiling returns the ceiling of the node's last run, or 0.
func StoredCeiling(store CeilingStore) (hlc.Timestamp, error) {
	value, ok, err := store.Get(keyCeiling)
	if err != nil {
		return 0, fmt.Errorf("node: read the clock's ceiling: %w", err)
	}
	if !ok || len(value) != 8 {
		return 0, nil
	}
	return hlc.Timestamp(binary.BigEndian.Uint64(value)), nil
}

// Ceiling keeps the clock's stored ceiling ahead of the clock (ADR 10). That takes a sync about once
// a second, also on an idle node, so it is the first to notice that the disk hangs.
type Ceiling struct {
	clock   *hlc.Clock
	store   CeilingStore
	stalled error
	hold    func() error

	storing atomic.Pointer[time.Time] // since when a new ceiling has been due; nil: none is
	syncing atomic.Pointer[time.Time] // since when no store of a ceiling has succeeded; nil: none is tried
	took    atomic.Int64              // the duration of the last store

	storedAt time.Time // when the last successful store began; only Reserve uses it
}

// NewCeiling stores nothing until Reserve is called. dir names the disk in errors, and hold is Monitor.Hold.
func NewCeiling(clock *hlc.Clock, store CeilingStore, dir string, hold func() error) *Ceiling {
	return &Ceiling{clock: clock, store: store, stalled: stalledError{dir}, hold: hold}
}

// Reserve raises the ceiling when that is due. During a hold the clock stays at its ceiling, so that no part
// of the node can stamp anything. It is a job, and belongs to one goroutine.
func (c *Ceiling) Reserve(context.Context) (idle bool, err error) {
	isHeld := c.hold() != nil // before the clock is read: a hold ends only after the node has its time
	next, due := c.next()
	if isHeld || !due {
		c.storing.Store(nil)
		return true, nil
	}
	c.storing.CompareAndSwap(nil, new(time.Now()))
	c.syncing.CompareAndSwap(nil, new(time.Now()))
	began := time.Now()
	if err := c.store.Set(keyCeiling, binary.BigEndian.AppendUint64(nil, uint64(next))); err != nil {
		return false, fmt.Errorf("node: store the clock's ceiling: %w", err)
	}
	c.took.Store(int64(time.Since(*c.syncing.Load())))
	c.syncing.Store(nil)
	c.storedAt = began
	c.clock.Raise(next)
	if c.exhausted(began) {
		// The sync has outlasted its own ceiling. The node stays stalled, and the next sync begins at once.
		return false, nil
	}
	c.storing.Store(nil)
	return true, nil
}

// next returns the ceiling to store, and whether that is due.
//
// A clock that was ahead and has been corrected leaves a ceiling that may lie years ahead, and that cannot
// fall (ADR 46). That ceiling is stored again at the usual pace, or no sync would show that the disk hangs.
func (c *Ceiling) next() (_ hlc.Timestamp, due bool) {
	next, due := c.clock.Reserve()
	if stored := c.clock.Ceiling(); stored >= next {
		return stored, time.Since(c.storedAt) >= c.clock.ReserveAhead()/2
	}
	return next, due
}

// exhausted reports whether the clock has reached its ceiling. A ceiling that lies far ahead counts
// as reached once an ordinary one, reserved at some time, would be.
func (c *Ceiling) exhausted(reserved time.Time) bool {
	return c.clock.Last() >= c.clock.Ceiling() || time.Since(reserved) >= c.clock.ReserveAhead()
}

// Stalled returns an error, which wraps hlc.ErrCeiling, while the clock stands at its ceiling because
// the disk hangs. It is cheap enough for each request.
func (c *Ceiling) Stalled() error {
	since := c.storing.Load()
	if since == nil || time.Since(*since) < stalledAfter || !c.exhausted(*since) {
		return nil
	}
	return c.stalled
}

// SyncTime is how long the last store of a ceiling took, or the pending one, if that is longer already.
func (c *Ceiling) SyncTime() time.Duration {
	var pending time.Duration
	if since := c.syncing.Load(); since != nil {
		pending = time.Since(*since)
	}
	return max(pending, time.Duration(c.took.Load()))
}

type stalledError struct{ dir string }

func (e stalledError) Error() string {
	return fmt.Sprintf("the disk hangs: a sync under %s has taken over %s, so the node cannot store its clock's ceiling; use another node, and check the disk", e.dir, stalledAfter)
}

func (stalledError) Unwrap() error { return hlc.ErrCeiling }

func (stalledError) Is(target error) bool { return target == diskfault.ErrHangs }
