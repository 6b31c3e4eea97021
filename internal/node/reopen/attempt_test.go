package reopen

import (
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// lifted is a cluster whose table has a cutoff, and no retention period.
func lifted(t *testing.T) kit.Catalog {
	c := kit.Cluster(t, kit.Members(2), 2, kit.Days).Raise(kit.Days.ID, 100)
	return c.WithSchema(c.Schema.WithRetention(kit.Days.Keyspace, kit.Days.Name, 0))
}

// TestFencesPassTwice: the slowest member holds each step back, and the second target is taken only
// after the first was passed.
func TestFencesPassTwice(t *testing.T) {
	v := lifted(t).View()
	a := newAttempt(v, time.Now())
	fast := response{Version: v.Version, Clock: 10, Promised: 1000, Fence: 1000}
	for i, step := range []struct {
		slow response
		want outcome
		next request
	}{
		{response{Clock: 15}, waiting, request{}}, // it has an older catalog
		{response{v.Version, 20, 0, 0}, progressed, request{Target: 20}},
		{response{v.Version, 21, 19, 0}, waiting, request{Target: 20}},
		{response{v.Version, 30, 20, 0}, progressed, request{20, true}},
		{response{v.Version, 31, 20, 19}, waiting, request{20, true}},
		{response{v.Version, 32, 19, 20}, waiting, request{20, true}}, // it has got an inherited proposal
		{response{v.Version, 40, 20, 20}, progressed, request{Target: 40}},
		{response{v.Version, 50, 40, 20}, progressed, request{40, true}},
		{response{v.Version, 51, 40, 40}, proven, request{40, true}},
	} {
		if got := a.advance([]response{fast, step.slow}); got != step.want || a.request != step.next {
			t.Fatalf("step %d: outcome %d and request %+v, want %d and %+v", i, got, a.request, step.want, step.next)
		}
	}
}

// TestLastStepWaitsForEveryCatalog: coordinators go on refusing while a replica may have the old cutoff.
func TestLastStepWaitsForEveryCatalog(t *testing.T) {
	before := lifted(t)
	next, _ := before.Schema.Reopen(kit.Days.ID, time.Now())
	v := before.WithSchema(next, nil).View()
	if table := v.Table(kit.Days.ID); table.Floor != 0 || table.Cutoff() != 100 {
		t.Fatalf("floor %d, cutoff %d", table.Floor, table.Cutoff())
	}
	a := newAttempt(v, time.Now())
	if got := a.advance([]response{{Version: v.Version}, {Version: before.Version}}); got != waiting {
		t.Errorf("with a member that is behind: outcome %d", got)
	}
	if got := a.advance([]response{{Version: v.Version}, {Version: v.Version}}); got != proven {
		t.Errorf("outcome %d", got)
	}
}

// TestSlowClockMovesNoCutoff: the other members would only raise it again.
func TestSlowClockMovesNoCutoff(t *testing.T) {
	now := time.Now()
	c := lifted(t)
	c = c.WithSchema(c.Schema.WithRetention(kit.Days.Keyspace, kit.Days.Name, 7*hlc.Day))
	raised, _ := c.Schema.RaiseFloors(now)
	v := c.WithSchema(raised, nil).View()
	if newAttempt(v, now) != nil {
		t.Fatal("a cutoff that follows its period is due")
	}
	slow := now.Add(-2 * hlc.Day)
	responses := []response{{Version: v.Version, Clock: hlc.FromTime(slow)}, {Version: v.Version, Clock: hlc.FromTime(now)}}
	if got := newAttempt(v, slow).advance(responses); got != needless {
		t.Errorf("outcome %d", got)
	}
}

// TestEvidenceEndsWithAChange: it says nothing of windows that were retired since, or of other members.
func TestEvidenceEndsWithAChange(t *testing.T) {
	c := lifted(t)
	a := newAttempt(c.View(), time.Now())
	for name, next := range map[string]*schema.View{
		"a higher cutoff": c.Raise(kit.Days.ID, 101).View(),
		"a third member":  c.WithLayout(c.Layout.Join(2, kit.Members(3)[2:], c.Schema.Placements())).View(),
	} {
		if len(a.unchanged(next)) > 0 {
			t.Errorf("it holds with %s", name)
		}
	}
	if len(a.unchanged(c.Raise(schema.EventsTable, 1).View())) != 1 {
		t.Error("it ends with a change of another table")
	}
}
