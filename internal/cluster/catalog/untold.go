package catalog

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// UntoldWarning follows a change that has dropped, truncated or replaced some tables of a view. It
// returns a warning if the members that do not confirm the change hold a quorum of some range of
// those tables, and else nothing.
//
// A majority of the voters decides such a change, and need not overlap with the quorum of a range. So
// the other members can go on acknowledging writes to the old tables.
func (c *Catalog) UntoldWarning(ctx context.Context, v *schema.View, tables []*schema.TableView) string {
	if len(tables) == 0 {
		return ""
	}
	var placements []int
	for _, t := range tables {
		if !slices.Contains(placements, t.Placement) {
			placements = append(placements, t.Placement)
		}
	}
	ctx, cancel := publishContext(ctx)
	defer cancel()
	adopted, others := c.local.current(), c.Learner.others(ring.NodeID{})
	untold := map[ring.NodeID]bool{}
	for _, m := range others {
		untold[m.ID] = true
	}
	held := heldBy(v.Ring, placements, untold)
	if held.ranges.Empty() {
		return ""
	}
	tell := func(ctx context.Context, m ring.Member) ([]byte, error) {
		return control(ctx, c.env.Caller, m, callLearn, adopted.raw)
	}
	for got := range askAll(ctx, others, tell) {
		if got.err != nil {
			continue
		}
		delete(untold, got.from.ID)
		if held = heldBy(v.Ring, placements, untold); held.ranges.Empty() {
			return "" // the remaining members do not matter, so a dead one delays nothing
		}
	}
	return held.warning(slices.DeleteFunc(others, func(m ring.Member) bool { return !untold[m.ID] }))
}

// heldQuorums is where some members are a quorum by themselves.
type heldQuorums struct {
	ranges token.Set
	global bool // in some range they are a majority of all replicas, and not only of a datacenter's
}

func heldBy(r *ring.Ring, placements []int, members map[ring.NodeID]bool) (h heldQuorums) {
	for _, p := range placements {
		for _, q := range ring.QuorumsHeld(r, p, func(id ring.NodeID) bool { return members[id] }) {
			h.ranges = h.ranges.Or(q.Ranges)
			h.global = h.global || q.Datacenter == ""
		}
	}
	return h
}

func (h heldQuorums) warning(members []ring.Member) string {
	const namedMax = 8
	var names []string
	for _, m := range members {
		names = append(names, fmt.Sprintf("%.8s (%s)", m.ID, m.Internode))
	}
	slices.Sort(names)
	if more := len(names) - namedMax; more > 0 {
		names = append(names[:namedMax], fmt.Sprintf("and %d more", more))
	}
	quorum := "a local quorum"
	if h.global {
		quorum = "a quorum"
	}
	return fmt.Sprintf("Nodes that did not respond hold %s of %s: %s. If they are running, they serve the old rows until they learn of this change, "+
		"and the writes that they acknowledge meanwhile, also conditional ones, disappear with those rows. "+
		`Keep clients away from these nodes until "dunlin status" shows them alive`,
		quorum, units.Count(h.ranges.Len(), "range", "ranges"), strings.Join(names, ", "))
}
