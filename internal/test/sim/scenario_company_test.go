package sim

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/test/sim/network"
)

// TestClientsThatGiveUpHarmNobody: the writes of many clients come at the same moments, so that
// they are delivered together. A third of the clients are gone before their answer, and a
// replica crashes. Who stays is answered, and what was acknowledged is there.
func TestClientsThatGiveUpHarmNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, mechanisms{antiEntropy: true, hints: true, readRepair: true})
		defer o.end()
		const clients, beats, beat = 30, 60, 100 * time.Millisecond
		acknowledged := make([][]string, clients)
		begin := time.Now().Add(time.Second)
		var working sync.WaitGroup
		for i := range clients {
			host := o.c.client(len(o.c.others))
			o.c.net.SetProfile(host.Address(), o.c.machines[0].address, &network.Profile{MinDelay: time.Millisecond, MaxDelay: time.Millisecond})
			x := newClient(host, o.client.nodes)
			working.Go(func() {
				defer x.close()
				for n := range beats {
					time.Sleep(time.Until(begin.Add(time.Duration(n) * beat)))
					ctx, cancel := context.WithCancel(t.Context())
					hasty := (i+n)%3 == 0
					if hasty {
						time.AfterFunc(time.Duration(1000+(i*1237+n*5101)%9000)*time.Microsecond, cancel)
					}
					op := Op{Kind: Put, Key: fmt.Sprintf("company-%d-%d", i, n), Value: "v", Level: "quorum", Stamped: true}
					x.write(ctx, &op)
					cancel()
					if op.Result == OK {
						acknowledged[i] = append(acknowledged[i], op.Key)
					} else if !hasty {
						t.Errorf("%v: %s", op, op.Detail)
					}
				}
			})
		}
		time.Sleep(beats / 2 * beat)
		o.c.Kill(2, true, 0)
		working.Wait()
		writes, deliveries := o.metric(0, "dunlin_coordinator_rows_written_total"), o.metric(0, "dunlin_coordinator_deliveries_total")
		t.Logf("%v writes in %v deliveries", writes, deliveries)
		if deliveries > writes/2 {
			t.Errorf("%v writes took %v deliveries: they came together", writes, deliveries)
		}
		for _, keys := range acknowledged {
			for _, key := range keys {
				if op := o.must(Op{Kind: Get, Node: 1, Key: key, Level: "quorum"}); !op.Present {
					t.Errorf("%s was acknowledged and is gone", key)
				}
			}
		}
	})
}
