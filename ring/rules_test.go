package ring

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/ring/token"
)

// TestPlansKeepTheRules: every step of what the planner makes is accepted by others.
func TestPlansKeepTheRules(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 1))
		zones := []string{"a", "b", "c"}[:rapid.IntRange(1, 3).Draw(rt, "zones")]
		placements := []Placement{network(rapid.IntRange(1, 5).Draw(rt, "factor")), simple(rapid.IntRange(1, 3).Draw(rt, "other factor"))}
		version := uint64(1)
		l := Bootstrap(newMember(random, "a"), version)
		for range 2 {
			plan := Plan{Kind: "test"}
			switch n := rapid.IntRange(0, 5).Draw(rt, "change"); {
			case n == 0 && len(l.Members) > 1:
				plan.Leave = []NodeID{l.Members[random.IntN(len(l.Members))].ID}
			case n == 1:
				plan.Zones = map[NodeID]string{l.Members[random.IntN(len(l.Members))].ID: zones[random.IntN(len(zones))]}
			case n == 2:
				to := network(rapid.IntRange(1, 5).Draw(rt, "next factor"))
				placements[0].Next = &to
			default:
				for range 1 + n%2 {
					plan.Join = append(plan.Join, newMember(random, zones[random.IntN(len(zones))]))
				}
			}
			l, placements, _ = accepted(rt, l, &version, plan, placements)
		}
	})
}

// accepted takes a change through its phases, if it can be planned, and has each step checked.
func accepted(t *rapid.T, l Layout, version *uint64, p Plan, placements []Placement) (Layout, []Placement, error) {
	before, was := l, Kept(placements)
	step := func(next Layout, then []Placement, err error) {
		t.Helper()
		if err == nil {
			err = CheckStep(&before, &next, *version+1, was, then)
		}
		if err != nil {
			t.Fatalf("%+v: %v", p, err)
		}
		before, was = next, then
		*version++
	}
	announced, err := l.Announce(*version+1, p)
	if err != nil {
		t.Fatal(err)
	}
	planned, err := announced.Plan(placements)
	var gains *GainsError
	if errors.As(err, &gains) {
		return l, Kept(placements), gains
	}
	step(planned, placements, err)
	next, err := before.Assign(*version+1, 7, placements)
	step(next, placements, err)
	next, err = before.Flip(*version+1, placements)
	step(next, placements, err)
	next, then, err := before.Finish(*version+1, placements)
	step(next, then, err)
	return next, then, nil
}

// TestBrokenRules: each rule that a proposal breaks alone has it refused.
func TestBrokenRules(t *testing.T) {
	random := rand.New(rand.NewPCG(5, 5))
	placements := []Placement{simple(3)}
	l := joined(t, random, 5, placements[0])
	leaver := l.Members[4].ID
	announced, err := l.Announce(10, Plan{Kind: "test", Leave: []NodeID{leaver}, Join: []Member{newMember(random, "z")}})
	if err == nil {
		announced, err = announced.Plan(placements)
	}
	if err != nil {
		t.Fatal(err)
	}
	good, err := announced.Assign(11, 7, placements)
	if err != nil {
		t.Fatal(err)
	}
	if err := CheckStep(&announced, &good, 11, placements, placements); err != nil {
		t.Fatal(err)
	}
	owners := func(of func(rng int) uint16) func(*Layout) {
		return func(l *Layout) {
			for rng := range l.Change.Next {
				l.Change.Next[rng] = of(rng)
			}
		}
	}
	for _, tc := range []struct {
		name   string
		breaks func(*Layout)
		want   string
	}{
		{"two members hold all", owners(func(rng int) uint16 { return uint16(rng % 2) }), "would have 2 replicas instead of 3"},
		{"all ranges go elsewhere", owners(func(rng int) uint16 { return good.Change.Next[(rng+300)%token.Ranges] }), "replace more than one replica"},
		{"who leaves gets a range", func(l *Layout) { l.Change.Next[5] = 4 }, "owned by member 4"},
		{"a range that moves is not marked", func(l *Layout) { l.ChangedAt[moving(t, l, placements)] = 2 }, "an unexpected layout"},
		{"the current owners change", func(l *Layout) { l.Owners[5] = (l.Owners[5] + 1) % 4 }, "an unexpected layout"},
		{"somebody gets a vote", func(l *Layout) { l.Members[5].Voter = true }, "an unexpected layout"},
	} {
		bad := good.Clone()
		tc.breaks(&bad)
		if err := errors.Join(bad.Validate(), CheckStep(&announced, &bad, 11, placements, placements)); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: %v, not %q", tc.name, err, tc.want)
		}
	}
	if err := CheckStep(&announced, &good, 11, placements, []Placement{simple(2)}); err == nil {
		t.Error("keyspaces get other replication on the way")
	}
}

// moving is a range that a layout gives other replicas.
func moving(t *testing.T, l *Layout, placements []Placement) token.RangeID {
	t.Helper()
	r, err := New(l, 11, placements)
	if err != nil {
		t.Fatal(err)
	}
	return r.Moves()[0].Range
}

