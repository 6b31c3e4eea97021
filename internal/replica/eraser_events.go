package replica

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage"
)

var (
	errQueriesCrowded = errors.New("too many queries are waiting")
	errEventsDamaged  = errors.New(`some of its events are unreadable until they are repaired: see "dunlin doctor"`)
)

// SearchStored searches all that this node stores, also in ranges that it does not hold. It fails if
// damage may hide a row. The visitor may see a row twice. The search counts as a query, so the caller
// must pause before the next one.
func (e *Eraser) SearchStored(ctx context.Context, q *storage.SearchRequest, visitor storage.SearchVisitor) (end []byte, pause time.Duration, err error) {
	lease := e.queries.enter(ctx)
	if lease == nil {
		return nil, 0, errQueriesCrowded
	}
	defer lease.Close()

	start := time.Now()
	var gaps storage.Gaps
	var found storage.SearchResult
	err = e.reads.withGaps(&gaps, func() (err error) {
		if damaged := q.Ranges.And(gaps.RangesWithin(q.Shape, q.Span)); !damaged.Empty() {
			return errEventsDamaged
		}
		found, err = e.engine.Search(ctx, q, visitor)
		return err
	})
	busy := time.Since(start) - found.Waited
	e.metrics.queryBusy.Add(busy.Seconds())
	pause = e.queries.charge(busy, e.engine.WritesWait())
	if err != nil {
		return nil, 0, e.reads.failure("erasure", q.Shape.Table, failedAt(err, storage.SearchFailedAt(err)).Range(), err).Err()
	}
	return found.End, pause, nil
}

// DropVersions removes the overwritten and deleted versions of some rows, which are in key order. The
// tombstones stay, so no read changes, and no clock or other node has to agree. It also removes the
// restricted versions that have had no effect up to a horizon, until which the replica must have every write.
func (e *Eraser) DropVersions(ctx context.Context, keys [][]byte, horizon int64) error {
	for len(keys) > 0 {
		// Each key may lie in a pack of its own, and writes wait while the packs are rewritten.
		some := keys[:min(ofFirstLeaf(keys), purgeAtOnce)]
		leaf, _ := record.LeafOf(some[0]) // PurgeRows refuses a key without a leaf
		_, err := e.purger.PurgeRows(ctx, leaf.Range, some, record.PurgeForm{Horizon: horizon, Kept: record.KeptAll})
		if err == nil {
			err = e.mergeFragments(ctx, some)
		}
		if err != nil {
			return fmt.Errorf("replica: drop old versions: %s", forClient(err))
		}
		keys = keys[len(some):]
	}
	return nil
}
