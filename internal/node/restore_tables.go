package node

import (
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/target"
	"github.com/dunlindb/dunlin/internal/erasures"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/bounds"
)

// restoreWait is how long a step of a restore waits for memory, before its client is told to retry.
const restoreWait = 30 * time.Second

func (n *Node) newRestores() *target.Service {
	undo := func(ctx context.Context) schema.Undo {
		undo, _ := n.Undo.UndoFor(ctx, nil)
		undo.Now = n.fitness.Median() // expiry and retention need it even without a window
		return undo
	}
	listed := restoredErasures{finisher: n.erasures, now: n.fitness.Median}
	return &target.Service{Catalog: n.catalog, Coordinator: n.coordinator, Erasures: listed, Undo: undo, Now: n.wall.Now}
}

// newRestoreMemory limits what the requests of all restores hold, to a part of the memory budget.
func newRestoreMemory(budget int64) *bounds.Bound {
	return bounds.New("bytes of restores", budget/budgetParts, restoreWait)
}

// restoredErasures is target.Erasures.
type restoredErasures struct {
	finisher *erasures.Finisher
	now      func() time.Time
}

func (e restoredErasures) List(ctx context.Context) (listed []protocol.Erasure, since time.Time, err error) {
	records, err := e.finisher.List(ctx, 0)
	for _, r := range records {
		deleted := max(r.Submitted, r.Deleted)
		listed = append(listed, protocol.Erasure{
			ID: r.ID(), Stream: r.Stream, Prefix: r.Prefix, At: int64(r.At), Deleted: int64(deleted), Ended: int64(r.Ended),
		})
	}
	return listed, erasures.ListedSince(records, e.now()), err
}

func (e restoredErasures) MarkRestored(ctx context.Context, except []string) (marked []int64, err error) {
	records, err := e.finisher.List(ctx, 0)
	if err != nil {
		return nil, err
	}
	intact := slices.Sorted(slices.Values(except))
	records = slices.DeleteFunc(records, func(r erasures.Record) bool {
		_, isIntact := slices.BinarySearch(intact, r.ID())
		return isIntact
	})
	for _, r := range records {
		marked = append(marked, int64(r.At))
	}
	return marked, e.finisher.MarkRestored(ctx, records)
}
