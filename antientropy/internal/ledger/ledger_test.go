package ledger

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/overlap"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

var self, peer = ring.NodeID{1}, ring.NodeID{2}

// view is of two nodes, which hold all. In version 1 all ranges got their replicas; in
// version 3 the first one has changed them.
func view(t *testing.T, version uint64) *schema.View {
	t.Helper()
	c := kit.Cluster(t, kit.Members(2), 2)
	if version >= 3 {
		c = c.At(2).Move(0)
	}
	return c.At(version).View()
}

// TestRounds: a round is over when every range was verified by a comparison that began in
// it, or could not be read.
func TestRounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, l := view(t, 1), New(self)
		credit := func(began time.Time, ids ...token.RangeID) {
			for id := range token.RangeID(token.Ranges) {
				if !slices.Contains(ids, id) {
					l.Credit(v, overlap.Range{ID: id}, peer, began)
				}
			}
		}
		before := time.Now()
		time.Sleep(time.Second)
		credit(time.Now())
		if unread, over := l.EndRound(v); !over || unread != nil {
			t.Errorf("%v, %v", unread, over)
		}
		time.Sleep(time.Second)
		credit(before)
		if c := l.Count(v, 0); c != (Count{Ranges: token.Ranges, Oldest: time.Second}) {
			t.Errorf("%+v", c)
		}
		if _, over := l.EndRound(v); over {
			t.Error("a round is over by comparisons from before it")
		}
		credit(time.Now(), 3, 5)
		l.Unread(3, time.Now())
		if _, over := l.EndRound(v); over {
			t.Error("a round is over without range 5")
		}
		l.Credit(v, overlap.Range{ID: 5}, peer, time.Now())
		if unread, over := l.EndRound(v); !over || !slices.Equal(unread, []token.RangeID{3}) {
			t.Errorf("%v, %v", unread, over)
		}
		time.Sleep(time.Second)
		credit(time.Now())
		if unread, over := l.EndRound(v); !over || unread != nil {
			t.Errorf("%v, %v although all can be read again", unread, over)
		}
		if n, _ := l.Round(); n != 3 {
			t.Errorf("%d rounds", n)
		}
	})
}

// TestOtherReplicas: what was verified with the replicas of before says nothing, also if it
// is told late.
func TestOtherReplicas(t *testing.T) {
	before, now, l := view(t, 2), view(t, 3), New(self)
	verified := func(v *schema.View, id token.RangeID) bool {
		_, ok := l.Verified(v, v.Ring.PlacementName(0), id, peer)
		return ok
	}
	for id := range token.RangeID(2) {
		l.Credit(before, overlap.Range{ID: id}, peer, time.Now())
	}
	if !verified(before, 0) || !verified(before, 1) || verified(before, 2) {
		t.Error("what was verified is not known, or more than that")
	}
	if verified(now, 0) || !verified(now, 1) {
		t.Error("a range with new replicas is verified, or one without is not")
	}
	if l.Credit(before, overlap.Range{ID: 0}, peer, time.Now()); verified(now, 0) {
		t.Error("a comparison of before counts")
	}
	if verified(before, 1) {
		t.Error("somebody who goes by an older view is told that a range is verified")
	}
	if l.Credit(now, overlap.Range{ID: 0}, peer, time.Now()); !verified(now, 0) {
		t.Error("it does not count that the new replicas were compared")
	}
}

// TestNewRangesAreNotOverdue: on a node that has run for long, a topology change or a new keyspace
// must not look like repair that lags by the node's uptime.
func TestNewRangesAreNotOverdue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kit.Cluster(t, kit.Members(2), 2)
		v := c.View()
		l := New(self)
		time.Sleep(10 * time.Hour)
		for id := range token.RangeID(token.Ranges) {
			l.Credit(v, overlap.Range{ID: id}, peer, time.Now())
		}

		c = c.Move(0)
		c.Schema = c.Schema.Clone()
		placement := ring.Placement{Strategy: ring.SimpleStrategy, Factors: map[string]int{"": 2}}
		c.Schema.Keyspaces = append(c.Schema.Keyspaces, schema.Keyspace{Name: "shop", Replication: placement})
		table := kit.Days.Table
		table.Keyspace = "shop"
		c.Schema.Tables = append(c.Schema.Tables, &table)
		v = c.View()
		l.Count(v, 0)
		time.Sleep(time.Minute)

		v = c.At(9).View() // a later version forgets nothing
		for keyspace, never := range map[string]int{schema.BuiltinKeyspace: 1, "shop": token.Ranges} {
			placement, _ := v.PlacementOf(keyspace)
			if got := l.Count(v, placement); got.Never != never || got.Oldest != time.Minute {
				t.Errorf("%s: %+v, want %d never verified, for a minute", keyspace, got, never)
			}
		}
	})
}
