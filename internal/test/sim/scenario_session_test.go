package sim

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestASessionIsItsOwn: a client whose clock is 4 s ahead of the nodes' writes after all
// that it has seen, and moves nobody else's timestamps. Who has read what it wrote, and
// writes after that, wins over it, through whichever node.
func TestASessionIsItsOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		put := func(through int, key, value string) int64 {
			op := o.must(Op{Kind: Put, Node: through, Key: key, Value: value, Level: "all", Stamped: true})
			return op.Timestamp
		}
		for through := range 3 {
			o.client.session = 0
			ahead := put(through, "other", "sets the session") + int64(4*time.Second/time.Microsecond)
			o.client.session = ahead
			if ts := put(through, "k", "ahead"); ts <= ahead {
				t.Errorf("node %d stamped %d after a session at %d", through, ts, ahead)
			}
			for other := range 3 {
				o.client.session = 0
				if ts := put(other, "other", "of another client"); ts >= ahead {
					t.Errorf("after a session ahead at node %d, node %d stamps another client's write as far ahead", through, other)
				}
			}
			o.client.session = 0
			o.must(Op{Kind: Get, Node: (through + 1) % 3, Key: "k", Level: "quorum"})
			put((through+2)%3, "k", "later")
			if got := o.must(Op{Kind: Get, Node: through, Key: "k", Level: "quorum"}); got.Value != "later" {
				t.Errorf("read, overwritten and acknowledged, it reads %q", got.Value)
			}
			time.Sleep(10 * time.Second)
		}
	})
}

// TestClocksAreSetBackTogether while the nodes are down, by a minute: what they tell their
// clients they accept from them.
func TestClocksAreSetBackTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.must(Op{Kind: Put, Key: "k", Value: "before", Level: "all", Stamped: true})
		o.c.each(func(i int) {
			o.c.Stop(i)
			o.jump(i, -time.Minute)
		})
		o.begin()
		o.client.session = 0
		for i := range 30 {
			value := time.Duration(i).String()
			o.must(Op{Kind: Put, Node: i % 3, Key: "k", Value: value, Level: "all", Stamped: true})
			if got := o.must(Op{Kind: Get, Node: (i + 1) % 3, Key: "k", Level: "quorum"}); got.Value != value {
				t.Fatalf("write %d was acknowledged, and %q is read", i, got.Value)
			}
			time.Sleep(time.Second)
		}
	})
}
