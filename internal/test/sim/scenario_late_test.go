package sim

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/ring"
)

// TestLateRepairBringsNothingBack: one replica is cut off and misses deletions. Somebody
// reads it just before it is back, and repairs the others with that only when they have
// purged the deletions. They refuse it.
func TestLateRepairBringsNothingBack(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		const lag = 10 * time.Minute
		o := newOutage(t, 3, mechanisms{antiEntropy: true, change: func(c *node.Config) { c.AntiEntropy.PurgeLag = lag }})
		defer o.end()
		for i := range outageKeys {
			o.must(Op{Kind: Put, Key: registerKey(i), Value: "old", Level: "all", Stamped: true})
		}
		cut, mend := o.c.blocks(o.c.isolating(2))
		cut()
		time.Sleep(10 * time.Second) // until it is known to be away
		for i := range outageKeys {
			o.must(Op{Kind: Delete, Key: registerKey(i), Level: "quorum", Stamped: true})
		}
		// Long enough for fences and horizons to come between the deletions and the read.
		time.Sleep(lag - time.Minute)
		read := o.c.readForRepair(2)
		mend()
		o.awaitAlive()
		purged := func() float64 { return o.metric(0, "dunlin_replica_purged_keys_total") }
		for began, before := time.Now(), purged(); purged() < before+outageKeys; time.Sleep(time.Second) {
			if time.Since(began) > time.Hour {
				t.Fatal("deletions are not purged")
			}
		}
		for i := range 3 {
			o.c.repairLate(i, read)
		}
		time.Sleep(time.Minute)
		for i := range outageKeys {
			if op := o.must(Op{Kind: Get, Key: registerKey(i), Level: "all"}); op.Present {
				t.Fatalf("a deleted value is back: %v", op)
			}
		}
		if n := o.metric(0, "dunlin_replica_late_rows_total"); n < outageKeys {
			t.Errorf("%v rows were refused", n)
		}
	})
}

// TestJoinerRefusesWhatIsLate: what somebody read before everything was deleted and purged
// reaches a node that joins, and that has neither the deletions nor a past of its own. It
// refuses that as the others do.
func TestJoinerRefusesWhatIsLate(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		const joiner = 3
		o := newGrowing(t, 4, joiner)
		defer o.end()
		for i := range outageKeys {
			o.must(Op{Kind: Put, Key: registerKey(i), Value: "old", Level: "all", Stamped: true})
		}
		read := o.c.readForRepair(0)
		o.forget()
		o.c.Enter(joiner)
		o.phase(joiner, ring.Streaming, time.Minute)
		version := o.node(joiner).View().Version.Number
		for _, r := range read {
			for i := range r.groups {
				r.groups[i].Version = version // the sender looks at the layout only now
			}
		}
		before := o.c.late.Load()
		o.c.repairLate(joiner, read)
		time.Sleep(time.Second)
		if n := o.c.late.Load() - before; n > 0 {
			t.Errorf("the joiner took %d rows", n)
		}
		if o.metric(joiner, "dunlin_replica_late_rows_total") == 0 {
			t.Error("the joiner refused nothing")
		}
		o.settled(0, 10*time.Minute)
		for i := range outageKeys {
			if op := o.must(Op{Kind: Get, Key: registerKey(i), Level: "all"}); op.Present {
				t.Fatalf("a deleted value is back: %v", op)
			}
		}
	})
}
