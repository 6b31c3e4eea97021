package replica

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/sieve"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/replica/index"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

func (r *Replica) openIndexes() (err error) {
	r.indexes, err = index.New(index.Env{
		Engine: r.engine, Gaps: func() storage.Gaps { return *r.Quarantine.Reads() }, Quarantine: func(id token.RangeID, err error) { r.Quarantine.Note(id, err) },
		Logger: r.env.Logger, Registerer: r.env.Registerer,
	})
	return err
}

// TendIndexes does one piece of building secondary indexes, or of removing their stale entries. It
// returns the pause before the next piece; 0 if there is none until IndexesWake receives.
func (r *Replica) TendIndexes(ctx context.Context) (pause time.Duration, err error) {
	err = r.views.hold(ctx, func(v *schema.View) (err error) {
		pause, err = r.indexes.Step(ctx, v)
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("replica: build or clean secondary indexes: %w", err)
	}
	return pause, nil
}

// IndexesWake receives when TendIndexes may have new work.
func (r *Replica) IndexesWake() <-chan struct{} { return r.indexes.Woken() }

// IndexProgress returns how far this replica has built an index, from 0 to 1.
func (r *Replica) IndexProgress(t *schema.TableView, x schema.Index) float64 {
	return r.indexes.Progress(t, x)
}

// IndexEntries estimates how selective the conditions of one index are, by this replica's entries.
func (r *Replica) IndexEntries(ctx context.Context, t *schema.TableView, conditions []wire.Condition) (count int) {
	panics.Recoverable(func() { count = r.indexes.Count(ctx, t, conditions) })
	return count
}

// invalidateIndexes has the indexes built again whose entries are about to be cut out with a gap.
func (r *Replica) invalidateIndexes(ctx context.Context, gap storage.Span) error {
	return r.views.hold(ctx, func(v *schema.View) error { return r.indexes.Invalidate(ctx, v, gap) })
}

// scanSource is a sieve.Source whose Close says why it ended early.
type scanSource interface {
	sieve.Source
	Close() error
}

// openSource opens one stretch of a scan: by an index if one is ready for it, else by the table.
func (r *Replica) openSource(ctx context.Context, t *schema.TableView, q *wire.ScanRequest, walk storage.ScanRequest) (scanSource, error) {
	if q.Indexed > 0 {
		source, err := r.indexes.Open(ctx, t, q, walk)
		if errors.Is(err, index.ErrUnbuilt) {
			return r.indexes.Fallback(ctx, t, q, walk)
		}
		if source != nil || err != nil {
			return source, err
		}
	}
	return r.engine.Scan(ctx, walk)
}

// TidyNames does one piece of what keeps the directory right and small. idle: there is nothing
// left to do for now, or for as long as TidyPause says. Listings are refused until it has been through all rows once, in a
// store that was written without a directory.
func (r *Replica) TidyNames(ctx context.Context) (idle bool, err error) { return r.directory.Tidy(ctx) }

// TidyPause is how long TidyNames wants to be left alone; 0: until it is due.
func (r *Replica) TidyPause() time.Duration { return r.directory.Pause() }

// VisitNames shows the index entries of a windowed table's partitions whose names have a prefix and
// follow after, until visit returns false. A name comes once for each window that may have rows of
// it, the newest first, and is valid during the call. VisitNames reads no rows.
func (r *Replica) VisitNames(table uint32, prefix, after []byte, visit func(name []byte, window uint32) bool) error {
	return r.directory.Visit(table, prefix, after, visit)
}
