package node

import (
	"context"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/frontend/cql/system"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// systemTables gives CQL's system tables their sources. They are asked only once the node is a member.
func (n *Node) systemTables(clients func() []system.Client) *system.Tables {
	return system.New(system.Env{
		Panics: n.panics,
		Self:   n.Self(), Started: n.started, CQL: n.cfg.addresses().CQL, Internode: n.cfg.addresses().Internode,
		Cluster:   func() string { return n.catalog.Document().Name },
		Users:     func() access.Users { return n.catalog.Document().Users },
		LastFound: n.resolver.LastFound,
		Size:      estimator{n.engine, n.Self()}.rangeSize, Clients: clients, Hints: n.Healing.hintQueues, Repair: n.Healing.tableRepairs,
		IndexProgress: n.replica.Indexes.Progress,
	})
}

// estimator tells from what one node has how large tables are.
type estimator struct {
	engine *storage.Engine
	self   ring.NodeID
}

// rangeSize estimates what a range holds of a table. Its bytes are the larger of two figures
// that are both too small: files are compressed and lack the newest rows, and CountPartitions reads
// only the beginnings of partitions.
func (e estimator) rangeSize(ctx context.Context, v *schema.View, t *schema.TableView) (size system.Size, err error) {
	windows := []uint32{0}
	if t.Windowed() {
		windows = e.engine.Windows(t.ID)
		windows = windows[max(0, len(windows)-2):] // the newest may have only begun
	}
	for _, w := range windows {
		found, err := e.engine.CountPartitions(&t.Shape, w)
		if err != nil {
			return size, err
		}
		if ranges := e.rangesHeld(v, t, found.Until); ranges > 0 {
			size.Partitions = max(size.Partitions, float64(found.Partitions)/ranges)
			size.Bytes += float64(found.Bytes) / ranges
		}
	}
	if size.Partitions > 0 {
		stats, err := e.engine.Estimator.Stats([]uint32{t.ID})
		if err != nil {
			return size, err
		}
		size.Bytes = max(size.Bytes, float64(stats.Tables[t.ID].Bytes)/e.rangesHeld(v, t, token.Max))
	}
	return size, ctx.Err()
}

// rangesHeld counts the ranges of a table that this node holds up to a token, the last in part.
func (e estimator) rangesHeld(v *schema.View, t *schema.TableView, until token.Token) (ranges float64) {
	self, member := v.Ring.Index(e.self)
	for id := range until.Range() + 1 {
		if member && v.Ring.Holds(t.Placement, id, self) {
			ranges += float64(min(until, id.Last())-id.First()) / float64(id.Last()-id.First())
		}
	}
	return ranges
}
