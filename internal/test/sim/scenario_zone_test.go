package sim

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/ring"
)

// TestFirstNodeOfAZone: a node that would hold a replica of everything, as the only one of a
// new zone, is refused and told which zones it can join. Whoever runs it does as it says.
func TestFirstNodeOfAZone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const joiner = 6
		o := newOutageOf(t, joiner+1, mechanisms{hints: true, antiEntropy: true})
		for i, m := range o.c.machines {
			m.zone = []string{"z1", "z2"}[i%2]
		}
		o.c.machines[joiner].zone = "z3"
		o.c.Absent(joiner)
		o.begin()
		defer o.end()
		o.write()
		o.c.Enter(joiner)
		time.Sleep(5 * time.Second)
		if o.node(joiner) != nil {
			t.Fatal("the node was not refused")
		}
		o.c.Enter(joiner)
		if !o.c.awaitReady(o.client) {
			t.Fatal(o.c.Problems())
		}
		o.settled(0, 5*time.Minute)
		i, _ := o.node(0).View().Ring.Index(o.node(joiner).Self())
		if m := o.node(0).View().Ring.Member(i); m.Zone == "z3" || m.State != ring.Normal {
			t.Errorf("the node is %s in zone %s", m.State, m.Zone)
		}
		o.whole()
	})
}
