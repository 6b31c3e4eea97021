package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/replica/names"
	"github.com/dunlindb/dunlin/internal/replica/quarantine"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// This file follows a start with a damaged log that an operator has accepted (ADR 77).
//
// The store may lack any batch of that log, and has the batches after it. Each record that describes earlier
// writes may therefore be wrong:
//
//	a later batch may have        although the lost batch had     so the replica
//	----------------------------  ------------------------------  ------------------------------------------
//	rows                          the record of their leaf        looks for all leaves, and hashes them again
//	a baseline with a peer        rows that the baseline covers   forgets its baselines
//	the mark of a clean stop      totals of counters              draws new ids for its shards
//	rows                          the name of their stream        builds the index of names again
//	the end of an index's build   entries of that index           builds its secondary indexes again
//	a Paxos promise               an accepted proposal            abstains: see HandleLostWrites
//	the purge of a tombstone      the purge of the rows below it  doubts all rows

// loadLostLog runs last in a start, before any request.
func (r *Replica) loadLostLog() error {
	err := r.engine.HandleAcceptedLogs(func(logs []string) error { return r.doubtEverything(r.ctx, logs) })
	if err != nil {
		return fmt.Errorf("replica: put all rows in doubt after a damaged log: %w", err)
	}
	return r.Abstentions.LoadLostLog()
}

// doubtEverything may run again after a crash. All that it changes is on disk when it returns.
func (r *Replica) doubtEverything(ctx context.Context, logs []string) error {
	switch err := r.Leaves.discover(ctx); {
	case errors.Is(err, storage.ErrCorrupt): // a damaged block must not close the way out
		r.env.Logger.Error("cannot look for rows that have lost their Merkle leaf", "error", err)
	case err != nil:
		return err
	}
	if err := r.forgetDerived(ctx); err != nil {
		return err
	}
	leaves, err := r.Leaves.All(ctx)
	if err != nil {
		return err
	}
	all := storage.Gap{Span: allKeys, Since: time.Now().UTC(), Reason: "damaged log " + strings.Join(logs, ", ")}
	doubted := make([]storage.Gap, len(leaves))
	for i, l := range leaves {
		doubted[i] = quarantine.PartOf(all, l)
		doubted[i].Stage, doubted[i].Incomplete, doubted[i].LostLog = storage.Doubted, true, true
	}
	err = r.Quarantine.Change(func(gaps []storage.Gap) []storage.Gap {
		return append(slices.DeleteFunc(gaps, func(g storage.Gap) bool { return g.LostLog }), doubted...)
	})
	if err != nil {
		return err
	}
	return r.Abstentions.NoteLostLog()
}

// allKeys has the keys of all tables, whose ids never begin with ff.
var allKeys = storage.Span{Upper: []byte{0xff}}

// forgetDerived durably takes back what the replica has recorded about its rows.
func (r *Replica) forgetDerived(ctx context.Context) error {
	for c := range r.committers {
		err := r.Leaves.stageAs(ctx, essential, c, func(b *storage.Batch, m *leafTracker) {
			for id := range token.RangeID(token.Ranges) {
				if r.engine.CommitterOf(id) != c {
					continue
				}
				r.committers[c].sums.forget(b, id)
				r.shardIDs.forget(id)
				m.markAllWritten(b, id)
			}
			b.Delete([]byte(names.Complete))
		})
		if err != nil {
			return err
		}
	}
	r.Directory.Lose()
	if err := r.invalidateIndexes(ctx, allKeys); err != nil {
		return err
	}
	return r.engine.Sync()
}

// markAllWritten has all leaves of a range hashed again.
func (m *leafTracker) markAllWritten(b *storage.Batch, id token.RangeID) {
	for _, s := range m.list {
		if s.known.has(id) {
			m.addGarbage(b, s, id)
			m.markWritten(b, s, id)
		}
	}
}
