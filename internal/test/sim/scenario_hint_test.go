package sim

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/ring"
)

// TestHintForAnEarlierOwnershipEpoch: a coordinator keeps hints for a replica that it cannot reach,
// of ranges of which it is no replica itself. Meanwhile these move away from that replica,
// everything is deleted where they are now, and they move back. Then the two meet: what the
// hints have from the earlier time does not come back. Nothing is purged before, anywhere.
func TestHintForAnEarlierOwnershipEpoch(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		const from, displaced, joiner, keys = 3, 1, 4, 60 // by zones: the joiner is in that of the displaced
		for seed := uint64(5); ; seed++ {
			seeded := everyday
			seeded.seed = seed
			o := newGrowingOf(t, 5, joiner, seeded)
			if d := o.first(0, 1, 2, 3); d == displaced || d == from {
				o.end()
				continue
			}
			defer o.end()
			o.hintForAnEarlierOwnershipEpoch(from, displaced, joiner, keys)
			return
		}
	})
}

func (o *outage) hintForAnEarlierOwnershipEpoch(from, displaced, joiner, keys int) {
	t := o.t
	cut, mend := o.c.blocks(append(o.c.between([]int{from}, []int{displaced}), o.c.between([]int{displaced}, []int{from})...))
	cut()
	time.Sleep(10 * time.Second) // until it is known to be away
	key := func(i int) string { return fmt.Sprint("hinted", i) }
	for i := range keys {
		o.must(Op{Kind: Put, Node: from, Key: key(i), Value: "while it was cut off", Level: "quorum", Stamped: true})
	}
	time.Sleep(10 * time.Second)
	if o.metric(from, "dunlin_hinted_stored_hints") == 0 {
		t.Error("no hints are kept")
	}
	o.c.Enter(joiner)
	o.phase(0, ring.Announced, time.Minute)
	o.settled(0, 5*time.Minute)
	o.clean()
	for i := range keys {
		o.must(Op{Kind: Delete, Key: key(i), Level: "all", Stamped: true})
	}
	time.Sleep(30 * time.Minute)
	if n := o.metric(joiner, "dunlin_replica_purged_keys_total"); n > 0 {
		t.Errorf("%v keys are purged though hints are kept that know nothing of their deletions", n)
	}
	leaver := o.node(joiner).Self()
	if err := o.command(func(ctx context.Context) error { return decommission(ctx, o.node(0), leaver) }); err != nil {
		t.Fatal(err)
	}
	o.settled(0, 5*time.Minute)
	o.client.nodes = o.c.addresses()[:4]
	mend()
	o.awaitAlive()
	if left := o.c.awaitDrained(time.Minute); left != "" {
		t.Error(left)
	}
	back := 0
	for i := range keys {
		if op := o.must(Op{Kind: Get, Node: displaced, Key: key(i), Level: "one"}); op.Present {
			back++
		}
	}
	if back > 0 {
		t.Errorf("%d of %d deleted values are back", back, keys)
	}
}

// TestHeldEventsAreFollowed: a node that is cut off takes events on hints, while a follower
// goes on with the others. When the hints are replayed the events come to it, but for those of a
// stream that was deleted meanwhile.
func TestHeldEventsAreFollowed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 5, mechanisms{hints: true})
		defer o.end()
		others := []int{1, 2, 3, 4}
		cut, mend := o.c.blocks(append(o.c.between([]int{0}, others), o.c.between(others, []int{0})...))
		cut()
		time.Sleep(30 * time.Second)
		counted := func() float64 { return o.metric(0, "dunlin_hinted_kept_rows_total", "counted") }
		var held []string
		for i := range 40 {
			name, before := fmt.Sprint("held", i), counted()
			o.must(Op{Kind: Append, Key: name, Value: name, Level: "any", Stamped: true})
			if counted() > before { // else the node is a replica
				held = append(held, name)
			}
		}
		if len(held) < 2 {
			t.Fatalf("held are %q", held)
		}
		o.must(Op{Kind: Clear, Node: 1, Key: held[0], Level: "quorum", Stamped: true})
		time.Sleep(time.Minute) // so that its mark is past the events, whichever clock has stamped them
		f := newFollower(o.c, &Options{})
		f.finish(followPatience)
		mend()
		if left := o.c.awaitDrained(drainPatience); left != "" {
			t.Error(left)
		}
		time.Sleep(time.Minute)
		f.finish(followPatience)
		for i, name := range held {
			if _, came := f.came[name]; came != (i > 0) || f.fault != "" {
				t.Errorf("%s came: %v %s", name, came, f.fault)
			}
		}
	})
}
