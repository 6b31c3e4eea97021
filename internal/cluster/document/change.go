package document

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
)

// WithMember is the change of a join, of so many nodes in one step: those that follow
// join the change that the first has announced. 0 is 1. Others may join it too until data
// moves, as long as they only add missing replicas; else the error is ring.ErrChanging, and
// their turn comes when it is over.
func WithMember(d Document, joiner ring.Member, together int) (Document, error) {
	if _, ok := d.Member(joiner.ID); ok {
		return d, ErrUnchanged
	}
	if err := CheckFree(&d, joiner); err != nil {
		return d, err
	}
	expected := d.Layout.Expects() > 0
	late := d.Layout.Change != nil && !expected
	if late && d.joinLimit(joiner.Datacenter) != unlimited {
		return d, ring.ErrChanging
	}
	next, err := d.withJoiner(joiner, together)
	if err != nil || next.Layout.Expects() > 0 {
		return next, err
	}
	if next.Layout.Change.Kind == client.KindJoin {
		switch err := next.checkNewZone(joiner); {
		case err != nil && late: // more nodes of its zone may be waiting by the end of this change
			return d, ring.ErrChanging
		case err != nil:
			return d, err
		}
	}
	var gains *ring.GainsError
	switch next.Layout, err = next.Layout.Plan(d.Schema.Placements()); {
	case err == nil:
		return next, nil
	case errors.As(err, &gains) && late:
		return d, ring.ErrChanging
	case errors.As(err, &gains):
		return d, &RefusedError{Node: joiner.ID.String(), Reason: "spread", Detail: fmt.Sprintf(
			"%v; the first nodes of a new zone must join together: start all of them with --join-count N", err)}
	}
	return d, conflict(err)
}

// withJoiner announces that a node joins: with those of the change on its way, in the place
// of the node that is being replaced if there is one, or by itself.
func (d Document) withJoiner(joiner ring.Member, together int) (Document, error) {
	var err error
	if d.Layout.Change != nil {
		d.Layout, err = d.Layout.JoinToo(joiner)
		return d, err
	}
	p := ring.Plan{Kind: client.KindJoin, Join: []ring.Member{joiner}}
	if together > 1 {
		p.Expect = together
	}
	if d.Replacing != nil {
		dead, ok := d.Member(*d.Replacing)
		if !ok {
			return d, Conflictf("node %s, which is marked for replacement, is no longer a member", d.Replacing)
		}
		if dead.Zone != joiner.Zone || dead.Datacenter != joiner.Datacenter {
			return d, Conflictf("the replacement for node %s must be in its zone %q of datacenter %q, but this node is in zone %q of %q",
				dead.ID, dead.Zone, dead.Datacenter, joiner.Zone, joiner.Datacenter)
		}
		if err := d.checkAcceptedLoss(); err != nil {
			return d, err
		}
		p.Kind, p.Dead, p.Replaces = client.KindReplace, []ring.NodeID{dead.ID}, map[ring.NodeID]ring.NodeID{joiner.ID: dead.ID}
		p.Expect = 0
		d.EndReplacing()
	}
	d.Layout, err = d.Layout.Announce(d.Number+1, p)
	return d, err
}

// Where a node is that is not told. Drivers and frameworks expect these names.
const (
	DefaultZone       = "rack1"
	DefaultDatacenter = "datacenter1"
)

// Where such a node was in the versions without CQL.
const (
	FormerZone       = "z1"
	FormerDatacenter = "dc1"
)

// DefaultLocation is where a node joins that is not told: a cluster that has the former names goes
// on with them.
func (d *Document) DefaultLocation() (zone, datacenter string) {
	zones, datacenters := map[string]bool{}, map[string]bool{}
	for _, m := range d.Layout.Members {
		zones[m.Zone], datacenters[m.Datacenter] = true, true
	}
	choose := func(used map[string]bool, name, former string) string {
		if used[former] && !used[name] {
			return former
		}
		return name
	}
	return choose(zones, DefaultZone, FormerZone), choose(datacenters, DefaultDatacenter, FormerDatacenter)
}

// CheckFree refuses an address that another member has which is not dead.
func CheckFree(d *Document, m ring.Member) error {
	for _, other := range d.Layout.Members {
		lost := other.State == ring.Dead || d.Replaces(other.ID)
		if other.ID != m.ID && !lost && (other.Internode == m.Internode || other.Gossip == m.Gossip) {
			return &RefusedError{Node: m.ID.String(), Reason: "address",
				Detail: fmt.Sprintf("member %s already has the address %s: start from that member's data directory, or use another address; if the directory is lost, first run: dunlin node replace %s", other.ID, other.Internode, other.ID)}
		}
	}
	return nil
}

