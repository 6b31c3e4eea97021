package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/cas"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/replica/directory"
	"github.com/dunlindb/dunlin/internal/replica/quarantine"
	"github.com/dunlindb/dunlin/storage"
)

// Eraser is this replica's part in erasures: it finds what is still stored of deleted partitions and events,
// and drops it. Its methods are safe for concurrent use.
type Eraser struct {
	engine     *storage.Engine
	views      *views
	quarantine *quarantine.Set
	directory  *directory.Directory
	purger     *Purger
	reads      *readGuard
	queries    *queryShare
	metrics    *metrics
}

// Left reports whether anything is stored that was written to a partition up to its deletion, or
// the deletion itself. If nothing is, the partition's name is removed, and spans cover every key
// under which a file may still hold its bytes.
func (e *Eraser) Left(ctx context.Context, table uint32, partition []byte, until hlc.Timestamp) (left bool, spans []storage.Span, err error) {
	p, err := e.footprintOf(table, partition)
	if err != nil {
		return false, nil, err
	}
	left, err = e.leftOf(ctx, p, slices.Concat([]storage.Span{p.head}, p.rows, []storage.Span{p.votes}), until)
	if err != nil {
		return false, nil, fmt.Errorf("replica: look for what was deleted: %w", err)
	}
	return left, p.all(), nil
}

// leftOf looks into some spans of a partition, and removes its name if nothing is left in them.
func (e *Eraser) leftOf(ctx context.Context, p footprint, spans []storage.Span, until hlc.Timestamp) (left bool, err error) {
	for _, s := range spans {
		if left, err = e.leftIn(ctx, s, int64(until)); left || err != nil {
			return left, err
		}
	}
	if p.name.Empty() {
		return false, nil
	}
	if _, met := e.quarantine.Before(p.name, false); met {
		return false, storage.ErrGap
	}
	return false, e.directory.Drop(ctx, p.name, e.engine.CommitterOf(p.tokenRange))
}

// leftIn looks into one span of keys.
//
// A row that was written or deleted again after the deletion shows nothing old, so tombstone GC
// leaves it alone. But another source may still hold its old version, and a compaction would keep
// that. leftIn therefore merges each such row into one fragment.
func (e *Eraser) leftIn(ctx context.Context, s storage.Span, until int64) (left bool, err error) {
	if _, met := e.quarantine.Before(s, false); met {
		return false, storage.ErrGap // what was lost here comes back from others
	}
	cursor, err := e.engine.Cursor(s.Lower, s.Upper)
	if err != nil {
		return false, err
	}
	var scattered [][]byte
	n := 0
	for ok := cursor.Seek(s.Lower); ok && !left && err == nil; ok = !left && err == nil && cursor.Next() {
		if n++; n%looksBetween == 0 && ctx.Err() != nil {
			err = ctx.Err()
			break
		}
		var fragment []byte
		if fragment, err = cursor.Value(); err == nil {
			space, _ := record.KeySpace(cursor.Key())
			left, err = writtenUntil(space, fragment, until)
		}
		if err == nil && !left && cursor.Scattered() {
			scattered = append(scattered, bytes.Clone(cursor.Key()))
		}
		if err == nil && len(scattered) == purgeAtOnce {
			err = e.mergeFragments(ctx, scattered)
			scattered = nil
		}
	}
	if err == nil && len(scattered) > 0 {
		err = e.mergeFragments(ctx, scattered)
	}
	return left, errors.Join(err, cursor.Err(), cursor.Close())
}

// errRetiring says that a row cannot be rewritten: nobody may write to a window while it is dropped.
var errRetiring = errors.New("retention is dropping a window")

// mergeFragments replaces the fragments of some rows of one leaf by their merged values.
func (e *Eraser) mergeFragments(ctx context.Context, keys [][]byte) error {
	leaf, ok := record.LeafOf(keys[0])
	if !ok {
		return storage.ErrCorrupt
	}
	c := e.engine.CommitterOf(leaf.Range)
	return e.engine.Rewrite(ctx, c, func(b *storage.Batch) error {
		if v := e.views.committers[c].view; v != nil && retired(v, keys[0]) {
			return errRetiring
		}
		for _, key := range keys {
			value, err := e.engine.Get(key)
			if err != nil {
				return err
			}
			if value != nil {
				b.Set(key, value)
			}
		}
		return nil
	})
}

// writtenUntil reports whether a fragment says anything of until then.
func writtenUntil(space record.Space, fragment []byte, until int64) (bool, error) {
	if space == record.SpaceHeads {
		var h record.Head
		err := record.DecodeHead(fragment, &h)
		return !h.Deletion.IsZero() && h.Deletion.Timestamp <= until, err
	}
	if space == record.SpacePaxos {
		if pending, err := proposedUntil(fragment, until); pending || err != nil {
			return true, err
		}
	}
	var row record.Row
	if err := record.DecodeRow(fragment, &row); err != nil {
		return false, err
	}
	old := func(c record.Cell) bool { return c.Timestamp <= until }
	return !row.Liveness.IsZero() && row.Liveness.Timestamp <= until || !row.Deletion.IsZero() && row.Deletion.Timestamp <= until ||
		slices.ContainsFunc(row.Cells, old), nil
}

// proposedUntil reports whether Paxos state has a pending proposal with writes of until then. A later
// proposal may have inherited such writes.
func proposedUntil(fragment []byte, until int64) (bool, error) {
	proposals, err := cas.Proposals(fragment)
	return slices.ContainsFunc(proposals, func(p cas.Proposal) bool { return p.Pending() && int64(p.Born) <= until }), err
}
