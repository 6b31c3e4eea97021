package node

import (
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/schema"
)

const defaultUndoWindow = 24 * time.Hour

// undo says for how long a table that is removed now is kept.
func (n *Node) undo(context.Context) schema.Undo {
	if n.catalog.FeatureLevel() < schema.FeatureOfflineTables {
		return schema.Undo{}
	}
	return schema.Undo{Now: medianTime(n.wall.Now(), n.offsets()), Window: defaultUndoWindow}
}

// medianTime is the time by most of this node's and its peers' clocks, or the later of two. An
// undo window that began by one slow clock would be over at once by the others.
func medianTime(now time.Time, offsets []time.Duration) time.Time {
	all := append(slices.Clone(offsets), 0)
	slices.Sort(all)
	return now.Add(all[len(all)/2])
}
