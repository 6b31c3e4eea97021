package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// DropHidden is Left for an erasure that does not wait for tombstone GC. It drops the rows that the
// partition's tombstones hide. The tombstones and the ballots of Paxos stay, and do not count as left:
// they hold no value. No clock decides what is dropped. A call that ctx ends keeps its progress.
func (e *Eraser) DropHidden(ctx context.Context, table uint32, partition []byte, until hlc.Timestamp) (left bool, spans []storage.Span, err error) {
	p, err := e.footprintOf(table, partition)
	if err != nil {
		return false, nil, err
	}
	left, err = e.hasProposal(p.votes, until)
	for i := 0; i < len(p.rows) && err == nil; i++ {
		err = e.dropHiddenIn(ctx, p.tokenRange, p.rows[i], until)
	}
	if !left && err == nil {
		left, err = e.leftOf(ctx, p, p.rows, until)
	}
	if err != nil {
		return false, nil, fmt.Errorf("replica: drop the rows that a tombstone hides: %w", err)
	}
	return left, p.all(), nil
}

// hasProposal reports whether a partition's Paxos state has a pending proposal from up to a time.
func (e *Eraser) hasProposal(votes storage.Span, until hlc.Timestamp) (bool, error) {
	if _, met := e.quarantine.Before(votes, false); met {
		return false, storage.ErrGap
	}
	state, err := e.engine.Get(votes.Lower)
	if state == nil || err != nil {
		return false, err
	}
	return proposedUntil(state, int64(until))
}

// dropHiddenIn purges the rows of a span that have anything from up to a time. Without a GC horizon,
// a purge drops only what tombstones hide.
func (e *Eraser) dropHiddenIn(ctx context.Context, id token.RangeID, s storage.Span, until hlc.Timestamp) error {
	if _, met := e.quarantine.Before(s, false); met {
		return storage.ErrGap
	}
	for {
		keys, err := e.keysWrittenUntil(ctx, s, until)
		if len(keys) == 0 || err != nil {
			return err
		}
		if _, err := e.purger.PurgeRows(ctx, id, keys, record.PurgeForm{}); err != nil {
			return err
		}
		s.Lower = spanOfKey(keys[len(keys)-1]).Upper
	}
}

// keysWrittenUntil returns the first rows of a span that have anything from up to a time.
func (e *Eraser) keysWrittenUntil(ctx context.Context, s storage.Span, until hlc.Timestamp) (keys [][]byte, err error) {
	cursor, err := e.engine.Cursor(s.Lower, s.Upper)
	if err != nil {
		return nil, err
	}
	space, _ := record.KeySpace(s.Lower)
	for ok := cursor.Seek(s.Lower); ok && len(keys) < purgeSealedAtOnce && ctx.Err() == nil; ok = cursor.Next() {
		var fragment []byte
		var old bool
		if fragment, err = cursor.Value(); err == nil {
			old, err = writtenUntil(space, fragment, int64(until))
		}
		if err != nil {
			break
		}
		if old {
			keys = append(keys, bytes.Clone(cursor.Key()))
		}
	}
	return keys, errors.Join(err, ctx.Err(), cursor.Err(), cursor.Close())
}
