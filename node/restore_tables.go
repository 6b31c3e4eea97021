package node

import (
	"time"

	"github.com/dunlindb/dunlin/bounds"
	"github.com/dunlindb/dunlin/internal/restorewrite"
)

// restoreWait is how long a step of a restore waits for memory, before its client is told to retry.
const restoreWait = 30 * time.Second

func (n *Node) newRestores() *restorewrite.Service {
	return &restorewrite.Service{Catalog: n.catalog, Coordinator: n.coordinator, Undo: n.undo, Now: n.wall.Now}
}

// newRestoreMemory limits what the requests of all restores hold, to a part of the memory budget.
func (n *Node) newRestoreMemory() *bounds.Bound {
	return bounds.New("bytes of restores", n.cfg.Storage.MemoryBudget/budgetParts, restoreWait)
}
