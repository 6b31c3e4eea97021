package document

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

// This file is the queue of changes of replication. A keyspace has at most one entry, the
// replication that it is to end with, so schema.KeyspacesMax limits the queue. The steps toward it
// are not stored: each is planned when it begins, for the members that there are by then.
// An entry leaves the queue when its last step begins, or when an operator takes it out.

// queue lists the keyspaces that have an entry, in their turns.
func (d *Document) queue() (all []schema.Keyspace) {
	for _, k := range d.Schema.Keyspaces {
		if k.Queued != nil {
			all = append(all, k)
		}
	}
	slices.SortStableFunc(all, func(a, b schema.Keyspace) int { return cmp.Compare(a.Queued.Turn, b.Queued.Turn) })
	return all
}

// editKeyspace returns a keyspace that may be changed without reaching other documents.
func (d *Document) editKeyspace(name string) *schema.Keyspace {
	d.Schema.Keyspaces = slices.Clone(d.Schema.Keyspaces)
	return d.Schema.Keyspace(name)
}

// retarget makes a replication the target of a keyspace, in place of any that is queued for it.
// The first step begins at once if nothing is ahead of it, and then its refusal is the error.
func (d Document) retarget(keyspace string, to ring.Placement) (Document, error) {
	k := d.editKeyspace(keyspace)
	was := k.Queued
	if to.Equal(k.Replication.After()) {
		k.Queued = nil
		return d, nil
	}
	if was != nil && was.Blocked == "" && to.Equal(was.To) {
		return d, ErrQueued
	}
	if err := d.checkDatacenters(keyspace, to); err != nil {
		return d, err
	}
	k.Queued = &schema.QueuedReplication{To: to, Turn: d.turnOf(was)}
	ahead := func(o schema.Keyspace) bool { return o.Queued.Turn < k.Queued.Turn && o.Queued.Blocked == "" }
	// An entry that was waiting leaves the start to BeginQueued, which knows whether a node is down.
	waiting := was != nil && was.Blocked == ""
	replacement := d.queueWaitsFor(keyspace, Everybody) != ""
	if d.Layout.Change != nil || replacement || waiting || slices.ContainsFunc(d.queue(), ahead) {
		return d, nil
	}
	return d.beginStep(keyspace)
}

// turnOf is the turn of an entry that replaces another, which may be nil.
func (d *Document) turnOf(replaced *schema.QueuedReplication) int64 {
	if replaced != nil {
		return replaced.Turn
	}
	all := d.queue()
	if len(all) == 0 {
		return 0
	}
	return all[len(all)-1].Queued.Turn + 1
}

// beginStep begins the next step of a keyspace that has an entry, while no change is in progress.
func (d Document) beginStep(keyspace string) (Document, error) {
	k := d.editKeyspace(keyspace)
	if err := d.checkDatacenters(keyspace, k.Queued.To); err != nil {
		return d, err
	}
	steps := d.Layout.Steps(k.Replication, k.Queued.To)
	if len(steps) <= 1 {
		k.Queued = nil
	}
	if len(steps) == 0 {
		return d, nil
	}
	k.Replication.Next = &steps[0]
	return d.beginReplication()
}

// beginReplication begins the topology change that gives keyspaces their next replication. If one
// of them cannot get there in one step, the error names the steps.
func (d Document) beginReplication() (Document, error) {
	next, err := d.Layout.Announce(d.Number+1, ring.Plan{Kind: client.KindReplication})
	if err == nil {
		next, err = next.Plan(d.Schema.Placements())
	}
	if errors.As(err, new(*ring.GainsError)) {
		return d, d.errTooFar()
	}
	if err != nil {
		return d, conflict(err)
	}
	d.Layout = next
	return d, nil
}

// errTooFar refuses a change of replication that would replace several replicas of a range at once.
func (d *Document) errTooFar() error {
	const why = "would replace more than one replica of a range at once"
	const remedy = `ALTER KEYSPACE makes these steps by itself, and so does a request with "queue": true`
	for _, k := range d.Schema.Keyspaces {
		if k.Replication.Next == nil {
			continue
		}
		var steps []string
		for _, step := range d.Layout.Steps(withoutNext(k.Replication), *k.Replication.Next) {
			steps = append(steps, Shown(step).String())
		}
		if len(steps) > 1 {
			return Conflictf("the new replication of keyspace %s %s: change it to %s, and let each change finish before the next. %s",
				k.Name, why, strings.Join(steps, ", then to "), remedy)
		}
	}
	return Conflictf("the new replication %s, and no intermediate replication avoids that: change the factors by one at a time, or lower them first", why)
}

