package sim

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestSealedRowsMoveAsPacks: a join and a decommission copy packs, and all events are there afterwards.
// Random runs move packs only by chance.
func TestSealedRowsMoveAsPacks(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		const weeks, received = 3, "dunlin_antientropy_received_packs_total"
		o := newGrowingOf(t, 4, 3, alike)
		defer o.end()
		o.writeHistory(weeks)
		for i := range historyStreams { // an idle store seals its rows only if it has enough
			o.must(Op{Kind: Append, Key: fmt.Sprint("filler", i), Value: strings.Repeat("x", 200), Level: "all", Stamped: true})
		}
		time.Sleep(time.Minute)

		o.c.Enter(3)
		time.Sleep(5 * time.Second)
		o.settled(0, 5*time.Minute)
		if o.members(0) != 4 || o.metric(3, received) == 0 {
			t.Fatalf("%d members, and the last has received %v packs", o.members(0), o.metric(3, received))
		}
		o.expectHistory(0, weeks, "all")

		o.clean() // a range that still has rows gets no packs
		leaver := o.node(3).Self()
		if err := o.command(func(ctx context.Context) error { return decommission(ctx, o.node(0), leaver) }); err != nil {
			t.Fatal(err)
		}
		o.settled(0, 5*time.Minute)
		if o.metric(0, received)+o.metric(1, received)+o.metric(2, received) == 0 {
			t.Error("the decommission has moved no pack")
		}
		o.expectHistory(0, weeks, "all")
		o.clean()
		if !o.equal(3 * time.Minute) {
			t.Error("replicas differ")
		}
	})
}
