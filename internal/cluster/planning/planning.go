// Package planning is the dry run of a topology change: it computes what would move.
//
// Invariants: nothing here changes the catalog or asks another node; what is refused
// here is what the catalog would refuse, since both ask the document; a plan of
// several nodes is that of their changes one after the other, as they happen.
//
// There are no goroutines.
package planning

import (
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/cluster/rebalance"
	"github.com/dunlindb/dunlin/ring"
)

// Plan is what is known to plan with.
type Plan struct {
	Document document.Document
	Self     ring.NodeID
	Alive    func(ring.NodeID) bool
}

// Outline works out what a change would move, and the document that it is begun by. The
// error is document.ErrUnderway if that change is on its way, and document.ErrUnchanged if it
// is done already.
func (p Plan) Outline(r *client.ChangeRequest) (next document.Document, o rebalance.Outline, err error) {
	if r.Kind == client.KindJoin {
		return p.joins(r.Add, r.Remove)
	}
	next, err = p.Document.Begin(r, p.Alive)
	if errors.Is(err, document.ErrPrepared) {
		err = nil
	}
	if err == nil && r.Kind == client.KindReplace {
		next, err = replaced(next)
	}
	if err != nil {
		return next, o, err
	}
	o, err = rebalance.NewOutline(next.Layout, next.Number+1, next.Schema.Placements())
	return next, o, err
}

// OnItsWay is the outline of the change that is on its way.
func (p Plan) OnItsWay() (rebalance.Outline, error) {
	return rebalance.NewOutline(p.Document.Layout, p.Document.Number, p.Document.Schema.Placements())
}

// replaced is a document after a node has joined in the place of the one that is to be
// replaced.
func replaced(d document.Document) (document.Document, error) {
	dead, _ := d.Member(*d.Replacing)
	return document.WithMember(d, ring.Member{ID: uuid.UUID{0: 0xff}, Addresses: dead.Addresses, Zone: dead.Zone, Datacenter: dead.Datacenter}, 1)
}

// joins works out what it moves that nodes join, in zones, and members leave, one
// after the other, but for the first nodes of a new zone.
func (p Plan) joins(add, remove []string) (d document.Document, all rebalance.Outline, err error) {
	if d = p.Document; d.Layout.Change != nil {
		return d, all, ring.ErrChanging
	}
	me, _ := d.Member(p.Self)
	for i, zone := range slices.Sorted(slices.Values(add)) {
		joiner := ring.Member{ID: uuid.UUID{0: 0xff, 2: byte(i >> 8), 3: byte(i)}, Zone: zone, Datacenter: me.Datacenter}
		joiner.Internode, joiner.Gossip = fmt.Sprint("planned-", i, ":1"), fmt.Sprint("planned-", i, ":2")
		if d, err = document.WithMember(d.Clone(), joiner, together(&d, zone, add)); err != nil {
			return d, all, err
		}
		if d.Layout.Expects() > 0 {
			continue
		}
		if d, err = carryOut(d, &all); err != nil {
			return d, all, err
		}
	}
	for _, id := range remove {
		if d, err = d.Begin(&client.ChangeRequest{Kind: client.KindDecommission, Node: id}, p.Alive); err != nil {
			return d, all, err
		}
		if d, err = carryOut(d, &all); err != nil {
			return d, all, err
		}
	}
	return d, all, nil
}

// together is how many nodes join in one step: the first ones of a zone all do.
func together(d *document.Document, zone string, add []string) (n int) {
	if slices.ContainsFunc(d.Layout.Members, func(m ring.Member) bool { return m.Zone == zone }) {
		return 1
	}
	for _, z := range add {
		if z == zone {
			n++
		}
	}
	return n
}

// carryOut takes a change that was announced to its end, and adds what it moves.
func carryOut(d document.Document, all *rebalance.Outline) (document.Document, error) {
	d.Number++
	o, err := rebalance.NewOutline(d.Layout, d.Number, d.Schema.Placements())
	all.Add(o)
	for err == nil && d.Layout.Change != nil {
		d, err = d.Advance(0)
		d.Number++
	}
	return d, err
}
