package sim

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/node"
)

// TestReadiness is about a node itself: a founder is not ready while it is alone and three
// replicas are wanted. Of five nodes, those that are left are ready as long as any range has a
// quorum, however many others have none.
func TestReadiness(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutageOf(t, 5, everyday.with(func(c *node.Config) { c.Zone = "z1" }))
		defer o.end()
		ready := func(want bool, reason string, machines ...int) {
			t.Helper()
			time.Sleep(20 * time.Second) // until those that are gone are known to be
			for _, i := range machines {
				said := strings.Join(o.node(i).Readiness.Unready(), "; ")
				if got, _ := o.client.ready(t.Context(), i); got != want || !strings.Contains(said, reason) || want != (said == "") {
					t.Errorf("node %d: ready %v, want %v: %q", i, got, want, said)
				}
			}
		}
		without := func(i int) int {
			t.Helper()
			s, err := o.node(i).Status()
			if err != nil {
				t.Fatal(err)
			}
			if m := o.metric(i, "dunlin_node_ranges_without_quorum"); int(m) != s.RangesWithoutQuorum {
				t.Errorf("node %d: the metric says %v, the status %d", i, m, s.RangesWithoutQuorum)
			}
			return s.RangesWithoutQuorum
		}
		o.c.Start(0)
		ready(false, "reaches at most 1 of the 2 replicas", 0)
		if n := without(0); n != 1024 {
			t.Errorf("alone: %d ranges without a quorum", n)
		}
		o.c.Start(1)
		ready(true, "", 0, 1)
		for i := 2; i < 5; i++ {
			o.c.Start(i)
		}
		ready(true, "", 0, 1, 2, 3, 4)
		o.write()
		for i := 2; i < 5; i++ {
			o.c.Kill(i, true, 0)
		}
		ready(true, "", 0, 1)
		if n := without(0); n < 500 || n >= 1024 {
			t.Errorf("two of five: %d ranges without a quorum", n)
		}
		o.c.Kill(1, true, 0)
		ready(false, "reaches at most 1 of the 2 replicas", 0)
		o.c.Start(1)
		ready(true, "", 0, 1)
	})
}