// TestAnotherPlanner: owners that keep the rules are accepted, though this node's planner
// finds others.
func TestAnotherPlanner(t *testing.T) {
	random := rand.New(rand.NewPCG(6, 6))
	placements := []Placement{simple(3)}
	l := joined(t, random, 4, placements[0])
	announced, err := l.Announce(10, Plan{Kind: "test", Join: []Member{newMember(random, "z")}})
	if err != nil {
		t.Fatal(err)
	}
	theirs := announced.Clone()
	theirs.Change.Next = slices.Clone(l.Owners)
	for rng := 0; rng < token.Ranges; rng += 9 { // few, and evenly
		theirs.Change.Next[rng] = 4
	}
	if err := CheckStep(&l, &theirs, 10, placements, placements); err != nil {
		t.Fatal(err)
	}
	streaming, err := theirs.Assign(11, 7, placements)
	if err != nil || !slices.Equal(streaming.Change.Next, theirs.Change.Next) {
		t.Fatalf("planned anew: %v", err)
	}
	if err := CheckStep(&theirs, &streaming, 11, placements, placements); err != nil {
		t.Error(err)
	}
}

// BenchmarkCheckStep is what a vote on a step costs beside reading it, with 300 members.
func BenchmarkCheckStep(b *testing.B) {
	random := rand.New(rand.NewPCG(7, 7))
	placements := []Placement{network(3)}
	var members []Member
	for i := range 300 {
		members = append(members, newMember(random, string("abc"[i%3])))
	}
	l, err := Bootstrap(members[0], 1).Join(2, members[1:], placements)
	if err != nil {
		b.Fatal(err)
	}
	announced, err := l.Announce(10, Plan{Kind: "join", Join: []Member{newMember(random, "a")}})
	if err == nil {
		announced, err = announced.Plan(placements)
	}
	if err != nil {
		b.Fatal(err)
	}
	streaming, err := announced.Assign(11, 7, placements)
	if err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		if err := CheckStep(&announced, &streaming, 11, placements, placements); err != nil {
			b.Fatal(err)
		}
	}
}

// TestManyAtOnce: several nodes that join a small cluster together without being asked to
// take even shares, or may not do so together.
func TestManyAtOnce(t *testing.T) {
	placements := []Placement{network(3)}
	for joiners := 1; joiners < 6; joiners++ {
		random := rand.New(rand.NewPCG(9, uint64(joiners)))
		l, err := Bootstrap(newMember(random, "a"), 1).Announce(2, Plan{Kind: "join", Join: []Member{newMember(random, "b")}})
		for i := 1; i < joiners && err == nil; i++ {
			l, err = l.JoinToo(newMember(random, string("abc"[i%3])))
		}
		if err != nil {
			t.Fatal(err)
		}
		planned, err := l.Plan(placements)
		if err != nil {
			if joiners < 3 {
				t.Errorf("%d nodes cannot join one: %v", joiners, err)
			}
			continue
		}
		owns := make([]int, len(l.Members))
		for _, o := range planned.Change.Next {
			owns[o]++
		}
		if least := slices.Min(owns); least < token.Ranges/len(owns)/2 {
			t.Errorf("%d join: ranges owned are %v", joiners, owns)
		}
	}
}

// TestOneNodeMayAlwaysMove: whatever has become of a cluster, one node can join, leave, be
// replaced or change its zone: nobody could ask for a smaller step.
func TestOneNodeMayAlwaysMove(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 1))
		zones := []string{"a", "b", "c", "d"}[:rapid.IntRange(1, 4).Draw(rt, "zones")]
		zone := func() string { return zones[random.IntN(len(zones))] }
		placements := []Placement{network(rapid.IntRange(1, 5).Draw(rt, "factor")), simple(rapid.IntRange(1, 4).Draw(rt, "factor of another keyspace"))}
		version := uint64(1)
		l := Bootstrap(newMember(random, "a"), version)
		together := rapid.IntRange(0, 4).Draw(rt, "together")
		for step := range 5 {
			plan, one := Plan{Kind: "test"}, l.Members[random.IntN(len(l.Members))]
			switch n := random.IntN(6); {
			case step == 0 && together > 1:
				for range together {
					plan.Join = append(plan.Join, newMember(random, zone()))
				}
			case n == 0 && len(l.Members) > 1:
				plan.Leave = []NodeID{one.ID}
			case n == 1 && len(l.Members) > 1:
				plan.Dead = []NodeID{one.ID}
			case n == 2 && len(l.Members) > 1:
				j := newMember(random, one.Zone)
				plan.Join, plan.Dead, plan.Replaces = []Member{j}, []NodeID{one.ID}, map[NodeID]NodeID{j.ID: one.ID}
			case n == 3:
				plan.Zones = map[NodeID]string{one.ID: zone()}
			default:
				plan.Join = []Member{newMember(random, zone())}
			}
			var err error
			if l, placements, err = accepted(rt, l, &version, plan, placements); err != nil && len(plan.Join) < 2 {
				rt.Fatalf("%d members of %d zones, %v: %+v: %v", len(l.Members), len(zones), placements, plan, err)
			}
		}
	})
}
