package document

import (
	"math"
	"slices"

	"github.com/dunlindb/dunlin/ring"
)

// WithMembers is the change in which a node joins, and with it as many of the waiting ones as
// one change can take. The result tells which those are; the others stay for a later change.
// An error is about the first node alone, as WithMember returns it for the same together.
func WithMembers(d Document, first ring.Member, together int, waiting []ring.Member) (Document, error) {
	if _, ok := d.Member(first.ID); ok {
		return d, ErrUnchanged
	}
	if together > 1 || d.Layout.Expects() > 0 {
		return d.withExpected(first, together, waiting)
	}
	for batch := d.batchOf(first, waiting); len(batch) > 1; batch = batch[:len(batch)/2] {
		if next, err := d.withBatch(batch); err == nil {
			return next, nil
		}
	}
	return WithMember(d, first, 1)
}

// withExpected adds nodes to a change whose number of joiners the operator has set.
func (d Document) withExpected(first ring.Member, together int, waiting []ring.Member) (Document, error) {
	d, err := WithMember(d, first, together)
	for _, m := range waiting {
		if err != nil || d.Layout.Expects() == 0 {
			break
		}
		if next, refused := WithMember(d, m, together); refused == nil {
			d = next
		}
	}
	return d, err
}

// unlimited is the joinLimit of a datacenter where joiners replace no two replicas of a range.
const unlimited = math.MaxInt

// joinLimit is how many nodes may join a datacenter in one change and still get even shares.
//
// A change replaces at most one replica of each range (ring.GainsError), so with n nodes and
// replication factor f the joiners together get at most 1/f of all replicas. k joiners are due
// k/(n+k) of them. k = n/f keeps that below 1/f and leaves the planner some room. A cluster
// therefore grows by a constant factor with each change, and not by one node.
func (d *Document) joinLimit(datacenter string) int {
	holders := map[string]int{}
	for _, m := range d.Layout.Members {
		if m.State != ring.Joining {
			holders[m.Datacenter]++
			holders[""]++ // SimpleStrategy has its factor under this name
		}
	}
	limit := unlimited
	for _, k := range d.Schema.Keyspaces {
		for _, where := range []string{datacenter, ""} {
			// Ranges that lack replicas may gain any number of them.
			if factor := k.Replication.Factors[where]; factor > 1 && holders[where] >= factor {
				limit = min(limit, holders[where]/factor)
			}
		}
	}
	return limit
}

// batchOf chooses the nodes that try to join together, beginning with first.
func (d *Document) batchOf(first ring.Member, waiting []ring.Member) []ring.Member {
	batch := []ring.Member{first}
	limit := d.joinLimit(first.Datacenter)
	if d.Replacing != nil || d.Layout.Change != nil && limit != unlimited {
		return batch
	}
	zones := map[string]bool{}
	for _, m := range d.Layout.Members {
		if m.Datacenter == first.Datacenter {
			zones[m.Zone] = true
		}
	}
	for _, m := range waiting {
		_, member := d.Member(m.ID)
		twice := slices.ContainsFunc(batch, func(b ring.Member) bool { return b.ID == m.ID })
		if member || twice || m.Datacenter != first.Datacenter || CheckFree(d, m) != nil {
			continue
		}
		// A new zone may take a replica of every range, which leaves none for other joiners.
		fits := m.Zone == first.Zone || zones[m.Zone] && zones[first.Zone] || limit == unlimited
		if fits && len(batch) < min(limit, ring.MembersMax-len(d.Layout.Members)) {
			batch = append(batch, m)
		}
	}
	return batch
}

// withBatch announces that all nodes of a batch join, and plans once for all of them.
func (d Document) withBatch(batch []ring.Member) (Document, error) {
	for _, m := range batch {
		if err := CheckFree(&d, m); err != nil {
			return d, err
		}
		var err error
		if d, err = d.withJoiner(m, len(batch)); err != nil {
			return d, err
		}
	}
	for _, m := range batch {
		if err := d.checkNewZone(m); err != nil {
			return d, err
		}
	}
	var err error
	d.Layout, err = d.Layout.Plan(d.Schema.Placements())
	return d, err
}
