package sim

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// TestNoFreeByte: such a node serves reads, but adopts no catalog version, and so takes over no range.
// It gives up no offline table either, which could free nothing. With space it goes on by itself.
func TestNoFreeByte(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		const full = 2
		s := newCQLStory(t, 3, 3, everyday)
		defer s.end()
		s.clean()
		s.insertRows("ks.a", wire.All, 0, 10)
		s.insertRows("ks.b", wire.All, 0, 10)
		s.truncate("ks", "b")
		n := s.node(full)
		version := n.View().Version
		heldBack := func() bool {
			return slices.ContainsFunc(n.Readiness.Unready(), func(why string) bool { return strings.Contains(why, "no space") })
		}

		s.c.machines[full].disk.FillUpTo(1)
		time.Sleep(10 * time.Second)
		s.kept("ks.b")
		if got := s.ask(full, wire.One, "SELECT count(*) FROM ks.a"); got != "10" || heldBack() {
			t.Errorf("without space the node counts %s rows, and is unready for %q", got, n.Readiness.Unready())
		}
		if _, err := n.Catalog().Define(t.Context(), schema.DropKeyspace("ks")); err == nil || !strings.Contains(err.Error(), "no space at all") {
			t.Errorf("a change through the node: %v", err)
		}
		s.run("ALTER KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}")
		time.Sleep(30 * time.Second)
		if n.View().Version != version || !heldBack() {
			t.Errorf("without space the node has gone from version %s to %s, and is unready for %q", version, n.View().Version, n.Readiness.Unready())
		}
		s.shows(wire.One, "SELECT count(*) FROM ks.a", "10")
		if op := s.listAt(full, "any", "one"); op.Result == OK || !strings.Contains(op.Detail, "not-serving") {
			t.Errorf("a read by the outdated catalog: %v, %s", op.Result, op.Detail)
		}

		s.c.machines[full].disk.Fill(false)
		time.Sleep(2 * time.Minute)
		if v := n.View(); v.Version != s.node(0).View().Version || v.Ring.Change() != nil || heldBack() {
			t.Errorf("with space the node has version %s, the change %v, and is unready for %q", v.Version, v.Ring.Change(), n.Readiness.Unready())
		}
		s.kept("ks.b")
		s.counts("ks.a", 10)
	})
}

// A node without a free byte cannot drop a table, so a TRUNCATE must not give up the undo for it.
func TestNoFreeByteEndsNoUndo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 3, 1, everyday.with(withSmallReserve))
		defer s.end()
		s.clean()
		s.fillTable(s.on(2, "b"), smallReserve*3/2)
		s.c.machines[2].disk.FillUpTo(1)
		time.Sleep(11 * time.Minute) // after which any shortage is lasting
		s.run("TRUNCATE ks.b")
		s.c.machines[2].disk.Fill(false)
		time.Sleep(time.Minute)
		s.kept("ks.b")
	})
}
