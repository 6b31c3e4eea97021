package conformance

import (
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// TestANodeServesWhenDriversHearOfIt: it still does at DOWN, and already does at UP.
func TestANodeServesWhenDriversHearOfIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		listener, err := c.conn(endpoint{node: 1})
		c.check(err)
		var restart sync.WaitGroup
		defer restart.Wait()
		restart.Go(func() {
			c.machines[1].stop()
			c.start(2)
		})
		for _, change := range []string{wire.Down, wire.Up} {
			select {
			case e := <-listener.Events():
				if want := (wire.NodeChange{Change: change, Address: netip.AddrPortFrom(address(2), 9042)}); e != want {
					t.Fatalf("got %v, want %v", e, want)
				}
			case <-time.After(time.Minute):
				t.Fatalf("no %s", change)
			}
			told := time.Now()
			conn, err := c.dial(endpoint{node: 2})
			c.check(err)
			_, err = conn.Do(t.Context(), driver.Query("SELECT key FROM system.local"))
			if conn.Close(); err != nil || time.Since(told) > 10*time.Millisecond {
				t.Errorf("%s after %s: %v", time.Since(told), change, err)
			}
		}
	})
}
