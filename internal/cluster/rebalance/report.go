package rebalance

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/members"
	"github.com/dunlindb/dunlin/ring"
)

// Report is how far a change is on all nodes.
type Report struct {
	Change  *ring.Change
	Since   time.Time   // when this node has first seen its phase
	Driver  ring.NodeID // who takes it on as long as it is alive
	Members []MemberState
	Waiting []string // who holds it up, and what can be done, in sentences
}

// MemberState is how far one member is.
type MemberState struct {
	ring.Member
	State
	Err error // it did not tell
}

// troubleAfter is how long a phase lasts before it is told who holds it up: members hear
// of a phase, and of who joins, a moment after each other.
const troubleAfter = time.Second

// Report asks all members how far the change on its way is; the Report's Change is nil
// if there is none.
func (d *Driver) Report(ctx context.Context) (r Report, err error) {
	v := d.env.View()
	if v == nil || v.Ring.Change() == nil {
		return r, nil
	}
	d.mu.Lock()
	r = Report{Change: v.Ring.Change(), Since: d.began}
	d.mu.Unlock()
	for i := range v.Ring.Members() {
		if m := v.Ring.Member(uint16(i)); d.rank(v, m) == 0 {
			r.Driver = m.ID
		}
	}
	if r.Members, err = d.Members(ctx, v); err != nil {
		return r, err
	}
	for _, one := range d.reasons(v, r.Change, d.needed(v, r.Change), r.Members) {
		if !one.ordinary && time.Since(r.Since) >= troubleAfter {
			r.Waiting = append(r.Waiting, one.text)
		}
	}
	return r, nil
}

// Members asks all members of a view how far they are, and how much they store.
func (d *Driver) Members(ctx context.Context, v *schema.View) ([]MemberState, error) {
	return d.askAll(ctx, v, func(*ring.Member) bool { return true })
}

// askAll asks the members that of names how far they are, all at once.
func (d *Driver) askAll(ctx context.Context, v *schema.View, of func(*ring.Member) bool) ([]MemberState, error) {
	var all []MemberState
	var ids []ring.NodeID
	for i := range v.Ring.Members() {
		if m := v.Ring.Member(uint16(i)); of(m) {
			all = append(all, MemberState{Member: *m})
			ids = append(ids, m.ID)
		}
	}
	for i, r := range members.Ask(ctx, members.Poll{Timeout: callTimeout}, ids, d.ask) {
		all[i].State, all[i].Err = r.Get()
	}
	return all, ctx.Err()
}

func (d *Driver) begin(since time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.began = since
}

// needed are the members that must have got so far, and what of them.
type needed struct {
	complete map[ring.NodeID]bool // it has all that it takes over
	informed map[ring.NodeID]bool // it serves by the present phase
}

func (d *Driver) needed(v *schema.View, c *ring.Change) needed {
	n := needed{map[ring.NodeID]bool{}, map[ring.NodeID]bool{}}
	for i := range v.Ring.Members() {
		if m := v.Ring.Member(uint16(i)); m.State == ring.Joining && c.Phase == ring.Announced {
			n.informed[m.ID] = true
		}
	}
	transfers := d.transfers(v)
	for i := range transfers {
		x := &transfers[i]
		for _, m := range x.Outgoing() {
			n.informed[v.Ring.Member(m).ID] = true
		}
		for _, m := range slices.Concat(x.Gained, x.Rest) {
			if id := v.Ring.Member(m).ID; !n.complete[id] && d.completes(v, c, x, id) && len(x.Sources(m)) > 0 {
				n.complete[id] = true
			}
		}
	}
	return n
}

// againFor is how long the end of a change waits for the second comparison.
const againFor = 2 * time.Minute

// completes reports whether the next phase waits until a member has what it takes over:
// before reads ask it; and once more when they do and those that the range comes from refuse
// whoever does not know, since they may have shown meanwhile what was not acknowledged, and a
// majority of the next replicas may do without them. That one is not worth waiting for a member that is down, nor for ever.
func (d *Driver) completes(v *schema.View, c *ring.Change, x *transfer, id ring.NodeID) bool {
	switch c.Phase {
	case ring.Streaming:
		return true
	case ring.Flipped:
		d.mu.Lock()
		late := time.Since(d.began) > againFor
		d.mu.Unlock()
		more := len(v.Ring.Next(x.placement, x.Range)) > len(v.Ring.Current(x.placement, x.Range))
		return !late && (more || len(v.Ring.Leaving(x.placement, x.Range)) > 0) && d.env.AliveOrSelf(id)
	}
	return false
}

// reason keeps a change from its next phase.
type reason struct {
	text     string
	ordinary bool // work that goes on
}

// waiting lists what keeps a change from its next phase.
func (d *Driver) waiting(ctx context.Context, v *schema.View, c *ring.Change) ([]reason, error) {
	n := d.needed(v, c)
	asked, err := d.askAll(ctx, v, func(m *ring.Member) bool { return n.complete[m.ID] || n.informed[m.ID] || handsOver(c, m) })
	if err != nil {
		return nil, err
	}
	return d.reasons(v, c, n, asked), nil
}

