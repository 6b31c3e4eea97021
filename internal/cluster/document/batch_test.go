package document

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// joiners are the nodes first to last, spread over so many zones.
func joiners(first, last, zones int) (all []ring.Member) {
	for number := first; number <= last; number++ {
		m := kit.Member(number)
		m.Zone = fmt.Sprint("z", 1+number%zones)
		all = append(all, m)
	}
	return all
}

// replicaCounts returns how many ranges of the built-in keyspace each member holds.
func replicaCounts(t *testing.T, d Document) []int {
	t.Helper()
	r, err := ring.New(&d.Layout, d.Number, d.Schema.Placements())
	if err != nil {
		t.Fatal(err)
	}
	held := make([]int, r.Members())
	for id := range token.RangeID(token.Ranges) {
		for _, m := range r.Current(0, id) {
			held[m]++
		}
	}
	return held
}

// TestWaitingNodesJoinInBatches: the number of changes is logarithmic in the joiners, each
// passes the voters' checks, and the shares end up even.
func TestWaitingNodesJoinInBatches(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	for _, tc := range []struct{ members, factor, zones, to, changes int }{
		{1, 3, 1, 100, 1},
		{1, 3, 3, 99, 1},
		{3, 3, 1, 40, 11},
		{3, 3, 3, 39, 11},
		{3, 3, 1, 100, 15},
		{2, 2, 1, 40, 8},
		{5, 5, 1, 40, 15},
	} {
		t.Run(fmt.Sprintf("%+v", tc), func(t *testing.T) {
			if testing.Short() && tc.members > 1 && (tc.factor != 3 || tc.to > 40) {
				t.Skip("plans many changes")
			}
			d := loaded(t, tc.members, tc.factor)
			copy(d.Layout.Members, joiners(1, tc.members, tc.zones))
			waiting := joiners(tc.members+1, tc.to, tc.zones)
			changes := 0
			for ; len(waiting) > 0; changes++ {
				next, err := WithMembers(d.Clone(), waiting[0], 1, waiting)
				if err != nil {
					t.Fatal(err)
				}
				d = carried(t, follows(t, d, next), "")
				waiting = slices.DeleteFunc(waiting, func(m ring.Member) bool {
					_, joined := d.Member(m.ID)
					return joined
				})
			}
			held := replicaCounts(t, d)
			mean := float64(tc.factor*token.Ranges) / float64(tc.to)
			least, most := float64(slices.Min(held))/mean, float64(slices.Max(held))/mean
			t.Logf("%d changes; members hold %.2f to %.2f of the mean", changes, least, most)
			if changes > tc.changes || least < 0.8 || most > 1.15 {
				t.Errorf("want at most %d changes, and 0.8 to 1.15 of the mean", tc.changes)
			}
		})
	}
}

// TestBatchLeavesOutWhoCannotJoin: a waiting node that would be refused holds nobody up.
func TestBatchLeavesOutWhoCannotJoin(t *testing.T) {
	d := loaded(t, 12, 3)
	waiting := joiners(13, 19, 1)
	waiting[1].Addresses = kit.Member(1).Addresses
	waiting[2].Zone = "z2"
	next, err := WithMembers(d.Clone(), waiting[0], 1, waiting)
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []bool{true, false, false, true, true, true, false} {
		if _, joined := next.Member(waiting[i].ID); joined != want {
			t.Errorf("waiting node %d joins: %v, want %v", i, joined, want)
		}
	}
	if _, err := WithMembers(next, waiting[6], 1, waiting); !errors.Is(err, ring.ErrChanging) {
		t.Errorf("a node that comes after the batch: %v", err)
	}
	var refused *RefusedError
	if _, err := WithMembers(d.Clone(), waiting[1], 1, waiting); !errors.As(err, &refused) || refused.Reason != "address" {
		t.Errorf("a node at a member's address: %v", err)
	}
}

// TestReplacementJoinsAlone: the order to replace a node is for one joiner.
func TestReplacementJoinsAlone(t *testing.T) {
	d := begun(t, loaded(t, 9, 3), ask(client.KindReplace, 9))
	waiting := joiners(10, 13, 1)
	next, err := WithMembers(d, waiting[0], 1, waiting)
	if err != nil || len(next.Layout.Members) != 10 || next.Layout.Change.Kind != client.KindReplace {
		t.Errorf("%d members, change %+v: %v", len(next.Layout.Members), next.Layout.Change, err)
	}
}

// TestBatchOfAGivenSize: --join-count decides how many of the waiting nodes join in one change.
func TestBatchOfAGivenSize(t *testing.T) {
	d := loaded(t, 9, 3)
	waiting := joiners(10, 15, 1)
	next, err := WithMembers(d.Clone(), waiting[0], 4, waiting)
	if err != nil || len(next.Layout.Members) != 13 || next.Layout.Expects() != 0 {
		t.Fatalf("%d members: %v", len(next.Layout.Members), err)
	}
	carried(t, follows(t, d, next), "")
}
