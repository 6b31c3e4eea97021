package quorum

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/ring"
)

func TestParseLevel(t *testing.T) {
	for text, want := range map[string]Level{
		"": Quorum, "quorum": Quorum, "one": One, "1": One, "two": Two, "2": Two, "three": Three, "3": Three, "5": 5, "15": 15, "all": All, "any": Any,
		"local_one": LocalOne, "local_quorum": LocalQuorum, "each_quorum": EachQuorum,
	} {
		got, err := ParseLevel(text)
		if err != nil || got != want {
			t.Errorf("ParseLevel(%q) = %v, %v; want %v", text, got, err, want)
		}
		if again, err := ParseLevel(got.String()); err != nil || again != got {
			t.Errorf("ParseLevel(%q.String()) = %v, %v", text, again, err)
		}
	}
	for _, text := range []string{"0", "-1", "16", "256", "+2", "02", "1.5", "QUORUM", "local_serial", "x"} {
		_, err := ParseLevel(text)
		var level *LevelError
		if !errors.As(err, &level) || level.Level != text {
			t.Errorf("ParseLevel(%q): error %v, want a *LevelError for it", text, err)
		}
	}
}

func TestLevelNeed(t *testing.T) {
	tests := []struct {
		level        Level
		factor, need int // need 0: refused
	}{
		{One, 1, 1}, {One, 3, 1}, {Two, 3, 2}, {Two, 1, 0}, {Three, 2, 0}, {5, 5, 5}, {6, 5, 0},
		{Quorum, 1, 1}, {Quorum, 2, 2}, {Quorum, 3, 2}, {Quorum, 4, 3}, {Quorum, 5, 3},
		{All, 1, 1}, {Any, 3, 1}, {All, 3, 3}, {All, 15, 15},
	}
	for _, test := range tests {
		need, err := test.level.Need(test.factor)
		var level *LevelError
		if need != test.need || (test.need == 0) != errors.As(err, &level) {
			t.Errorf("%v.Need(%d) = %d, %v; want %d", test.level, test.factor, need, err, test.need)
		}
	}
}

// story is a cluster whose members all hold everything.
type story struct {
	layout     ring.Layout
	placements []ring.Placement
	version    uint64
	names      map[ring.NodeID]string
}

// TestSets tells whom each level counts, as a cluster changes: testdata/sets.
func TestSets(t *testing.T) {
	var s story
	datadriven.RunTest(t, "testdata/sets", func(t *testing.T, d *datadriven.TestData) string {
		if d.Cmd == "cluster" {
			s = story{names: map[ring.NodeID]string{}}
		}
		s.version++
		type reader struct {
			level Level
			self  ring.NodeID
		}
		before := map[reader]Sets{}
		if d.Cmd == "flip" {
			at := s.place(t)
			for i := range at.Ring.Members() { // of every datacenter
				at.Self = at.Ring.Member(uint16(i)).ID
				for _, l := range []Level{Quorum, LocalQuorum, EachQuorum, All} {
					before[reader{l, at.Self}], _ = l.Reads(nil, at)
				}
			}
		}
		if err := s.run(d); err != nil {
			return err.Error() + "\n"
		}
		for r, sets := range before {
			at := s.place(t)
			at.Self = r.self
			s.seen(t, d, sets, at, r.level)
		}
		return s.sets(t, d)
	})
}

