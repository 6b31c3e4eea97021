package node

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
)

// unreadableJob retries the files that the disk cannot read, and puts their rows in quarantine.
func (n *Node) unreadableJob() job {
	step := func(ctx context.Context) (idle bool, err error) {
		damaged, err := n.engine.Repairer.RetryUnreadable(ctx)
		for _, place := range damaged {
			leaf, _ := record.LeafOf(place.At) // any range will do until the damage is located
			n.replica.Quarantine.Note(leaf.Range, place)
		}
		return true, err
	}
	return job{name: "unreadable files", every: 5 * time.Second, step: step}
}
