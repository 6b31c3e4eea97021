package antientropy

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// drop makes a gap of a partition's leaf, as if it had been damaged.
func (n *node) drop(t *testing.T, partition string) storage.Gap {
	t.Helper()
	l, _ := record.LeafOf(kit.Rows.Key(partition, 1))
	g := storage.Gap{ID: 1, Stage: storage.Dropping, Ranges: []token.RangeID{l.Range}}
	g.Lower, g.Upper = l.Bounds()
	if dropped, err := n.Quarantine.Drop(t.Context(), g); err != nil || !dropped {
		t.Fatalf("dropped %v, %v", dropped, err)
	}
	gaps := n.Quarantine.All()
	if len(gaps) != 1 || gaps[0].Leaf != l {
		t.Fatalf("gaps %+v", gaps)
	}
	return gaps[0]
}

// checkAll has all doubted rows of a gap checked.
func (n *node) checkAll(t *testing.T, peer ring.NodeID, others []ring.NodeID, g storage.Gap) {
	t.Helper()
	for after := []byte(nil); ; {
		next, shown, err := n.ae.check(t.Context(), n.view, peer, others, g, after)
		if err != nil || !shown {
			t.Fatalf("shown %v, %v", shown, err)
		}
		if after = next; after == nil {
			return
		}
	}
}

// TestVerifiedWithWhatIsNotWhole: a replica has dropped a leaf that it could not read, and
// nobody has filled it yet. What it has else is taken from it, but a comparison with it
// says nothing: a node that takes the range over would be called complete without what the
// replica has acknowledged.
func TestVerifiedWithWhatIsNotWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2, nil)
		source, gains := c.nodes[0], c.nodes[1]
		id := token.Of([]byte("p1")).Range()
		now := time.Now().UnixMicro()
		source.apply(t, kit.Rows.Entry("p1", 1, now, "acknowledged"), kit.Days.Entry("p1", 1, now, "beside it"))
		source.drop(t, "p1")
		source.apply(t, kit.Rows.Entry("p1", 2, now, "since then"))
		gains.ae.Prioritize(Scope{Peer: source.id, Ranges: []token.RangeID{id}})
		c.run(t, 5*time.Minute)
		if gains.ae.VerifiedBy(gains.view, gains.view.Ring.PlacementName(0), id, source.id) {
			t.Error("a range counts as verified with a replica that lacks something of it")
		}
		if got := gains.visible(t, id); len(got) != 1 || got[string(kit.Days.Key("p1", 1))] == "" {
			t.Errorf("taken from it are %v", got)
		}
		if err := source.Quarantine.Filled(source.Quarantine.All()[0]); err != nil {
			t.Fatal(err)
		}
		c.run(t, 5*time.Minute)
		if !gains.ae.VerifiedBy(gains.view, gains.view.Ring.PlacementName(0), id, source.id) || len(gains.visible(t, id)) != 2 {
			t.Error("nothing is verified with it though it is whole again")
		}
	})
}

// TestGapsAreFilled from each other by replicas that have dropped the same: what they have
// taken since then is shown to who fills, and is no witness.
func TestGapsAreFilled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, func(cfg *Config) { cfg.PieceRows = 7 })
		dropped := c.nodes[1:]
		for i := range 40 {
			row := kit.Rows.Entry("p1", i, time.Now().UnixMicro(), "from before")
			for _, n := range c.nodes {
				n.apply(t, row)
			}
		}
		var gaps []storage.Gap
		for i, n := range dropped {
			gaps = append(gaps, n.drop(t, "p1"))
			n.apply(t, kit.Rows.Entry("p1", 100+i, time.Now().UnixMicro(), "since then"))
		}
		for i, n := range dropped {
			for _, other := range []ring.NodeID{kit.Node(1), dropped[1-i].id} {
				if err := n.ae.fill(t.Context(), n.view, other, gaps[i]); err != nil {
					t.Error(err)
				}
			}
			if got := len(n.visible(t)); got != 42 {
				t.Errorf("node %d has %d rows", n.number, got)
			}
			if err := n.ae.show(t.Context(), n.view, kit.Node(1), gaps[i]); err != nil {
				t.Error(err)
			}
			if err := n.ae.show(t.Context(), n.view, dropped[1-i].id, gaps[i]); reasonOf(err) != reasonPartly {
				t.Errorf("a replica with a gap can show it: %v", err)
			}
		}
	})
}

