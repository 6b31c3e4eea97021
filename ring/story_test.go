package ring

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/dunlindb/dunlin/ring/token"
)

// change tells a change of the layout as one range sees it.
func (s *script) change(t *testing.T, d *datadriven.TestData) string {
	p := Plan{Kind: "test", Join: parseMembers(len(s.now.Members)+s.gone, d.Input)}
	for _, arg := range d.CmdArgs {
		var n int
		arg.Scan(t, 0, &n)
		switch arg.Key {
		case "leave":
			p.Leave = append(p.Leave, s.now.Members[n].ID)
		case "dead":
			p.Dead = append(p.Dead, s.now.Members[n].ID)
		case "rf":
			to := network(n)
			if s.p.Strategy == SimpleStrategy {
				to = simple(n)
			}
			s.p.Next = &to
		}
	}
	var b strings.Builder
	placements := []Placement{s.p}
	version := s.now.ChangedAt[0] + 100
	l, err := s.now.Announce(version, p)
	if err == nil {
		l, err = l.Plan(placements)
	}
	if err != nil {
		s.p.Next = nil
		return err.Error() + "\n"
	}
	steps := []func(version uint64) (Layout, error){
		func(v uint64) (Layout, error) { return l.Assign(v, 0, placements) },
		func(v uint64) (Layout, error) { return l.Flip(v, placements) },
	}
	var at token.RangeID
	for i, step := range steps {
		if l, err = step(version + uint64(i) + 1); err != nil {
			t.Fatal(err)
		}
		r := s.ring(t, &l)
		moves := r.Moves()
		if len(moves) > 0 {
			at = moves[0].Range
		}
		if i == 0 {
			fmt.Fprintf(&b, "%d ranges change\n", len(moves))
		}
		fmt.Fprintf(&b, "%s: range %d is read from %v", l.Change.Phase, at, r.Replicas(0, at))
		if leaving := r.Leaving(0, at); len(leaving) > 0 {
			fmt.Fprintf(&b, " and %v", leaving)
		}
		fmt.Fprintf(&b, ", written to %v: enough of %v and of %v\n", r.Writers(0, at), r.Current(0, at), r.Next(0, at))
	}
	next, then, err := l.Finish(version+3, placements)
	if err != nil {
		t.Fatal(err)
	}
	s.gone += len(p.Leave) + len(p.Dead)
	s.before, s.now, s.p = s.now, next, then[0]
	r := s.ring(t, &s.now)
	fmt.Fprintf(&b, "finished: range %d has the replicas %v\n", at, r.Replicas(0, at))
	return b.String() + s.balance(t)
}
