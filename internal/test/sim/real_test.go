package sim

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/node"
)

// TestUnsyncedAcknowledgementsAreFound runs the real nodes with a promise that
// is too weak on purpose, durability periodic: the checkers must see the loss.
func TestUnsyncedAcknowledgementsAreFound(t *testing.T) {
	skipIfShort(t)
	launch := func(e Env) (Node, error) {
		cfg := nodeConfig(e)
		cfg.Storage.Durability, cfg.Storage.SyncInterval = "periodic", 10*time.Second
		return node.Open(cfg, nodeEnv(e))
	}
	var r Report
	synctest.Test(t, func(*testing.T) {
		o := DefaultOptions(1, launch)
		o.Length = 2 * time.Minute
		o.Plan = []Fault{
			{Kind: CrashAll, At: 45 * time.Second, Hold: 5 * time.Second, Nodes: []int{0, 1, 2, 3, 4}},
			{Kind: CrashAll, At: 95 * time.Second, Hold: 5 * time.Second, Nodes: []int{0, 1, 2, 3, 4}},
		}
		r = Run(o)
	})
	if !slices.ContainsFunc(r.Violations, func(v Violation) bool { return v.Promise == NothingLost }) {
		t.Errorf("no loss was found: %v; problems: %v; %v", r.Violations, r.Problems, r)
	}
}

// TestUnrepairedReadsGoBack has a write on one replica alone. A quorum with that replica reads it,
// and then one without it. The checkers must see that reads go back, unless reads repair.
func TestUnrepairedReadsGoBack(t *testing.T) {
	skipIfShort(t)
	for _, repair := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			o := newOutage(t, 3, mechanisms{readRepair: repair})
			defer o.end()
			w := newWorkload(o.c, 1, 0)
			do := func(ops ...Op) {
				time.Sleep(time.Minute) // until all know who is alive
				for _, op := range ops {
					if w.perform(t.Context(), o.client, &op); op.Result != OK {
						t.Fatalf("%v: %s", op, op.Detail)
					}
				}
			}
			reads := []Op{{Node: 1, Kind: Get, Key: "k", Level: "quorum"}, {Node: 1, Kind: List, Key: "s", Level: "quorum"}}
			o.c.Stop(1)
			o.c.Stop(2)
			do(Op{Kind: Put, Key: "k", Value: "v", Level: "one", Stamped: true}, Op{Kind: Append, Key: "s", Value: "e", Level: "one", Stamped: true})
			o.c.Start(1)
			do(reads...)
			o.c.Start(2)
			o.awaitAlive()
			o.c.Stop(0)
			do(reads...)

			var found, want []string
			for _, v := range Check(w.history.Ops()) {
				found = append(found, v.Promise)
			}
			if !repair {
				want = []string{Monotonic, Monotonic}
			}
			if !slices.Equal(found, want) {
				t.Errorf("with read repair %v, broken are %q, want %q", repair, found, want)
			}
			o.c.Start(0)
			o.awaitAlive()
			if equal := o.equal(time.Minute); equal != repair {
				t.Errorf("with read repair %v, replicas are equal: %v", repair, equal)
			}
		})
	}
}
