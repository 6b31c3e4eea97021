package index

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// Env is what a Store uses of its replica. Every field is needed.
type Env struct {
	Engine *storage.Engine
	// Gaps returns the spans that must not be read.
	Gaps func() storage.Gaps
	// Quarantine hears of damage.
	Quarantine func(token.RangeID, error)
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// Store is the indexes of one replica.
type Store struct {
	env     Env
	metrics *metrics
	wake    chan struct{} // one slot

	rangeMax int               // entries of a range from which the table is walked instead
	wide     [64]atomic.Uint64 // fingerprints of such ranges
	written  atomic.Int64      // entries since the last sweep began

	buildingSince atomic.Pointer[time.Time] // when a step first left an index unfinished; nil: no build is under way
	fallbacks     chan struct{}             // an element for each Fallback that holds a permit

	mu           sync.Mutex // guards the fields below
	suspects     map[string]struct{}
	suspectBytes int

	// The rest belongs to Step and Invalidate.
	view      *schema.View // that the lists are of
	all       []*index
	unbuilt   []*index
	notBefore time.Time

	sweep      sweep
	savedSweep []byte // as the meta store has it
	savedAt    time.Time
}

// New makes a Store.
func New(env Env) (*Store, error) {
	m, err := newMetrics(env.Registerer)
	s := &Store{env: env, metrics: m, wake: make(chan struct{}, 1), rangeMax: 1_000_000, suspects: map[string]struct{}{}}
	s.fallbacks = make(chan struct{}, fallbacksMax)
	s.loadSweep()
	return s, err
}

// Wrote counts entries that a Writer has added.
func (s *Store) Wrote(entries int) {
	if entries > 0 {
		s.written.Add(int64(entries))
		s.metrics.written.Add(float64(entries))
	}
}

// Wake has Step called soon.
func (s *Store) Wake() {
	conc.Signal(s.wake)
}

// Woken receives after Wake.
func (s *Store) Woken() <-chan struct{} { return s.wake }

// damaged reports whether some keys of an index cannot be read, or are about to be cut out.
func (s *Store) damaged(x *index) bool {
	_, met := s.env.Gaps().Clip(x.span(), false)
	return met
}

// Work is paced by the time that it takes: a step is followed by a pause of so many times its length.
const (
	pauseBusy = 3   // building, and cleaning that finds stale entries
	pauseCalm = 100 // cleaning that finds few
)

// blockedPause is how long a step waits for a gap to be filled, or for the store to take writes.
const blockedPause = time.Second

// Step does one piece of building or cleaning, by the view that all committers have adopted. It
// returns the pause before the next piece; 0 if nothing is left to do.
func (s *Store) Step(ctx context.Context, v *schema.View) (pause time.Duration, err error) {
	began := time.Now()
	// A new index does not wait out the sweep's pause: its table may be empty now, and large by then.
	if v == s.view && began.Before(s.notBefore) {
		return s.notBefore.Sub(began), nil
	}
	if v != s.view {
		s.view, s.all = v, indexesOf(v.Tables()...)
		s.unbuilt = slices.DeleteFunc(slices.Clone(s.all), func(x *index) bool { return s.progress(x) == 1 })
	}
	built, err := s.buildSome(ctx)
	s.metrics.building.Set(float64(len(s.unbuilt)))
	factor := time.Duration(pauseBusy)
	if !built && err == nil {
		factor, err = s.cleanSome(ctx)
	}
	if err == nil {
		err = s.saveSweep()
	}
	_, diskFull := errors.AsType[*storage.DiskFullError](err)
	switch {
	case diskFull, errors.Is(err, storage.ErrOverloaded), errors.Is(err, storage.ErrCorrupt):
		return blockedPause, nil // these are reported elsewhere
	case err != nil:
		return 0, err
	case factor == 0 && len(s.unbuilt) > 0:
		return blockedPause, nil
	case factor == 0:
		return 0, nil
	case built && len(s.fallbacks) > 0:
		factor = 0 // a pause would only leave the core to scans that the index makes needless
	}
	pause = min(max(factor*time.Since(began), time.Microsecond), blockedPause)
	s.notBefore = time.Now().Add(pause)
	return pause, nil
}

// Invalidate has the indexes of a view built again that have keys in a span. It returns when that
// is on disk. The span must be a gap until it has been cut out: no build begins meanwhile.
func (s *Store) Invalidate(ctx context.Context, v *schema.View, span storage.Span) error {
	hit := slices.DeleteFunc(indexesOf(v.Tables()...), func(x *index) bool { return !x.span().Meets(span) })
	if len(hit) == 0 {
		return nil
	}
	for _, x := range hit {
		s.env.Logger.Warn("a secondary index is damaged; rebuilding it", "table", x.table.FullName(), "column", x.column.Name)
	}
	s.view = nil
	defer s.Wake()
	return s.commit(ctx, 0, func(b *storage.Batch) {
		for _, x := range hit {
			b.Delete(x.prefix)
		}
		b.Sync()
	})
}

// item is a storage.Item. Unlike Engine.Rewrite it is refused while the store is behind or its disk is full.
type item struct {
	bytes int
	stage func(*storage.Batch)
	done  chan error
}

// Bytes implements storage.Item.
func (i *item) Bytes() int { return i.bytes }

// Stage implements storage.Item.
func (i *item) Stage(b *storage.Batch) { i.stage(b) }

// Done implements storage.Item.
func (i *item) Done(err error) { i.done <- err }

// Frees implements storage.Freeing: an item without bytes only deletes.
func (i *item) Frees() bool { return i.bytes == 0 }

// commit stages some writes and waits for them. If ctx ends first they may still be made, but
// before those of any later call, and before any later adoption of a view is complete.
func (s *Store) commit(ctx context.Context, bytes int, stage func(*storage.Batch)) error {
	i := &item{bytes: bytes, stage: stage, done: make(chan error, 1)}
	if err := s.env.Engine.Submit(0, i); err != nil {
		return err
	}
	select {
	case err := <-i.done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