// Everybody takes all members for alive.
func Everybody(ring.NodeID) bool { return true }

// QueueDue reports whether BeginQueued has something to do. alive tells whether a member is.
func (d *Document) QueueDue(alive func(ring.NodeID) bool) bool {
	_, due := d.nextInQueue(alive)
	return due
}

// nextInQueue is the keyspace whose step may begin now. Blocked entries do not hold up others.
func (d *Document) nextInQueue(alive func(ring.NodeID) bool) (keyspace string, due bool) {
	if d.Layout.Change != nil {
		return "", false
	}
	for _, k := range d.queue() {
		if k.Queued.Blocked == "" {
			return k.Name, d.queueWaitsFor(k.Name, alive) == ""
		}
	}
	return "", false
}

// queueWaitsFor says for which node the next step of a keyspace waits; empty if for none.
//
// A step that began without a node would stall, freeze tombstone GC, and be in the way of the
// node's removal or replacement.
func (d *Document) queueWaitsFor(keyspace string, alive func(ring.NodeID) bool) string {
	if d.copiesNothing(keyspace) {
		return ""
	}
	if d.Replacing != nil {
		return fmt.Sprintf("node %s has to be replaced first", d.Replacing)
	}
	for _, m := range d.Layout.Members {
		if m.State == ring.Normal && !alive(m.ID) {
			return fmt.Sprintf("node %s is down: restart, replace or remove it", m.ID)
		}
	}
	return ""
}

// copiesNothing reports whether a keyspace gets to its target without any rows being copied. Having
// no tables is not enough: a step that gives members their first ranges moves other keyspaces too.
func (d *Document) copiesNothing(keyspace string) bool {
	if slices.ContainsFunc(d.Schema.Tables, func(t *schema.Table) bool { return t.Keyspace == keyspace }) {
		return false
	}
	_, whole := d.Layout.Placeable(d.Schema.Keyspace(keyspace).Target())
	return whole
}

// BeginQueued begins the step whose turn it is. If that is refused, it records the reason in the
// entry, which stays. The error is ErrUnchanged if nothing is due.
func (d Document) BeginQueued(alive func(ring.NodeID) bool) (Document, error) {
	keyspace, due := d.nextInQueue(alive)
	if !due {
		return d, ErrUnchanged
	}
	next, err := d.beginStep(keyspace)
	if err == nil {
		return next, nil
	}
	reason := strings.TrimPrefix(err.Error(), "catalog: ")
	reason = strings.TrimPrefix(reason, "keyspace "+keyspace+": ")
	k := d.editKeyspace(keyspace)
	blocked := *k.Queued
	blocked.Blocked = strings.ToValidUTF8(reason[:min(len(reason), schema.BlockedMax)], "")
	k.Queued = &blocked
	return d, nil
}

// unblock gives the blocked entries another attempt, after a change of the members or the owners.
func (d *Document) unblock() {
	for _, k := range d.queue() {
		if k.Queued.Blocked != "" {
			d.editKeyspace(k.Name).Queued = &schema.QueuedReplication{To: k.Queued.To, Turn: k.Queued.Turn}
		}
	}
}

// requeue puts the targets of the step in progress at the head of the queue. The caller drops that step.
func (d *Document) requeue() {
	var first int64
	if all := d.queue(); len(all) > 0 {
		first = all[0].Queued.Turn - 1
	}
	for _, was := range d.Schema.Keyspaces {
		if was.Replication.Next == nil || was.Offline() {
			continue
		}
		k := d.editKeyspace(was.Name)
		k.Queued = &schema.QueuedReplication{To: was.Target(), Turn: first}
		if k.Queued.To.Equal(withoutNext(k.Replication)) { // the way back was queued
			k.Queued = nil
		}
	}
}

