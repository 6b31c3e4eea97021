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
	r.Indexes, err = index.New(index.Env{
		Engine: r.engine, Gaps: func() storage.Gaps { return *r.Quarantine.Reads() },
		Quarantine: func(id token.RangeID, err error) { r.Quarantine.Note(id, err) },
		Logger:     r.env.Logger, Registerer: r.env.Registerer,
	})
	return err
}

// TendIndexes does one piece of building secondary indexes, or of removing their stale entries. It
// returns the pause before the next piece; 0 if there is none until Indexes.Woken receives.
func (r *Replica) TendIndexes(ctx context.Context) (pause time.Duration, err error) {
	err = r.views.hold(ctx, func(v *schema.View) (err error) {
		pause, err = r.Indexes.Step(ctx, v)
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("replica: build or clean secondary indexes: %w", err)
	}
	return pause, nil
}

// IndexEntries estimates how selective the conditions of one index are, by this replica's entries.
func (r *Replica) IndexEntries(ctx context.Context, t *schema.TableView, conditions []wire.Condition) (count int) {
	panics.Recoverable(func() { count = r.Indexes.Count(ctx, t, conditions) })
	return count
}

// invalidateIndexes has the indexes built again whose entries are about to be cut out with a gap.
func (r *Replica) invalidateIndexes(ctx context.Context, gap storage.Span) error {
	return r.views.hold(ctx, func(v *schema.View) error { return r.Indexes.Invalidate(ctx, v, gap) })
}

// scanSource is a sieve.Source whose Close says why it ended early.
type scanSource interface {
	sieve.Source
	Close() error
}

// openSource opens one stretch of a scan: by an index if one is ready for it, else by the table.
func (r *Replica) openSource(ctx context.Context, t *schema.TableView, q *wire.ScanRequest, walk storage.ScanRequest) (scanSource, error) {
	if q.Indexed > 0 {
		source, err := r.Indexes.Open(ctx, t, q, walk)
		if errors.Is(err, index.ErrUnbuilt) {
			return r.Indexes.Fallback(ctx, t, q, walk)
		}
		if source != nil || err != nil {
			return source, err
		}
	}
	return r.engine.Scan(ctx, walk)
}
