package overlap

import (
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Range is a range of tokens in a placement of one view: what is compared, and made equal.
type Range struct {
	Placement int
	ID        token.RangeID
}

// Name names a placement; "" if it has no tables, and so nothing to compare.
func Name(v *schema.View, placement int) string {
	if !v.HasTables(placement) {
		return ""
	}
	return v.Ring.PlacementName(placement)
}

// Holds reports whether a node is a replica of a range, which may be any.
func Holds(v *schema.View, t Range, id ring.NodeID) bool {
	if t.Placement >= v.Ring.Placements() || t.ID >= token.Ranges {
		return false
	}
	i, ok := v.Ring.Index(id)
	return ok && v.Ring.Holds(t.Placement, t.ID, i)
}

// Both reports whether two nodes are replicas of a range.
func Both(v *schema.View, t Range, a, b ring.NodeID) bool {
	return Holds(v, t, a) && Holds(v, t, b)
}

// Gains reports whether a node is becoming a replica of a range.
func Gains(v *schema.View, t Range, id ring.NodeID) bool {
	i, ok := v.Ring.Index(id)
	return ok && v.Ring.Holds(t.Placement, t.ID, i) && !slices.Contains(v.Ring.Current(t.Placement, t.ID), i)
}

// Covers reports whether a leaf is part of a range.
func Covers(v *schema.View, t Range, l record.Leaf) bool {
	table := v.Table(l.Table)
	if table == nil || table.Placement != t.Placement || l.Range != t.ID {
		return false
	}
	return l.Space == record.SpaceHeads || l.Space == record.SpacePaxos ||
		l.Space == table.Shape.Space() && (l.Space != record.SpaceWindows || l.Window >= table.Floor)
}
