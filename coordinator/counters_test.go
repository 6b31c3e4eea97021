package coordinator

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

// counterCluster has three replicas. Its leaders store nothing, and respond with their request.
type counterCluster struct {
	*cluster
	asked   atomic.Int32
	respond func(nth int, to ring.NodeID, g *wire.Group) error // nil: all succeed
}

func newCounterCluster(t *testing.T) *counterCluster {
	cl := new(counterCluster)
	cl.cluster = newCluster(t, 3, 3, func(_ *Config, env *Env) {
		env.Increment = func(_ context.Context, to ring.NodeID, g *wire.Group) ([]byte, error) {
			nth := int(cl.asked.Add(1))
			if cl.respond == nil {
				return g.Entries, nil
			}
			return g.Entries, cl.respond(nth, to, g)
		}
	})
	return cl
}

// commit writes entries through the first node.
func (cl *counterCluster) commit(t *testing.T, level quorum.Level, entries ...[]byte) error {
	c := cl.nodes[0].coordinator
	w, err := c.NewWrite(t.Context(), WriteOptions{Level: level, Whole: true})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Release()
	if err := w.addHeld(&wire.Group{Entries: slices.Concat(entries...)}); err != nil {
		t.Fatal(err)
	}
	return c.CommitCounters(t.Context(), w)
}

// settle waits for stragglers, and returns how many groups each node was sent.
func (cl *counterCluster) settle(t *testing.T) (applies []int) {
	time.Sleep(time.Minute)
	for _, n := range cl.nodes {
		n.behave(func(n *node) { applies = append(applies, n.applies) })
	}
	if inFlight, straggling, _ := cl.nodes[0].coordinator.admission.Load(); inFlight != 0 || straggling != 0 {
		t.Errorf("%d bytes are still in flight, and %d straggle", inFlight, straggling)
	}
	return applies
}

func addOne(partition string) []byte { return kit.Rows.AmountEntry(partition, 1, 10, 1) }

func outcomeKind(err error) string {
	if err == nil {
		return "ok"
	}
	return kindOf(err)
}

func TestIncrementIsRepeatedOnlyIfNothingWasDone(t *testing.T) {
	verdict := func(code wire.Code) error { return wire.Verdict{Code: code}.Err() }
	for name, test := range map[string]struct {
		err            error
		failing, asked int
		want           string
	}{
		"no failure":          {asked: 1, want: "ok"},
		"overloaded":          {verdict(wire.Overloaded), 1, 2, "ok"},
		"damaged":             {verdict(wire.Quarantined), 2, 3, "ok"},
		"not sent":            {errors.Join(verdict(wire.Unreachable), wire.ErrNotSent), 1, 2, "ok"},
		"a full disk":         {wire.Verdict{Code: wire.Failed, Reason: wire.ReasonDiskFull}.Err(), 1, 2, "ok"},
		"all are overloaded":  {verdict(wire.Overloaded), 3, 3, "overloaded"},
		"all are damaged":     {verdict(wire.Quarantined), 3, 3, "unavailable"},
		"a broken connection": {verdict(wire.Unreachable), 1, 1, "timeout"},
		"no response":         {verdict(wire.Timeout), 1, 1, "timeout"},
		"a failed sync":       {verdict(wire.Failed), 1, 1, "timeout"},
		"canceled":            {context.Canceled, 1, 1, "timeout"},
	} {
		synctest.Test(t, func(t *testing.T) {
			cl := newCounterCluster(t)
			var leader ring.NodeID
			cl.respond = func(nth int, to ring.NodeID, _ *wire.Group) error {
				if nth == 1 && to != cl.nodes[0].id {
					t.Errorf("%s: the coordinator is a replica, and asks %s first", name, to)
				}
				if leader = to; nth <= test.failing {
					return test.err
				}
				return nil
			}
			err := cl.commit(t, quorum.All, addOne("p"))
			if outcomeKind(err) != test.want || int(cl.asked.Load()) != test.asked {
				t.Errorf("%s: %d replicas were asked: %v", name, cl.asked.Load(), err)
			}
			for i, applies := range cl.settle(t) {
				if sent := err == nil && cl.nodes[i].id != leader; sent != (applies == 1) {
					t.Errorf("%s: node %d was sent %d groups", name, i, applies)
				}
			}
		})
	}
}

// TestIncrementFailsAsATimeoutOnceItIsLed: drivers retry after any other error.
func TestIncrementFailsAsATimeoutOnceItIsLed(t *testing.T) {
	for name, fail := range map[string]func(*node){
		"replicas die":            func(n *node) { n.dead = true },
		"replicas are overloaded": func(n *node) { n.refuses = &wire.Verdict{Code: wire.Overloaded} },
		"the table is dropped":    func(n *node) { n.dropped = kit.Rows.ID },
	} {
		synctest.Test(t, func(t *testing.T) {
			cl := newCounterCluster(t)
			cl.respond = func(int, ring.NodeID, *wire.Group) error {
				cl.nodes[1].behave(fail)
				cl.nodes[2].behave(fail)
				return nil
			}
			if err := cl.commit(t, quorum.Quorum, addOne("p")); outcomeKind(err) != "timeout" || cl.asked.Load() != 1 {
				t.Errorf("%s: %d replicas were asked: %v", name, cl.asked.Load(), err)
			}
			cl.settle(t)
		})
	}
}