func (s *story) run(d *datadriven.TestData) (err error) {
	switch d.Cmd {
	case "cluster": // members by datacenter, a line each
		p := ring.Placement{Strategy: ring.NetworkTopologyStrategy, Factors: map[string]int{}}
		var members []ring.Member
		for line := range strings.Lines(d.Input) {
			dc, names, _ := strings.Cut(strings.TrimSpace(line), ": ")
			for _, name := range strings.Fields(names) {
				members = append(members, s.member(name, dc))
				p.Factors[dc]++
			}
		}
		if d.HasArg("factor") {
			var factor int
			d.ScanArgs(new(testing.T), "factor", &factor)
			p.Factors = map[string]int{members[0].Datacenter: factor}
		}
		if d.HasArg("simple") {
			p = ring.Placement{Strategy: ring.SimpleStrategy, Factors: map[string]int{"": len(members)}}
		}
		if d.HasArg("without") {
			var dc string
			d.ScanArgs(new(testing.T), "without", &dc)
			delete(p.Factors, dc)
		}
		s.placements = []ring.Placement{p}
		s.layout, err = ring.Bootstrap(members[0], s.version).Join(s.version, members[1:], s.placements)
	case "replicate": // replicas by datacenter, after the change
		next := ring.Placement{Strategy: ring.NetworkTopologyStrategy, Factors: map[string]int{}}
		for _, arg := range d.CmdArgs {
			if n, err := strconv.Atoi(strings.Join(arg.Vals, "")); err == nil {
				next.Factors[arg.Key] = n
			}
		}
		s.placements[0].Next = &next
		if s.layout, err = s.layout.Announce(s.version, ring.Plan{Kind: "replicate"}); err == nil {
			s.version++
			s.layout, err = s.layout.Assign(s.version, 0, s.placements)
		}
	case "replace":
		var was, by string
		d.ScanArgs(new(testing.T), "was", &was)
		d.ScanArgs(new(testing.T), "by", &by)
		old, _ := s.layout.Index(s.id(was))
		joiner := s.member(by, s.layout.Members[old].Datacenter)
		plan := ring.Plan{Kind: "replace", Join: []ring.Member{joiner}, Leave: []ring.NodeID{s.id(was)}, Replaces: map[ring.NodeID]ring.NodeID{joiner.ID: s.id(was)}}
		if d.HasArg("dead") {
			plan.Leave, plan.Dead = nil, plan.Leave
		}
		if s.layout, err = s.layout.Announce(s.version, plan); err == nil {
			s.version++
			s.layout, err = s.layout.Assign(s.version, 0, s.placements)
		}
	case "flip":
		s.layout, err = s.layout.Flip(s.version, s.placements)
	case "finish":
		s.layout, s.placements, err = s.layout.Finish(s.version, s.placements)
	}
	return err
}

// place is the first range, as the first member sees it.
func (s *story) place(t *testing.T) *Place {
	r, err := ring.New(&s.layout, s.version, s.placements)
	if err != nil {
		t.Fatal(err)
	}
	return &Place{Ring: r, Self: r.Member(0).ID}
}

func (s *story) id(name string) ring.NodeID { return uuid.UUID{name[0]} }

func (s *story) member(name, dc string) ring.Member {
	s.names[s.id(name)] = name
	return ring.Member{ID: s.id(name), Addresses: ring.Addresses{Internode: name}, Zone: name, Datacenter: dc, State: ring.Normal, Voter: true}
}

// seen checks that whoever reads once a change has flipped meets what was shown just before.
func (s *story) seen(t *testing.T, d *datadriven.TestData, before Sets, at *Place, l Level) {
	after, err := l.Reads(nil, at)
	if err != nil {
		t.Fatalf("%s: %s after the flip: %v", d.Pos, l, err)
	}
	var all Replicas // but for the dead
	for i, m := range at.Ring.Writers(0, 0) {
		if at.Ring.Change().WaitsFor(at.Ring.Member(m)) {
			all.Add(i)
		}
	}
	for shown := range all + 1 {
		if shown&^all == 0 && before.Reached(shown) && after.Reached(all&^shown) {
			t.Errorf("%s: %s reads ask none of %b, though these have shown something", d.Pos, l, shown)
			return
		}
	}
}

// sets prints whom the levels count that a command names; the first member coordinates.
func (s *story) sets(t *testing.T, d *datadriven.TestData) string {
	at := s.place(t)
	r := at.Ring
	var b strings.Builder
	for _, arg := range d.CmdArgs {
		l, err := ParseLevel(arg.Key)
		if err != nil {
			continue
		}
		if arg.Vals != nil {
			at.Self = s.id(arg.Vals[0])
		}
		writes, err := l.Writes(nil, at)
		fmt.Fprintf(&b, "%s writes: %s\n", l, s.text(r, writes, err))
		reads, err := l.Reads(nil, at)
		fmt.Fprintf(&b, "%s reads: %s\n", l, s.text(r, reads, err))
	}
	return b.String()
}

func (s *story) text(r *ring.Ring, sets Sets, err error) string {
	if err != nil {
		return err.Error()
	}
	var all []string
	for _, set := range sets {
		names := make([]string, 0, set.Members.Len())
		for i := range set.Members.All() {
			names = append(names, s.names[r.Member(r.Writers(0, 0)[i]).ID])
		}
		slices.Sort(names)
		all = append(all, fmt.Sprintf("%d of %s%s", set.Need, strings.Join(names, " "), in(set.Datacenter)))
	}
	return strings.Join(all, ", and ")
}
