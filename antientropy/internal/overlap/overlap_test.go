package overlap

import (
	"testing"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// view is of four nodes, two of which are replicas of each range.
func view(t *testing.T, floor uint32) *schema.View {
	t.Helper()
	return kit.Cluster(t, kit.Members(4), 2).Raise(schema.EventsTable, floor).View()
}

// TestShares: each range is shared by the two nodes that hold it, and by no other two.
func TestShares(t *testing.T) {
	v := view(t, 0)
	for id := range token.RangeID(token.Ranges) {
		r, holders, pairs := Range{ID: id}, 0, 0
		for i := range byte(4) {
			if Holds(v, r, ring.NodeID{i + 1}) {
				holders++
			}
			for j := range i {
				if Both(v, r, ring.NodeID{i + 1}, ring.NodeID{j + 1}) {
					pairs++
				}
			}
			if Gains(v, r, ring.NodeID{i + 1}) {
				t.Errorf("node %d gains range %d though nothing changes", i, id)
			}
		}
		if holders != 2 || pairs != 1 {
			t.Errorf("range %d: %d nodes hold it, %d pairs share it", id, holders, pairs)
		}
	}
	stranger := ring.NodeID{9}
	for _, r := range []Range{{Placement: 99}, {ID: token.Ranges}, {}} {
		if Holds(v, r, stranger) || r != (Range{}) && Holds(v, r, ring.NodeID{1}) {
			t.Errorf("%+v is held", r)
		}
	}
}

// TestCovers: heads, and rows in the table's own space, of windows that are kept.
func TestCovers(t *testing.T) {
	const floor = 1<<31 + 7
	v := view(t, floor)
	events := v.Table(schema.EventsTable)
	r := Range{Placement: events.Placement, ID: 5}
	for _, c := range []struct {
		leaf record.Leaf
		want bool
	}{
		{record.Leaf{Range: 5, Table: events.ID, Space: record.SpaceHeads}, true},
		{record.Leaf{Range: 5, Table: events.ID, Space: record.SpaceWindows, Window: floor}, true},
		{record.Leaf{Range: 5, Table: events.ID, Space: record.SpaceWindows, Window: floor - 1}, false},
		{record.Leaf{Range: 5, Table: events.ID, Space: record.SpaceRows}, false},
		{record.Leaf{Range: 6, Table: events.ID, Space: record.SpaceHeads}, false},
		{record.Leaf{Range: 5, Table: 99, Space: record.SpaceHeads}, false},
	} {
		if got := Covers(v, r, c.leaf); got != c.want {
			t.Errorf("%+v: %v", c.leaf, got)
		}
	}
}
