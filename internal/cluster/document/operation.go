package document

import (
	"cmp"
	"slices"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/ring"
)

// Begin is the document with a change of the layout begun that somebody asks for. Dry runs
// and proposals are made of it alike. The error is ErrUnderway if the change is on its way,
// ErrPrepared if it waits for a node that joins, and ErrUnchanged if it is done. alive tells
// whether a member is.
func (d Document) Begin(r *client.ChangeRequest, alive func(ring.NodeID) bool) (Document, error) {
	ids, err := nodeIDs(r)
	if err != nil {
		return d, err
	}
	d = d.Clone()
	switch r.Kind {
	case client.KindDecommission:
		return d.decommission(ids[0])
	case client.KindRemove:
		return d.remove(ids, alive, r.AcceptDataLoss)
	case client.KindReplace:
		return d.replace(ids[0], alive, r.AcceptDataLoss)
	case client.KindZone:
		return d.moveZone(ids[0], r.Zone)
	case client.KindReplication:
		return d.replicate(r)
	}
	return d, Invalidf("cannot start a topology change of kind %q", r.Kind)
}

// nodeIDs reads the nodes of a request, the first one first: the zero id if there is none.
func nodeIDs(r *client.ChangeRequest) (ids []ring.NodeID, err error) {
	for _, s := range append([]string{r.Node}, r.Nodes...) {
		var id ring.NodeID
		if s != "" {
			if id, err = uuid.Parse(s); err != nil {
				return nil, Invalidf("%q is not a node id: %v", s, err)
			}
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// begin announces a change, and plans who gets what.
func (d Document) begin(p ring.Plan) (Document, error) {
	next, err := d.Layout.Announce(d.Number+1, p)
	if err == nil {
		next, err = next.Plan(d.Schema.Placements())
	}
	if err != nil {
		return d, conflict(err)
	}
	d.Layout = next
	return d, nil
}

// decommission takes a node out that is alive.
func (d Document) decommission(id ring.NodeID) (Document, error) {
	if m, ok := d.Member(id); ok && d.underway(client.KindDecommission, m, ring.Leaving) {
		return d, ErrUnderway
	}
	if _, gone := d.WasRemoved(id); gone {
		return d, ErrUnchanged
	}
	if err := d.canLeave(client.KindDecommission, id); err != nil {
		return d, err
	}
	return d.begin(ring.Plan{Kind: client.KindDecommission, Leave: []ring.NodeID{id}})
}

// remove gives up nodes that are dead: the others fill up what they held. Those that are
// gone already do not count. While a change is on its way that cannot be aborted, it only
// has that change go on without the nodes, and has to be asked for again.
func (d Document) remove(ids []ring.NodeID, alive func(ring.NodeID) bool, acceptLoss bool) (Document, error) {
	if next, ok, err := d.giveUp(ids, alive); ok {
		return next, err
	}
	var left []ring.NodeID
	underway := true
	for _, id := range ids {
		if _, gone := d.WasRemoved(id); gone || slices.Contains(left, id) {
			continue
		}
		left = append(left, id)
		m, ok := d.Member(id)
		underway = underway && ok && d.underway(client.KindRemove, m, ring.Dead)
	}
	switch {
	case len(left) == 0:
		return d, ErrUnchanged
	case underway:
		return d, ErrUnderway
	}
	if err := d.canLeave(client.KindRemove, left...); err != nil {
		return d, err
	}
	for _, id := range left {
		if err := d.isDead(id, alive); err != nil {
			return d, err
		}
	}
	losses, err := d.Losses(left...)
	if err != nil {
		return d, err
	}
	if len(losses) > 0 && !acceptLoss {
		return d, errLoss(left, losses)
	}
	return d.begin(ring.Plan{Kind: client.KindRemove, Dead: left})
}

// giveUp has the change on its way, if it cannot be aborted any more, go on without nodes
// that are dead. ok is false if there is no such change.
func (d Document) giveUp(ids []ring.NodeID, alive func(ring.NodeID) bool) (next Document, ok bool, err error) {
	c := d.Layout.Change
	if c == nil || c.Phase != ring.Flipped {
		return d, false, nil
	}
	next, err = d, ErrUnderway
	for _, id := range ids {
		m, is := d.Member(id)
		if !is || m.State == ring.Dead {
			continue
		}
		ok = true
		if !c.WaitsFor(&m) {
			continue
		}
		if err := d.isDead(id, alive); err != nil {
			return d, true, err
		}
		if next.Layout, err = next.Layout.GiveUp(id); err != nil {
			return d, true, err
		}
	}
	return next, ok, err
}

// replace lets the next node that joins take the ranges of a dead one.
func (d Document) replace(id ring.NodeID, alive func(ring.NodeID) bool, acceptLoss bool) (Document, error) {
	m, ok := d.Member(id)
	was, gone := d.WasRemoved(id)
	switch {
	case gone && was.Kind == client.KindReplace:
		return d, ErrUnchanged
	case gone:
		return d, Conflictf("node %s was already removed (%s), so it has no ranges for a replacement to take: add a new node with --join", id, was.Kind)
	case !ok:
		return d, Conflictf("node %s is not a member", id)
	case d.underway(client.KindReplace, m, ring.Dead):
		return d, ErrUnderway
	case d.Layout.Change != nil:
		return d, conflict(ring.ErrChanging)
	case d.Replaces(id) && d.checkAcceptedLoss() == nil:
		return d, ErrPrepared
	case d.Replacing != nil && !d.Replaces(id):
		return d, Conflictf("node %s is waiting for its replacement: start the new node first, or cancel the replacement (dunlin layout abort)", d.Replacing)
	}
	if err := d.isDead(id, alive); err != nil {
		return d, err
	}
	losses, err := d.Losses(id)
	switch {
	case err != nil:
		return d, err
	case len(losses) > 0 && !acceptLoss:
		return d, errLoss([]ring.NodeID{id}, losses)
	}
	d.Replacing, d.ReplacingLoses = &id, nil
	for _, l := range losses {
		d.ReplacingLoses = append(d.ReplacingLoses, l.Keyspace)
	}
	return d, nil
}

// moveZone changes a node's zone.
func (d Document) moveZone(id ring.NodeID, zone string) (Document, error) {
	m, ok := d.Member(id)
	switch {
	case !ok:
		return d, Conflictf("node %s is not a member", id)
	case zone == "" || len(zone) > NameMax:
		return d, Invalidf("a zone name must have 1 to %d bytes", NameMax)
	case d.Layout.Change != nil && d.Layout.Change.Zones[id] == zone:
		return d, ErrUnderway
	case m.Zone == zone && (d.Layout.Change == nil || d.Layout.Change.Zones[id] == ""):
		return d, ErrUnchanged
	}
	return d.begin(ring.Plan{Kind: client.KindZone, Zones: map[ring.NodeID]string{id: zone}})
}

// replicate changes a keyspace's replication factors, by datacenter.
func (d Document) replicate(r *client.ChangeRequest) (Document, error) {
	k := d.Schema.Keyspace(r.Keyspace)
	if k == nil {
		return d, Conflictf("there is no keyspace %q", r.Keyspace)
	}
	next := ring.Placement{Strategy: cmp.Or(r.Strategy, k.Target().Strategy), Factors: r.Factors}
	if next.Strategy == ring.SimpleStrategy && len(r.Factors) == 1 { // it knows no datacenters
		next.Factors = map[string]int{"": next.Factor()}
	}
	switch err := next.Validate(); {
	case err != nil:
		return d, Invalidf("%v", err)
	case k.Queued != nil && !r.Queue:
		return d, Conflictf("keyspace %s has a queued change of its replication: wait for it, or abort it (dunlin layout abort)", k.Name)
	case k.Queued == nil && next.Equal(k.Replication):
		return d.placeMissing(next)
	case k.Queued == nil && next.Equal(k.Target()):
		return d, ErrUnderway
	case r.Queue:
		return d.retarget(k.Name, next)
	}
	if err := d.checkDatacenters(k.Name, next); err != nil {
		return d, err
	}
	k.Replication.Next = &next
	return d.beginReplication()
}

// placeMissing begins a change that gives a keyspace the replicas of its current replication, if
// it lacks some because members own no ranges.
func (d Document) placeMissing(p ring.Placement) (Document, error) {
	if _, whole := d.Layout.Placeable(p); whole {
		return d, ErrUnchanged
	}
	if c := d.Layout.Change; c != nil && c.Kind == client.KindReplication {
		return d, ErrUnderway
	}
	return d.begin(ring.Plan{Kind: client.KindReplication})
}

// underway reports whether a change of a kind has a member in a state.
func (d *Document) underway(kind string, m ring.Member, state ring.State) bool {
	return d.Layout.Change != nil && d.Layout.Change.Kind == kind && m.State == state
}

// canLeave refuses a kind of change that goes below the replicas that keyspaces want.
func (d *Document) canLeave(kind string, ids ...ring.NodeID) error {
	after := d.Clone()
	for _, id := range ids {
		i, ok := after.Layout.Index(id)
		if !ok {
			return Conflictf("node %s is not a member", id)
		}
		after.Layout.Members = slices.Delete(after.Layout.Members, i, i+1)
	}
	if d.Layout.Change != nil {
		return conflict(ring.ErrChanging)
	}
	few := after.tooFewNodes(false)
	if kind == client.KindRemove { // live nodes stay until the queue has copied their rows
		few = slices.DeleteFunc(few, d.endsByQueue)
	}
	if len(few) > 0 {
		return Conflictf("without %s, too few nodes would remain: %s: %s", names(ids), few[0].lack(), d.wayToLeave(kind, len(ids), few))
	}
	// A dropped keyspace may have fewer replicas than it wants, but its rows must have somewhere to be.
	for _, k := range d.Schema.Keyspaces {
		for datacenter := range k.Replication.Factors {
			inside := func(m ring.Member) bool { return datacenter == "" || m.Datacenter == datacenter }
			if k.Offline() && !slices.ContainsFunc(after.Layout.Members, inside) {
				return Conflictf(`without %s, datacenter %s would have no node for the dropped keyspace %s, which can still be undropped: `+
					`first give it up with "dunlin table forget %[3]s"`, names(ids), datacenter, k.ClientName())
			}
		}
	}
	return nil
}

// names lists nodes for people.
func names(ids []ring.NodeID) string {
	s := "node"
	if len(ids) > 1 {
		s += "s"
	}
	for i, id := range ids {
		if i > 0 {
			s += ","
		}
		s += " " + id.String()
	}
	return s
}

// isDead refuses to give up a node that answers.
func (d *Document) isDead(id ring.NodeID, alive func(ring.NodeID) bool) error {
	if alive(id) {
		return Conflictf("node %s is alive: decommission it, or stop it first", id)
	}
	return nil
}
