package sim

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// lateRows bounds the rows of one late repair, lateOfRange those of one range.
const lateRows, lateOfRange = 300, 50

// repair is what a coordinator read of a replica, to repair others with it. It is
// faithful to what goes over the wire: the rows as they are stored, the catalog's version
// and the moment at which the read began.
type repair struct {
	from   ring.NodeID
	table  uint32
	id     token.RangeID
	groups []wire.Group // one for each row
}

// readForRepair reads rows of one machine's replica, as repairs do: those that nothing hides.
func (c *Cluster) readForRepair(i int) (all []repair) {
	h, ok := c.holder(i)
	if !ok {
		return nil
	}
	born, v := hlc.FromTime(c.machines[i].clock.Now()), h.View()
	leaves, err := h.Replica().Leaves.All(context.Background())
	if err != nil {
		return nil // it is crashing
	}
	slices.SortFunc(leaves, func(a, b record.Leaf) int { return int(a.Range) - int(b.Range) })
	type at struct {
		table uint32
		id    token.RangeID
	}
	seen, rows := map[at]bool{}, 0
	for _, l := range leaves {
		if seen[at{l.Table, l.Range}] || rows >= lateRows {
			continue
		}
		seen[at{l.Table, l.Range}] = true
		r := repair{from: h.Self(), table: l.Table, id: l.Range}
		t := v.Table(l.Table)
		if t == nil {
			continue
		}
		err := stored(h, t, l.Range, func(k record.Key, key, fragment []byte) (bool, error) {
			if k.Space == record.SpaceHeads {
				return false, nil // it may hide rows
			}
			r.groups = append(r.groups, wire.Group{Version: v.Version.Number, Born: born, Count: 1, Entries: record.AppendEntry(nil, key, fragment)})
			return len(r.groups) < lateOfRange, nil
		})
		if err != nil {
			continue // it is crashing, or damaged
		}
		rows += len(r.groups)
		all = append(all, r)
	}
	return all
}

// repairLate sends to a machine's replica what was read a while ago.
func (c *Cluster) repairLate(i int, all []repair) {
	h, ok := c.holder(i)
	if !ok {
		return
	}
	v := h.View()
	me, member := v.Ring.Index(h.Self())
	for _, r := range all {
		t := v.Table(r.table)
		if !member || t == nil || !v.Ring.Holds(t.Placement, r.id, me) {
			continue
		}
		for _, g := range r.groups {
			h.Replica().Apply(r.from, g, time.Now().Add(opTimeout), &c.late, 0)
		}
	}
}

// taken counts the late repairs that a replica took. It is a wire.Sink.
type taken struct{ atomic.Int64 }

// Done hears of one.
func (n *taken) Done(_ uint32, v wire.Verdict) {
	if v.Code == wire.OK {
		n.Add(1)
	}
}