func TestCounterBatchThatIsPartlyAppliedTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCounterCluster(t)
		cl.respond = func(_ int, _ ring.NodeID, g *wire.Group) error {
			if g.Count == 2 {
				return nil
			}
			return wire.Verdict{Code: wire.Overloaded}.Err()
		}
		if err := cl.commit(t, quorum.Quorum, addOne("a"), addOne("b"), addOne("a")); outcomeKind(err) != "timeout" {
			t.Errorf("one of two partitions is applied: %v", err)
		}
		if err := cl.commit(t, quorum.Quorum, addOne("a"), addOne("b")); outcomeKind(err) != "overloaded" {
			t.Errorf("no partition is applied: %v", err)
		}
		cl.settle(t)
	})
}

func TestIncrementsAreRefusedBeforeAnyIsLed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCounterCluster(t)
		many := [][]byte{addOne("q")}
		for i := range incrementBytesMax / len(addOne("p")) * 2 {
			many = append(many, kit.Rows.AmountEntry("p", i, 10, 1))
		}
		if err := cl.commit(t, quorum.One, many...); !errors.As(err, new(*TooLargeError)) {
			t.Errorf("too many rows: %v", err)
		}
		cl.nodes[2].dead = true
		if few, ok := errors.AsType[*quorum.UnavailableError](cl.commit(t, quorum.All, addOne("p"))); !ok || few.Sent {
			t.Errorf("too few replicas: %v", few)
		}
		if cl.asked.Load() > 0 {
			t.Error("a replica was asked")
		}
	})
}

func TestIncrementFollowsTheCatalog(t *testing.T) {
	first := kit.Cluster(t, kit.Members(3), 3, kit.Rows, kit.Days)
	for want, next := range map[string]kit.Catalog{"ok": first.Move(), "client": first.Drop(kit.Rows)} {
		view := next.View()
		synctest.Test(t, func(t *testing.T) {
			cl := newCounterCluster(t)
			cl.respond = func(_ int, _ ring.NodeID, g *wire.Group) error {
				if g.Version == view.Version.Number {
					return nil
				}
				cl.adopt(view)
				return wire.Verdict{Code: wire.StaleCatalog, Version: view.Version.Number}.Err()
			}
			if err := cl.commit(t, quorum.Quorum, addOne("p")); outcomeKind(err) != want {
				t.Errorf("%v, want %s", err, want)
			}
			cl.settle(t)
		})
	}
}

func TestCounterDeletionNeedsEveryReplica(t *testing.T) {
	const delay = 1500 * time.Millisecond
	deletion := kit.Rows.HeadEntry("p", record.Head{Deletion: record.Deletion{Timestamp: 10, Seconds: 1}})
	for name, test := range map[string]struct {
		third func(*node)
		want  string
	}{
		"slow":       {func(n *node) { n.delay = delay }, "ok"},
		"hanging":    {func(n *node) { n.hangs = true }, "timeout"},
		"overloaded": {func(n *node) { n.refuses = &wire.Verdict{Code: wire.Overloaded} }, "timeout"},
		"dead":       {func(n *node) { n.dead = true }, "unavailable"},
	} {
		for _, level := range []quorum.Level{quorum.Any, quorum.LocalOne, quorum.Quorum, quorum.All} {
			synctest.Test(t, func(t *testing.T) {
				cl := newCounterCluster(t)
				cl.nodes[2].behave(test.third)
				began := time.Now()
				err := cl.commit(t, level, deletion)
				if took := time.Since(began); outcomeKind(err) != test.want || (err == nil && took != delay) {
					t.Errorf("at %s with a %s replica: %v after %v, want %s", level, name, err, took, test.want)
				}
				cl.settle(t)
			})
		}
	}
}

// Drivers repeat a batch after Unavailable, so none of its increments may be applied.
func TestBatchWhoseDeletionIsUnavailableAppliesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCounterCluster(t)
		cl.nodes[2].dead = true
		deletion := kit.Rows.HeadEntry("q", record.Head{Deletion: record.Deletion{Timestamp: 10, Seconds: 1}})
		err := cl.commit(t, quorum.One, addOne("p"), deletion)
		if few, ok := errors.AsType[*quorum.UnavailableError](err); !ok || few.Sent || few.Need != 3 || few.Alive != 2 {
			t.Errorf("%v, want 2 of 3 replicas and nothing sent", err)
		}
		if applies := cl.settle(t); cl.asked.Load() > 0 || slices.Max(applies) > 0 {
			t.Errorf("%d leaders were asked, and the replicas were sent %v groups", cl.asked.Load(), applies)
		}
	})
}