// TestDoubtedRows: deletions that hid rows were lost here, and are purged elsewhere. What
// another replica must have had, and has not, was deleted; what is newer stays.
func TestDoubtedRows(t *testing.T) {
	long(t)
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2, nil)
		n, other := c.nodes[0], c.nodes[1]
		id := token.Of([]byte("p1")).Range()
		before := time.Now()
		for i := range 10 {
			n.apply(t, kit.Rows.Entry("p1", i, before.UnixMicro(), "old"))
		}
		time.Sleep(time.Second)
		n.apply(t, kit.Rows.HeadEntry("p1", record.Head{Deletion: record.Deletion{Timestamp: time.Now().UnixMicro(), Seconds: time.Now().Unix()}}))
		time.Sleep(time.Second)
		n.apply(t, kit.Rows.Entry("p1", 20, time.Now().UnixMicro(), "kept"))
		c.run(t, 30*time.Minute)
		if len(n.stored(t, id)) != 1 || n.ae.Horizon(id) < before.Unix() {
			t.Fatalf("%d keys are stored, the horizon is %d", len(n.stored(t, id)), n.ae.Horizon(id))
		}
		c.intercept = func(int, int, string, []byte) error { return errors.New("not now") }
		for i := range 5 {
			n.apply(t, kit.Rows.Entry("p1", i, before.UnixMicro(), "old")) // as if it had never been purged here
		}
		now := time.Now().UnixMicro()
		n.apply(t, kit.Rows.Entry("p1", 30, now, "new"), kit.Rows.Entry("p1", 20, now, "changed"))
		c.intercept = nil
		l, _ := record.LeafOf(kit.Rows.Key("p1", 1))
		g := storage.Gap{Stage: storage.Doubted, Leaf: l, Ranges: []token.RangeID{id}}
		g.Lower, g.Upper = l.Bounds()
		n.checkAll(t, other.id, nil, g)
		left := n.visible(t, id)
		if len(left) != 2 || left[string(kit.Rows.Key("p1", 20))] == "" || left[string(kit.Rows.Key("p1", 30))] == "" {
			t.Errorf("left are %v", left)
		}
		other.drop(t, "p1")
		if _, shown, err := n.ae.check(t.Context(), n.view, other.id, nil, g, nil); shown || err == nil {
			t.Errorf("a replica with a gap says what was deleted: %v", err)
		}
		if again := n.visible(t, id); len(again) != 2 {
			t.Errorf("left are %v", again)
		}
	})
}

// TestDoubtedRowsOfOthers: a client stamps what it writes by a time long ago. Two of three
// replicas have that, of which one has lost deletions: the third one has not heard of it yet,
// which says nothing.
func TestDoubtedRowsOfOthers(t *testing.T) {
	long(t)
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, func(cfg *Config) { cfg.PieceRows = 7 })
		n := c.nodes[0]
		id, old := token.Of([]byte("p1")).Range(), time.Now()
		time.Sleep(time.Second)
		n.apply(t, kit.Rows.HeadEntry("p1", record.Head{Deletion: record.Deletion{Timestamp: old.UnixMicro(), Seconds: time.Now().Unix()}}))
		c.run(t, 40*time.Minute)
		if n.ae.Horizon(id) <= old.Unix() {
			t.Fatal("there is no horizon")
		}
		for i := range 40 {
			row := kit.Rows.Entry("p1", i, old.UnixMicro()+1, "with a time of its own")
			if n.apply(t, row); i%2 == 0 {
				c.nodes[2].apply(t, row)
			}
		}
		l, _ := record.LeafOf(kit.Rows.Key("p1", 1))
		g := storage.Gap{Stage: storage.Doubted, Leaf: l, Ranges: []token.RangeID{id}}
		g.Lower, g.Upper = l.Bounds()
		c.intercept = func(_, to int, _ string, _ []byte) error {
			if to == c.nodes[2].number {
				return errors.New("not now")
			}
			return nil
		}
		if _, _, err := n.ae.check(t.Context(), n.view, kit.Node(2), []ring.NodeID{kit.Node(3)}, g, nil); err == nil || len(n.visible(t, id)) != 40 {
			t.Errorf("the check has ended, or has purged rows, without the third replica's response: %v", err)
		}
		c.intercept = nil
		n.checkAll(t, kit.Node(2), []ring.NodeID{kit.Node(3)}, g)
		if got := len(n.visible(t, id)); got != 20 {
			t.Errorf("%d rows are left of the 20 that another replica has", got)
		}
	})
}
