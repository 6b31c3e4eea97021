package node

import (
	"context"

	"github.com/dunlindb/dunlin/hinted/batchlog"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/storage"
)

// openBatchLog finds the logged batches that this node holds. It does so with hints switched off too.
func (n *Node) openBatchLog(store *storage.Hints) (err error) {
	n.batches, err = batchlog.New(batchlog.DefaultConfig(), batchlog.Env{
		Store:  store,
		Finish: func(ctx context.Context, g *wire.Group) error { return n.coordinator.Finish(ctx, g) },
		Logger: n.log, Registerer: n.env.Registry,
	})
	return err
}

// Batches is how many logged batches this node holds for their coordinators.
func (n *Node) Batches() int { return n.batches.Held() }
