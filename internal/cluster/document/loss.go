package document

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Losses lists the keyspaces with ranges whose replicas are all on the given nodes.
func (d *Document) Losses(ids ...ring.NodeID) (losses []client.Loss, err error) {
	losses, _, err = d.lostRanges(ids)
	return losses, err
}

// lostRanges is Losses, with the ranges that are lost in any keyspace.
func (d *Document) lostRanges(ids []ring.NodeID) (losses []client.Loss, all token.Set, err error) {
	r, err := ring.New(&d.Layout, d.Number, d.Schema.Placements())
	if err != nil {
		return nil, all, err
	}
	survives := func(m uint16) bool { return !slices.Contains(ids, r.Member(m).ID) }
	for i, k := range d.Schema.Keyspaces {
		loss := client.Loss{Keyspace: nameInLoss(&k), Tables: []string{}}
		for id := range token.RangeID(token.Ranges) {
			// A keyspace whose datacenter has no nodes has no replicas, and nothing to lose.
			if replicas := r.Current(r.PlacementOf(i), id); len(replicas) > 0 && !slices.ContainsFunc(replicas, survives) {
				loss.Ranges++
				all.Add(id)
			}
		}
		if loss.Ranges == 0 {
			continue
		}
		loss.Share = float64(loss.Ranges) / token.Ranges
		for _, t := range d.Schema.Tables {
			switch {
			case t.Keyspace != k.Name:
			case t.Offline != nil:
				loss.Tables = append(loss.Tables, t.Name+" (offline)")
			default:
				loss.Tables = append(loss.Tables, t.Name)
			}
		}
		losses = append(losses, loss)
	}
	return losses, all, nil
}

func nameInLoss(k *schema.Keyspace) string {
	if k.Offline() {
		return k.ClientName() + " (dropped)"
	}
	return k.Name
}

// QuorumLosses lists the keyspaces with ranges of which the given nodes hold a quorum or a local quorum,
// and counts the ranges that are in any of them. A range whose replicas are all lost is left to Losses.
func (d *Document) QuorumLosses(ids ...ring.NodeID) (losses []client.QuorumLoss, ranges int, err error) {
	r, err := ring.New(&d.Layout, d.Number, d.Schema.Placements())
	if err != nil {
		return nil, 0, err
	}
	lost := func(id ring.NodeID) bool { return slices.Contains(ids, id) }
	survives := func(m uint16) bool { return !lost(r.Member(m).ID) }
	var all token.Set
	for i, k := range d.Schema.Keyspaces {
		placement := r.PlacementOf(i)
		for _, q := range ring.QuorumsHeld(r, placement, lost) {
			loss := client.QuorumLoss{Keyspace: nameInLoss(&k), Datacenter: q.Datacenter}
			for id := range q.Ranges.All() {
				if slices.ContainsFunc(r.Current(placement, id), survives) {
					loss.Ranges++
					all.Add(id)
				}
			}
			if loss.Ranges > 0 {
				losses = append(losses, loss)
			}
		}
	}
	return losses, all.Len(), nil
}

// EndReplacing ends the order to replace a node, and with it the acceptance of a loss.
func (d *Document) EndReplacing() { d.Replacing, d.ReplacingLoses = nil, nil }

// checkAcceptedLoss refuses to carry out the order to replace a node if that loses data of a
// keyspace for which nobody has accepted it: one was created or got fewer replicas since.
func (d *Document) checkAcceptedLoss() error {
	losses, err := d.Losses(*d.Replacing)
	if err != nil {
		return err
	}
	losses = slices.DeleteFunc(losses, func(l client.Loss) bool { return slices.Contains(d.ReplacingLoses, l.Keyspace) })
	if len(losses) == 0 {
		return nil
	}
	return Conflictf("node %[1]s is marked for replacement, but has the last replicas of:\n%[2]s"+
		"Restart it, cancel the replacement (dunlin layout abort), or accept the loss (dunlin node replace %[1]s --accept-data-loss)",
		d.Replacing, describe(losses))
}

// errLoss refuses to give up nodes without an acceptance of the loss.
func errLoss(ids []ring.NodeID, losses []client.Loss) error {
	return Conflictf("with %s the cluster would lose the last replicas of:\n%s"+
		"Restart it if its disk can be read. If it is permanently lost, add --accept-data-loss: those ranges start again empty, and all others keep their rows",
		names(ids), describe(losses))
}

// describe lists losses for an error, a line each, shortened to a size that can be read.
func describe(losses []client.Loss) string {
	const most = 16
	var b strings.Builder
	for _, l := range losses[:min(len(losses), most)] {
		if more := len(l.Tables) - most; more > 0 {
			l.Tables = append(l.Tables[:most:most], fmt.Sprintf("and %d more", more))
		}
		fmt.Fprintf(&b, "  %s\n", l)
	}
	if more := len(losses) - most; more > 0 {
		fmt.Fprintf(&b, "  and %d more keyspaces (--accept-data-loss --dry-run lists all)\n", more)
	}
	return b.String()
}
