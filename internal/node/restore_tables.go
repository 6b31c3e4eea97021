package node

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/internal/backup/target"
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
	return &target.Service{Catalog: n.catalog, Coordinator: n.coordinator, Undo: undo, Now: n.wall.Now}
}

// newRestoreMemory limits what the requests of all restores hold, to a part of the memory budget.
func newRestoreMemory(budget int64) *bounds.Bound {
	return bounds.New("bytes of restores", budget/budgetParts, restoreWait)
}