// handsOver reports whether a member has to get rid of its hints before it may leave.
func handsOver(c *ring.Change, m *ring.Member) bool {
	return m.State == ring.Leaving && c.Phase == ring.Flipped && c.WaitsFor(m)
}

// reasons are what keeps a change from its next phase, as far as the members tell.
func (d *Driver) reasons(v *schema.View, c *ring.Change, n needed, asked []MemberState) (all []reason) {
	add := func(ordinary bool, format string, args ...any) {
		all = append(all, reason{fmt.Sprintf(format, args...), ordinary})
	}
	if left := v.Ring.Expects(); left > 0 {
		add(false, "%d of %d nodes have asked to join: start the others with --join-count %d, or abort the change (dunlin layout abort)", c.Expect-left, c.Expect, c.Expect)
	}
	silent, states := map[ring.NodeID]error{}, map[ring.NodeID]State{}
	wanted := map[string]int{} // ranges that have to come from a node
	for i := range asked {
		m, s := &asked[i].Member, &asked[i].State
		leaves := handsOver(c, m)
		if !n.complete[m.ID] && !n.informed[m.ID] && !leaves {
			continue
		}
		states[m.ID] = *s
		switch {
		case asked[i].Err != nil:
			silent[m.ID] = asked[i].Err
		case s.Generation != v.Version.Generation || s.Number < max(c.ID, v.Ring.MaxChangedAt()):
			add(false, "node %s has not applied catalog version %d yet", m.ID, max(c.ID, v.Ring.MaxChangedAt()))
		case n.complete[m.ID] && (s.Done < s.Ranges || v.Version.After(s.Version)):
			add(true, "node %s has received %d of %d ranges", m.ID, s.Done, s.Ranges)
			for id, ranges := range s.WaitsFor {
				wanted[id] += ranges
			}
		case leaves && s.Held > 0:
			add(false, "node %s has %d hints to hand over before it leaves", m.ID, s.Held)
		}
	}
	for i := range v.Ring.Members() {
		m := v.Ring.Member(uint16(i))
		switch ranges := wanted[m.ID.String()]; {
		case silent[m.ID] != nil || ranges > 0 && !d.env.AliveOrSelf(m.ID):
			add(false, "%s", d.blocked(v, m, silent[m.ID], ranges))
		case ranges > 0 && states[m.ID].Quarantined > 0:
			add(false, "node %s has %d moving ranges in quarantine (dunlin repair status): the damaged keys are restored from the other replicas as soon as those respond; "+
				"if that is not possible, %s", m.ID, states[m.ID].Quarantined, wayPastDamage(v, m))
		case ranges > 0 && states[m.ID].Nonvoting > 0:
			add(false, "node %s has had damage in %d moving ranges: it hands them over once it has verified them with all their other replicas; "+
				"if that is not possible, %s", m.ID, states[m.ID].Nonvoting, wayPastDamage(v, m))
		}
	}
	return all
}

// wayPastDamage says what can be done if a change waits for a member whose damage cannot be repaired.
func wayPastDamage(v *schema.View, m *ring.Member) string {
	switch {
	case v.Ring.Change().Phase == ring.Flipped:
		return fmt.Sprintf("stop the node, and run dunlin node remove %s to continue the change without it", m.ID)
	case v.Ring.Recovers():
		return "stop the node, and recover again without it (dunlin recover)"
	}
	return "abort the change (dunlin layout abort)"
}

// blocked says that a member is waited for, and what can be done. err: it did not answer.
func (d *Driver) blocked(v *schema.View, m *ring.Member, err error, ranges int) string {
	var why []string
	if err != nil {
		why = append(why, err.Error())
	}
	if ranges > 0 {
		why = append(why, fmt.Sprintf("%d ranges have to come from it", ranges))
	}
	way := "restart it, or abort the change (dunlin layout abort)"
	switch {
	case v.Ring.Change().Phase == ring.Flipped:
		way = fmt.Sprintf("restart it; if it is permanently lost, run dunlin node remove %s to continue the change without it", m.ID)
	case v.Ring.Recovers():
		way = "restart it; if it is permanently lost too, recover again without it (dunlin recover)"
	case v.Ring.Change().Kind == client.KindReplication:
		way += fmt.Sprintf("; if it is permanently lost, replace or remove it (dunlin node replace %s), and this change begins again afterwards", m.ID)
	case m.State == ring.Normal || m.State == ring.Leaving:
		way += fmt.Sprintf("; if it is permanently lost, abort and then remove it, together with all other lost nodes (dunlin node remove %s …)", m.ID)
	}
	return fmt.Sprintf("node %s does not respond (%s): %s", m.ID, strings.Join(why, "; "), way)
}