// checkNewZone refuses the first nodes of a new zone where they would hold everything
// and so more than twice as much as others.
func (d *Document) checkNewZone(joiner ring.Member) error {
	zones := map[string]bool{}
	members, first := 0, 0
	for _, m := range d.Layout.Members {
		switch {
		case m.Datacenter != joiner.Datacenter || m.State == ring.Dead:
		case m.State != ring.Joining:
			zones[m.Zone] = true
			members++
		case m.Zone == joiner.Zone:
			first++
			members++
		default:
			members++
		}
	}
	if zones[joiner.Zone] {
		return nil
	}
	for _, k := range d.Schema.Keyspaces {
		factor := k.Replication.Factors[joiner.Datacenter]
		if k.Replication.Strategy == ring.NetworkTopologyStrategy && len(zones) < factor && members > 2*factor*first {
			return &RefusedError{Node: joiner.ID.String(), Reason: "zone", Detail: fmt.Sprintf(
				"the new zone %q would have %d of %d nodes, yet hold a replica of everything in keyspace %s, because there are no more zones than replicas (%d). "+
					"That is far more data than other nodes hold: start this node in one of the zones %v, or start several new nodes, all of them with --join-count N",
				joiner.Zone, first, members, k.Name, factor, slices.Sorted(maps.Keys(zones)))}
		}
	}
	return nil
}

// Advance takes the change on its way on to its next phase. fence is that of ring.Change.
func (d Document) Advance(fence hlc.Timestamp) (Document, error) {
	var err error
	switch placements := d.Schema.Placements(); d.Layout.Change.Phase {
	case ring.Announced:
		d.Layout, err = d.Layout.Assign(d.Number+1, fence, placements)
	case ring.Streaming:
		d.Layout, err = d.Layout.Flip(d.Number+1, placements)
	default:
		err = d.Finish()
	}
	return d, err
}

// Abort drops the change on its way.
func (d Document) Abort() (Document, error) {
	placements := d.Schema.Placements()
	next, err := d.Layout.Abort(d.Number+1, placements)
	if err != nil {
		return d, conflict(err)
	}
	d.Layout = next
	d.replicated(ring.Kept(placements))
	return d, nil
}

// Finish makes the next replicas of a change the current ones.
func (d *Document) Finish() error {
	kind := d.Layout.Change.Kind
	next, then, err := d.Layout.Finish(d.Number+1, d.Schema.Placements())
	if err != nil {
		return err
	}
	for _, m := range d.Layout.Members {
		if _, stays := next.Index(m.ID); stays {
			continue
		}
		d.Removed = append(d.Removed, Removed{ID: m.ID, Kind: kind, Version: d.Number + 1})
		if d.Replaces(m.ID) { // it was removed instead
			d.EndReplacing()
		}
	}
	d.Layout = next
	d.replicated(then)
	d.unblock()
	return nil
}

// replicated gives keyspaces their replication, in their order.
func (d *Document) replicated(placements []ring.Placement) {
	d.Schema.Keyspaces = slices.Clone(d.Schema.Keyspaces)
	for i := range d.Schema.Keyspaces {
		d.Schema.Keyspaces[i].Replication = placements[i]
	}
}

// Recovered is the document after a recovery, but for what names it; ErrUnchanged if that
// was the last one, and all voters since are its survivors, who are sorted. alive tells
// whether a member is: those that are given up must not be.
func (d Document) Recovered(r Recovery, alive func(ring.NodeID) bool) (Document, error) {
	if !slices.Contains(r.Survivors, r.By) {
		return d, Conflictf("this node, %s, is not among the survivors: run the command on a survivor", r.By)
	}
	c := d.Layout.Change
	flipped := c != nil && c.Phase == ring.Flipped
	voters, left := d.voters(r.Survivors)
	if n := len(d.Recoveries); n > 0 && voters == left && slices.Equal(d.Recoveries[n-1].Survivors, r.Survivors) {
		return d, ErrUnchanged
	}
	again := d.Layout.Recovers() && !flipped && left < voters // nothing else does without one more
	if 2*left > voters && !again {
		return d, Conflictf("%d of %d voters survive, which is a majority: no recovery is needed; use dunlin node remove or dunlin node replace", left, voters)
	}
	d = d.Clone()
	if flipped {
		if err := d.Finish(); err != nil {
			return d, err
		}
	}
	for _, m := range d.Layout.Members {
		if m.State != ring.Joining && !slices.Contains(r.Survivors, m.ID) && alive(m.ID) {
			return d, Conflictf("node %s is alive, but would be declared dead: name it as a survivor, or stop it first", m.ID)
		}
	}
	err := d.recordLoss(r)
	if err != nil {
		return d, err
	}
	placements := d.Schema.Placements()
	if d.Layout, err = d.Layout.Recover(d.Number+1, client.KindRecover, r.Survivors, placements); err != nil {
		return d, conflict(err)
	}
	d.requeue()
	d.replicated(ring.Kept(placements))
	// The lost majority may have lengthened a period, added an exception or dropped a rule, unknown to any survivor.
	d.Schema = d.Schema.WithRetentionSuspended()
	d.Schema = d.Schema.WithUndoSuspended() // it may also have undropped a table
	r.Generation = d.Generation + 1
	d.Recoveries = append(d.Recoveries, r)
	return d, nil
}

// voters counts the voters, and those of some nodes.
func (d *Document) voters(of []ring.NodeID) (all, among int) {
	for _, m := range d.Layout.Members {
		if m.Voter {
			all++
			if slices.Contains(of, m.ID) {
				among++
			}
		}
	}
	return all, among
}
