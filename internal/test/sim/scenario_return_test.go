package sim

import (
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

// TestReturnAtANewAddressIsNoSecondDeath: a node crashes and is back at another address before,
// while or after gossip declares it dead at the old one. Once it has taken a write at level all
// through each of the others, none fails any more.
func TestReturnAtANewAddressIsNoSecondDeath(t *testing.T) {
	downtimes := []time.Duration{time.Second, 3 * time.Second, 5 * time.Second, 6 * time.Second, 7 * time.Second, 20 * time.Second}
	if testing.Short() {
		downtimes = downtimes[:1]
	}
	for seed, downtime := range downtimes {
		t.Run(fmt.Sprint(downtime), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := everyday
				m.seed = uint64(seed + 1)
				o := newGrowingOf(t, 3, 3, m)
				defer o.end()
				time.Sleep(5 * time.Second)
				o.c.Kill(2, false, 0)
				o.move([]int{2}, []netip.Addr{netip.MustParseAddr("10.0.0.99")})
				o.slow(2, 40*time.Millisecond, 0, 1) // so that gossip needs a while to correct itself
				time.Sleep(downtime)
				o.c.Start(2)
				var back [2]bool
				for began := time.Now(); time.Since(began) < 25*time.Second; time.Sleep(10 * time.Millisecond) {
					for via := range back {
						op := Op{Kind: Put, Node: via, Key: "k", Value: "v", Level: "all", Stamped: true}
						o.client.write(t.Context(), &op)
						if back[via] && op.Result != OK {
							t.Fatalf("%s after the start, through node %d: %s", time.Since(began), via, op.Detail)
						}
						back[via] = op.Result == OK
						if !back[via] && time.Since(began) > 4*time.Second {
							t.Fatalf("node %d does not count it as alive: %s", via, op.Detail)
						}
					}
				}
			})
		})
	}
}
