package node

import (
	"context"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/catalog/document"
)

// lostRowsEvery is short, because a backup before the record would pass for complete.
const lostRowsEvery = 2 * time.Second

// recordLostRows tells the catalog that this node has given up damaged rows, so that an archive keeps
// the backups that still have them; it is a job.
func (n *Node) recordLostRows(ctx context.Context) (idle bool, err error) {
	if n.antientropy == nil {
		return true, nil
	}
	lost := n.antientropy.Losses()
	if lost == n.lostRows.Load() {
		return true, nil
	}
	if err := n.catalog.Propose(ctx, document.Document.RecordLostRows); err != nil {
		return true, fmt.Errorf("record in the catalog that rows were lost: %w", err)
	}
	n.lostRows.Store(lost)
	return true, nil
}
