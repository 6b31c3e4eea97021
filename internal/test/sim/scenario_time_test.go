package sim

import (
	"cmp"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	api "github.com/dunlindb/dunlin/client"

	"github.com/dunlindb/dunlin/internal/node"
)

const (
	aYear = 365 * 24 * time.Hour
	// longOutage is too short for a hold of the whole cluster.
	longOutage = 13 * 24 * time.Hour
)

// switchOff stops all nodes for a time, which only their machines' clocks show.
func (o *outage) switchOff(d time.Duration) {
	o.c.each(o.c.Stop)
	o.jumpAll(d)
}

func (o *outage) jumpAll(by time.Duration) {
	for i := range o.c.machines {
		o.jump(i, by)
	}
}

// syncClocks is NTP, without which the machines drift apart within days.
func (o *outage) syncClocks() {
	for i, m := range o.c.machines {
		o.jump(i, time.Since(m.clock.Now()))
	}
}

func (o *outage) confirmClock(at int) {
	o.t.Helper()
	var plan api.ClockPlan
	err := o.call(at, http.MethodPost, "/v1/clock/confirm", api.ClockConfirmation{DryRun: true}, &plan)
	if err == nil {
		err = o.call(at, http.MethodPost, "/v1/clock/confirm", api.ClockConfirmation{Time: plan.Time}, &plan)
	}
	if err != nil {
		o.t.Fatal(err)
	}
}

func (o *outage) tryPut(through int, level string) Op {
	o.client.forget()
	op := Op{Kind: Put, Node: through, Key: "k", Value: "v", Level: level, Stamped: true}
	o.client.write(o.t.Context(), &op)
	return op
}

func (o *outage) storedEventsOf(stream string) int {
	o.client.forget()
	return len(o.must(Op{Kind: List, Key: stream, Level: "all"}).Values)
}

// TestDeletionWaitsForAConfirmation: a cluster that was off for 13 days serves at once. A node that joins
// meanwhile ends no lag, an erasure names the lag, and a node that has missed the confirmation follows.
func TestDeletionWaitsForAConfirmation(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		var invitation api.Invitation // the first token expires during the outage
		o := newGrowingOf(t, 4, 3, everyday.with(func(c *node.Config) { c.JoinToken = cmp.Or(invitation.Token, c.JoinToken) }))
		defer o.end()
		o.retain(7 * 24 * time.Hour)
		o.must(Op{Kind: Append, Key: "s", Value: "old", Level: "all", Stamped: true})
		for i := range 3 {
			o.c.Stop(i)
		}
		o.jumpAll(longOutage)
		for i := range 3 {
			go o.c.Start(i)
		}
		time.Sleep(15 * time.Second)
		put := o.tryPut(0, "all")
		if put.Result != OK {
			t.Fatal(put.Detail)
		}
		o.mustCall(http.MethodPost, "/v1/invitations", api.InviteRequest{Seconds: 3600}, &invitation)
		o.c.Enter(3)
		time.Sleep(10 * time.Minute)
		if o.members(0) != 4 || o.storedEventsOf("s") != 1 {
			t.Fatalf("%d members have %d events", o.members(0), o.storedEventsOf("s"))
		}
		o.expectFindings(3, "clock-lag")
		if gone, why := o.erased(0, put.Timestamp); gone || !strings.Contains(why, "dunlin clock confirm") {
			t.Errorf("an erasure does not name the lag: %s", why)
		}

		o.c.Stop(2)
		o.confirmClock(0)
		o.c.Start(2)
		time.Sleep(3 * time.Minute)
		o.expectFindings(2)
		if o.storedEventsOf("s") != 0 {
			t.Error("retention does not follow the confirmed time")
		}
	})
}

func TestAConfirmationOutlivesAPowerCut(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.switchOff(longOutage)
		o.startTogether()
		o.expectFindings(0, "clock-lag")
		o.confirmClock(0)
		o.c.each(func(i int) { o.c.Kill(i, true, 0) })
		o.startTogether()
		o.expectFindings(0)
	})
}

// TestANodeThatStartsAloneWithALeapIsHeld until an operator or a peer confirms its time. A restart does not.
func TestANodeThatStartsAloneWithALeapIsHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.logIn(0)
		o.switchOff(aYear)
		for range 2 {
			o.c.Start(0)
			time.Sleep(30 * time.Second)
			if op := o.tryPut(0, "one"); op.Result == OK || !strings.Contains(op.Detail, "dunlin clock confirm") {
				t.Errorf("%v: %s", op, op.Detail)
			}
			o.c.Stop(0)
		}
		o.c.Start(0)
		time.Sleep(30 * time.Second)
		o.confirmClock(0)
		if op := o.tryPut(0, "one"); op.Result != OK || time.Until(time.UnixMicro(op.Timestamp)) < aYear-time.Minute {
			t.Errorf("%v: %s", op, op.Detail)
		}
	})
}