// MakeWay returns a step of replication to the queue, if that lets a dead node be replaced or
// removed: the step may be waiting for that node, or take hours. The error is ErrUnchanged if no
// such step is in the way, and otherwise what would refuse the request all the same.
func (d Document) MakeWay(r *client.ChangeRequest, alive func(ring.NodeID) bool) (Document, error) {
	c := d.Layout.Change
	urgent := r.Kind == client.KindReplace || r.Kind == client.KindRemove
	if !urgent || c == nil || c.Kind != client.KindReplication || c.Phase == ring.Flipped {
		return d, ErrUnchanged
	}
	d.requeue()
	next, err := d.Abort()
	if err != nil {
		return d, err
	}
	if _, err := next.Begin(r, alive); err != nil && !errors.Is(err, ErrPrepared) {
		return d, err
	}
	return next, nil
}

// endsByQueue reports whether a keyspace is on its way to a replication without a shortage. A factor
// that is about to go must not prevent the removal of dead nodes, for which the next step waits.
func (d *Document) endsByQueue(s Shortage) bool {
	k := d.Schema.Keyspace(s.Keyspace)
	if k.Queued == nil || k.Queued.Blocked != "" {
		return false
	}
	to := k.Queued.To
	if to.Strategy != k.Replication.Strategy { // the two name no datacenter in common
		return to.Factor() <= s.Nodes
	}
	return to.Factors[s.Datacenter] <= s.Nodes
}

// AbortPending drops the first of these that there is, and says what that was:
//
//   - a topology change that is not about replication;
//   - the order to replace a node, unless a change is in progress;
//   - all changes of replication: the queue, and the step in progress if it has not cut over.
//
// The error is ErrUnchanged if there is nothing to drop.
func (d Document) AbortPending() (next Document, aborted client.Aborted, err error) {
	c, queue := d.Layout.Change, d.queue()
	switch {
	case c != nil && c.Kind != client.KindReplication:
		next, err = d.Abort()
		return next, client.Aborted{Kind: c.Kind, Change: c.ID}, err
	case c == nil && d.Replacing != nil:
		d.EndReplacing()
		return d, client.Aborted{Kind: client.KindReplace}, nil
	case c == nil && len(queue) == 0:
		return d, aborted, ErrUnchanged
	}
	aborted.Kind = client.KindReplication
	aborted.Replication = &client.AbortedReplication{Changes: d.ReplicationChanges(Everybody)}
	for _, k := range queue {
		d.editKeyspace(k.Name).Queued = nil
	}
	if c == nil || c.Phase == ring.Flipped && len(queue) > 0 {
		aborted.Replication.Changes = slices.DeleteFunc(aborted.Replication.Changes, client.ReplicationChange.InLastStep)
		return d, aborted, nil
	}
	aborted.Change = c.ID
	next, err = d.Abort()
	return next, aborted, err
}

// ReplicationChanges lists the changes of replication that are not complete: those that are
// copying, and then the queue in its order. alive tells whether a member is.
func (d *Document) ReplicationChanges(alive func(ring.NodeID) bool) (all []client.ReplicationChange) {
	describe := func(k *schema.Keyspace, state string) client.ReplicationChange {
		return client.ReplicationChange{Keyspace: k.Name, State: state, From: Shown(k.Replication), To: Shown(k.Target())}
	}
	for _, k := range d.Schema.Keyspaces {
		if k.Replication.Next == nil || k.Offline() {
			continue
		}
		c := describe(&k, client.ReplicationCopying)
		if k.Queued != nil {
			c.Step = new(Shown(*k.Replication.Next))
		}
		all = append(all, c)
	}
	for _, k := range d.queue() {
		if k.Replication.Next != nil {
			continue
		}
		c := describe(&k, client.ReplicationQueued)
		c.Detail = d.queueWaitsFor(k.Name, alive)
		if k.Queued.Blocked != "" {
			c.State, c.Detail = client.ReplicationBlocked, k.Queued.Blocked
		}
		all = append(all, c)
	}
	return all
}

// Shown is a placement as clients are shown it, without its Next.
func Shown(p ring.Placement) client.Replication {
	return client.Replication{Strategy: p.Strategy, Factors: p.Factors}
}

func withoutNext(p ring.Placement) ring.Placement {
	p.Next = nil
	return p
}
