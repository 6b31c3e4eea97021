package sim

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	api "github.com/dunlindb/dunlin/client"
)

// standStill lets some seconds pass, during which the wall clocks and the oscillators of some machines do not.
func (o *outage) standStill(seconds int, machines ...int) {
	for range seconds {
		time.Sleep(time.Second)
		for _, i := range machines {
			o.jump(i, -time.Second)
			o.c.machines[i].clock.Slew(time.Second)
		}
	}
}

// TestAPausedMajorityTurnsNoTimestampBack, although its time wins the vote. The third node's uptime alone
// must not move the time by which TTLs end, so all nodes still agree on a lease.
func TestAPausedMajorityTurnsNoTimestampBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.endLosses()
		mend := o.sever(2, 0, 1)
		o.standStill(90, 0, 1)
		during := o.tryPut(2, "one")
		if during.Result != OK {
			t.Fatal(during.Detail)
		}
		mend()
		o.awaitAlive()
		time.Sleep(5 * time.Second)
		for i := range 3 {
			op := o.must(Op{Kind: Put, Node: i, Key: "lease", Value: "v", TTL: 20 * time.Second, Level: "all", Stamped: true})
			if op.Timestamp <= during.Timestamp {
				t.Errorf("node %d stamps %d after %d", i, op.Timestamp, during.Timestamp)
			}
			for through := range 3 {
				if !o.must(Op{Kind: Get, Node: through, Key: "lease", Level: "all"}).Present {
					t.Errorf("a TTL that node %d has just begun has ended on node %d", i, through)
				}
			}
		}
		if lead := o.metric(2, "dunlin_node_clock_lead_seconds"); lead < 60 {
			t.Errorf("the third node's timestamps have gone back: their lead is %v s", lead)
		}
	})
}

// TestANodeThatWasAloneOverrulesNoMajority: it was paused for a weekend, while the others were off.
func TestANodeThatWasAloneOverrulesNoMajority(t *testing.T) {
	const weekend = 63 * time.Hour
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		for i := range 2 {
			o.c.Stop(i)
			o.jump(i, weekend)
		}
		time.Sleep(5 * time.Second)
		go o.c.Start(0)
		o.c.Start(1)
		time.Sleep(20 * time.Second)
		for i := range 3 {
			if op := o.tryPut(i, "quorum"); op.Result != OK || time.Until(time.UnixMicro(op.Timestamp)) < weekend-time.Minute {
				t.Errorf("%v: %s", op, op.Detail)
			}
		}
	})
}

// TestASuspensionIsALag: the kernel may have taken its length from a wrong date.
func TestASuspensionIsALag(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.retain(retention)
		o.must(Op{Kind: Append, Key: "s", Value: "kept", Level: "all", Stamped: true})
		for _, m := range o.c.machines {
			m.clock.Sleep(wrongBy)
		}
		time.Sleep(7 * time.Minute)
		if o.storedEventsOf("s") != 1 {
			t.Error("retention has followed the suspension")
		}
		o.expectFindings(0, "clock-lag")
	})
}

// TestSlewingIsALag: chrony hastens the wall clock and the monotonic clock alike, so there is no jump.
func TestSlewingIsALag(t *testing.T) {
	const seconds, gain = 120, 83 * time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.syncClocks()
		before := o.metric(0, "dunlin_node_clock_lag_seconds")
		for range seconds {
			time.Sleep(time.Second)
			for _, m := range o.c.machines {
				m.clock.Slew(gain)
			}
		}
		if lag, gained := o.metric(0, "dunlin_node_clock_lag_seconds")-before, seconds*gain.Seconds(); lag < gained-3 {
			t.Errorf("the clocks have gained %v s, and the lag %v s", gained, lag)
		}
	})
}

// TestSizeLimitKeepsWritesGoingAfterAnOutage: by the confirmed time, the only window is within the minimum period.
func TestSizeLimitKeepsWritesGoingAfterAnOutage(t *testing.T) {
	const rows, dayBytes, capacity = 64, 64 * sizeRowBytes, 1e9
	limit := api.TableSettings{MaxDisk: "50%", MinRetention: "1h"}
	runSizeStory(t, func(s sizeStory) {
		s.writeDay(0, rows)
		s.mustCall(http.MethodPut, "/v1/tables/ks.w", limit, nil)
		s.switchOff(63 * time.Hour)
		s.begin()
		leave := func(free uint64) {
			for _, m := range s.c.machines {
				m.disk.Limit(capacity)
				m.disk.Occupy(0)
				m.disk.Occupy(capacity - free - m.disk.Used())
			}
		}
		const nearlyFull, roomy = sizeReserve + 4*dayBytes, 4 * sizeReserve
		leave(nearlyFull)
		time.Sleep(6 * time.Minute)
		s.settlesAt(1, rows, "dunlin clock confirm") // the new time has not lasted

		leave(roomy)
		time.Sleep(70 * time.Minute)
		s.settlesAt(1, rows, "dunlin clock confirm")

		leave(nearlyFull)
		time.Sleep(sizeSettled)
		if s.daysKept(rows) != 0 {
			t.Error("the window stays, although writes are about to be refused")
		}
	})
}
