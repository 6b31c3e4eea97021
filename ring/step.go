package ring

import (
	"fmt"
	"reflect"
	"slices"
)

// CheckStep reports what forbids a layout to follow another: only the steps of a change
// lead from one to the next. Of the next owners it is checked that they keep the rules,
// and not how they were found: nodes of different versions may plan differently.
// placements are those before, then those after; the zero one is of a keyspace that is dropped.
func CheckStep(before, after *Layout, version uint64, placements, then []Placement) error {
	from, to := phaseOf(before), phaseOf(after)
	want, become, err := before.Clone(), placements, error(nil)
	switch {
	case from == to && (from == "" || before.Change.ID == after.Change.ID):
		want, err = before.meanwhile(after)
	case from == "" && to == Announced:
		want, err = before.announced(after, version)
		become = announcedPlacements(placements, then)
	case from == Announced && to == Streaming:
		want.Change.Next = after.Change.Next
		want, err = want.assign(version, after.Change.Fence, placements)
	case from == Streaming && to == Flipped:
		want, err = before.Flip(version, placements)
	case from == Flipped && to == "":
		want, become, err = before.Finish(version, placements)
	case to == "":
		want, err = before.Abort(version, placements)
		become = Kept(placements)
	default:
		err = fmt.Errorf("ring: a change cannot go from %q to %q", from, to)
	}
	if err != nil {
		return err
	}
	if from != to && len(after.ChangedAt) == len(want.ChangedAt) {
		for rng, at := range after.ChangedAt { // more may be marked, for keyspaces that come in the same version
			if at == version {
				want.ChangedAt[rng] = version
			}
		}
	}
	switch {
	case !slices.EqualFunc(become, then, func(a, b Placement) bool { return b.Strategy == "" || a.Equal(b) }):
		return fmt.Errorf("ring: the step from %q to %q leads to unexpected keyspace replication", from, to)
	case !sameLayout(&want, after):
		return fmt.Errorf("ring: the step from %q to %q leads to an unexpected layout: ownership can change only through the phases of a topology change", from, to)
	}
	return nil
}

func phaseOf(l *Layout) Phase {
	if l.Change == nil {
		return ""
	}
	return l.Change.Phase
}

// meanwhile is what may become of a layout while nothing goes on: members join too or are
// given up, and have new addresses; and what was planned changes.
func (l *Layout) meanwhile(after *Layout) (want Layout, err error) {
	want = l.Clone()
	for i := len(l.Members); i < len(after.Members); i++ {
		if want, err = want.JoinToo(after.Members[i]); err != nil {
			return want, err
		}
	}
	known := len(l.Change.givenUp())
	for i, id := range after.Change.givenUp() {
		if i < known {
			continue
		}
		if want, err = want.GiveUp(id); err != nil {
			return want, err
		}
	}
	for i, m := range after.Members {
		if m.ID == want.Members[i].ID {
			want.Members[i].Addresses = m.Addresses
		}
	}
	if phaseOf(&want) == Announced {
		want.Change.Next = after.Change.Next
	}
	return want, nil
}

func (c *Change) givenUp() []NodeID {
	if c == nil {
		return nil
	}
	return c.GivenUp
}

// announced is a layout after the change was announced that another one has: new members
// join, and members are to leave.
func (l *Layout) announced(after *Layout, version uint64) (Layout, error) {
	p := Plan{Kind: after.Change.Kind, Expect: after.Change.Expect, Replaces: after.Change.Replaces, Zones: after.Change.Zones}
	for i, m := range after.Members {
		switch {
		case i >= len(l.Members):
			p.Join = append(p.Join, m)
		case m.State == Leaving:
			p.Leave = append(p.Leave, m.ID)
		case m.State == Dead:
			p.Dead = append(p.Dead, m.ID)
		}
	}
	want, err := l.Announce(version, p)
	if err == nil {
		want.Change.Next = after.Change.Next
	}
	return want, err
}

// announcedPlacements are placements, each with what another list says is next.
func announcedPlacements(placements, then []Placement) []Placement {
	all := slices.Clone(placements)
	for i := range min(len(all), len(then)) {
		if then[i].Strategy != "" {
			all[i].Next = then[i].Next
		}
	}
	return all
}

// Kept are placements without what was to become of them.
func Kept(placements []Placement) []Placement {
	all := slices.Clone(placements)
	for i := range all {
		all[i].Next = nil
	}
	return all
}

func sameLayout(a, b *Layout) bool {
	return slices.Equal(a.Members, b.Members) && slices.Equal(a.Owners, b.Owners) && slices.Equal(a.ChangedAt, b.ChangedAt) &&
		sameChange(a.Change, b.Change)
}

func sameChange(a, b *Change) bool {
	if a == nil || b == nil {
		return a == b
	}
	x, y := *a, *b
	x.normalize()
	y.normalize()
	return reflect.DeepEqual(&x, &y)
}

// normalize makes what is empty nil: an encoding does not tell them apart.
func (c *Change) normalize() {
	if len(c.Replaces) == 0 {
		c.Replaces = nil
	}
	if len(c.Zones) == 0 {
		c.Zones = nil
	}
	if len(c.GivenUp) == 0 {
		c.GivenUp = nil
	}
}