// TestOneNodesConfirmationOverrulesNoMajority: it ends that node's hold, and deletes nothing.
func TestOneNodesConfirmationOverrulesNoMajority(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.retain(retention)
		o.must(Op{Kind: Append, Key: "s", Value: "kept", Level: "all", Stamped: true})
		o.switchOff(0)
		o.jump(0, aYear)
		o.c.Start(0)
		time.Sleep(30 * time.Second)
		o.confirmClock(0)
		go o.c.Start(1)
		o.c.Start(2)
		time.Sleep(7 * time.Minute)
		if op := o.tryPut(0, "all"); op.Result != OK || time.Until(time.UnixMicro(op.Timestamp)) > time.Minute || o.storedEventsOf("s") != 1 {
			t.Errorf("%d events are left, and %v: %s", o.storedEventsOf("s"), op, op.Detail)
		}
	})
}

// TestAnyDateBesideOneHealthyPeer: neither node stamps by the wrong date, whichever has started first.
func TestAnyDateBesideOneHealthyPeer(t *testing.T) {
	skipIfShort(t)
	for _, off := range []time.Duration{aYear, time.Hour, -time.Hour, -aYear} {
		for _, order := range [][]int{{0, 1}, {1, 0}} {
			synctest.Test(t, func(t *testing.T) {
				o := newOutage(t, 3, everyday)
				defer o.end()
				o.switchOff(0)
				o.jump(0, off)
				for _, i := range order {
					go o.c.Start(i)
					time.Sleep(15 * time.Second)
				}
				for i := range 2 {
					if op := o.tryPut(i, "quorum"); op.Result != OK || time.Until(time.UnixMicro(op.Timestamp)).Abs() > time.Minute {
						t.Errorf("%s off, in the order %v: %v: %s", off, order, op, op.Detail)
					}
				}
				o.jump(0, -off)
				o.c.Start(2)
				o.awaitAlive()
				o.lastWins()
			})
		}
	}
}

// TestHalfOfTheClocksStopNobody: two of four clocks step, and then drift either way.
func TestHalfOfTheClocksStopNobody(t *testing.T) {
	skipIfShort(t)
	for _, steps := range [][]time.Duration{{time.Minute}, {-time.Hour}, {3 * time.Second, 3 * time.Second}, {-3 * time.Second, -3 * time.Second}} {
		synctest.Test(t, func(t *testing.T) {
			o := newOutage(t, 4, everyday)
			defer o.end()
			for _, step := range steps {
				o.jump(2, step)
				o.jump(3, step)
				for second := range 10 {
					time.Sleep(time.Second)
					if op := o.tryPut(second%2, "quorum"); op.Result != OK {
						t.Errorf("after the steps %v: %v: %s", steps, op, op.Detail)
					}
				}
			}
			for _, step := range steps {
				o.jump(2, -step)
				o.jump(3, -step)
			}
			time.Sleep(10 * time.Second)
			o.lastWins()
		})
	}
}

// TestDelayIsNoSkew: round trips of seconds neither stop a node nor move its time.
func TestDelayIsNoSkew(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		for _, delay := range []time.Duration{time.Second, 7 * time.Second} {
			for _, peer := range []int{1, 2} {
				o.delay(peer, 0, delay, delay)
			}
			for range 90 {
				time.Sleep(time.Second)
				if o.metric(0, "dunlin_node_clock_skewed") != 0 || o.metric(0, "dunlin_node_clock_jump_seconds") != 0 {
					t.Fatalf("a delay of %s is taken for skew", delay)
				}
			}
		}
	})
}

// TestTTLsDuringALead: they end by the time, unless a hint may be the only copy. Such a row must not
// expire before its accept time, which is all that holds tombstone GC back for it.
func TestTTLsDuringALead(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.leadBy(time.Hour)
		for key, level := range map[string]string{"replicated": "quorum", "hinted": "any"} {
			o.must(Op{Kind: Put, Key: key, Value: "v", TTL: time.Minute, Level: level, Stamped: true})
		}
		time.Sleep(2 * time.Minute)
		for key, want := range map[string]bool{"replicated": false, "hinted": true} {
			if got := o.must(Op{Kind: Get, Key: key, Level: "all"}); got.Present != want {
				t.Errorf("%v, present: %v", got, got.Present)
			}
		}
	})
}

// leadBy leaves the timestamps with a lead.
func (o *outage) leadBy(lead time.Duration) {
	for _, step := range []time.Duration{lead, -lead} {
		o.jumpAll(step)
		time.Sleep(10 * time.Second)
	}
}

// TestALeadOutlastsFaults: a node that is alone goes on, and the others join it again.
func TestALeadOutlastsFaults(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.leadBy(time.Hour)
		o.c.Stop(1)
		o.c.Kill(2, true, 0)
		time.Sleep(3 * time.Minute)
		if op := o.tryPut(0, "one"); op.Result != OK {
			t.Errorf("%v: %s", op, op.Detail)
		}
		o.begin()
		o.awaitAlive()
		o.lastWins()
	})
}

// TestALeadEnds, although the clocks differ a little and the nodes are busy.
func TestALeadEnds(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.jump(0, time.Second)
		o.leadBy(20 * time.Second)
		for range 500 {
			o.tryPut(0, "all")
			time.Sleep(500 * time.Millisecond)
		}
		fastest := max(o.c.machines[0].clock.Now().UnixMicro(), o.c.machines[1].clock.Now().UnixMicro(), o.c.machines[2].clock.Now().UnixMicro())
		if op := o.tryPut(1, "all"); op.Result != OK || op.Timestamp > fastest+1e5 {
			t.Errorf("%v is stamped after the fastest clock, %d: %s", op, fastest, op.Detail)
		}
	})
}
