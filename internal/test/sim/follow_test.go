package sim

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/test/sim/network"
)

// TestFollowerCheckAllowsALateDelete: a stream's deletion that its client has given up arrives after
// the next append, and hides it. That excuses the follower only for an event that reads miss too.
func TestFollowerCheckAllowsALateDelete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		w := newWorkload(o.c, 1, 0)
		perform := func(patience time.Duration, op Op) Op {
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			op.Key, op.Level, op.Stamped = "s", "all", true
			w.perform(ctx, o.client, &op)
			time.Sleep(time.Millisecond)
			return op
		}
		o.awaitAlive()
		perform(time.Minute, Op{Kind: List, Node: 1}) // opens the connection
		slow := network.Profile{MinDelay: 5 * time.Second, MaxDelay: 5 * time.Second}
		o.c.net.SetProfile(o.c.others[0], o.c.machines[1].address, &slow)
		deleted := perform(time.Millisecond, Op{Kind: Clear, Node: 1})
		appended := perform(time.Minute, Op{Kind: Append, Value: "hidden"})
		time.Sleep(10 * time.Second)
		f := newFollower(o.c, &Options{})
		f.finish(time.Minute)
		missed := perform(time.Minute, Op{Kind: List, Final: true})
		if deleted.Result != Unknown || appended.Result != OK || missed.Result != OK || len(missed.Values) > 0 {
			t.Fatalf("the deletion has not hidden the event: %v; %v; %v", deleted, appended, missed)
		}

		shown := missed
		shown.Values = []string{appended.Value}
		for name, c := range map[string]struct {
			ops        []Op
			violations int
		}{
			"hidden":           {[]Op{deleted, appended, missed}, 0},
			"shown by a read":  {[]Op{deleted, appended, shown}, 1},
			"with no deletion": {[]Op{appended, missed}, 1},
		} {
			if found := f.check(c.ops, new(Judgments)); len(found) != c.violations {
				t.Errorf("%s: %v", name, found)
			}
		}
	})
}
