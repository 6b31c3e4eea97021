package sim

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	api "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// withSizes runs a story on a single node, and on a cluster. Each has a value that lives for a month.
func withSizes(t *testing.T, change func(*node.Config), story func(o *outage)) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := newOutage(t, nodes, everyday.with(func(c *node.Config) {
					c.ReplicationFactor = nodes
					if change != nil {
						change(c)
					}
				}))
				defer o.end()
				o.logIn(0)
				o.must(Op{Kind: Put, Key: "lasting", Value: "v", TTL: retention, Level: "all", Stamped: true})
				story(o)
			})
		})
	}
}

// startTogether starts all nodes, and does not wait for them to be ready.
func (o *outage) startTogether() {
	for i := range o.c.machines {
		go o.c.Start(i)
	}
	time.Sleep(15 * time.Second)
}

// expectHold wants every node to refuse writes with both dates, and to serve reads by the earlier date.
func (o *outage) expectHold(lastKnown time.Time) {
	o.t.Helper()
	for i := range o.c.machines {
		shown := o.c.machines[0].clock.Now().UTC()
		op := o.tryPut(i, "one")
		for _, words := range []string{shown.Format(time.DateOnly), lastKnown.UTC().Format(time.DateOnly), "Check the clocks first", "dunlin clock confirm"} {
			if op.Result == OK || !strings.Contains(op.Detail, words) {
				o.t.Errorf("%v does not say %q: %s", op, words, op.Detail)
			}
		}
		if !o.must(Op{Kind: Get, Node: i, Key: "lasting", Level: "all"}).Present {
			o.t.Errorf("node %d has let a value expire", i)
		}
	}
}

// expectWrites wants every node to stamp by its machine's clock.
func (o *outage) expectWrites() {
	o.t.Helper()
	for i, m := range o.c.machines {
		op := o.tryPut(i, "all")
		if off := time.UnixMicro(op.Timestamp).Sub(m.clock.Now()); op.Result != OK || off.Abs() > 5*time.Second {
			o.t.Errorf("%v is stamped %s off: %s", op, off, op.Detail)
		}
	}
}

// storedTimes describes what each node has found at its start or raised since: the ceiling, the fence and the catalog.
func (o *outage) storedTimes() (all []string) {
	for i := range o.c.machines {
		n := o.node(i)
		all = append(all, fmt.Sprint(n.Catalog().Hello().Ceiling, n.Replica().Fence.At(), n.View().Version))
	}
	return all
}

// TestStartsInAWrongYearDoNoHarm, however many they are, and however long they last.
func TestStartsInAWrongYearDoNoHarm(t *testing.T) {
	withSizes(t, nil, func(o *outage) {
		o.retain(retention)
		o.switchOff(aYear)
		o.startTogether()
		before := fmt.Sprint(o.storedTimes())
		for _, stay := range []time.Duration{7 * time.Minute, 0, 0} {
			time.Sleep(stay)
			o.expectHold(time.Now())
			err := o.call(0, http.MethodPut, "/v1/tables/dunlin.events", api.TableSettings{Retention: "60d"}, nil)
			if !strings.Contains(fmt.Sprint(err), "dunlin clock confirm") {
				o.t.Errorf("a change of the catalog: %v", err)
			}
			o.switchOff(0)
			o.startTogether()
		}
		if after := fmt.Sprint(o.storedTimes()); after != before {
			o.t.Errorf("the stored times were %s, and are %s", before, after)
		}
		o.expectFindings(0, "clock-leap")

		o.switchOff(-aYear)
		o.startTogether()
		o.expectWrites()
		if lag := o.metric(0, "dunlin_node_clock_lag_seconds"); lag > 60 {
			o.t.Errorf("deletion lags by %v s", lag)
		}
	})
}

func TestACorrectionEndsTheHoldOfRunningNodes(t *testing.T) {
	withSizes(t, nil, func(o *outage) {
		o.switchOff(aYear)
		o.startTogether()
		o.expectHold(time.Now())
		o.jumpAll(-aYear)
		time.Sleep(3 * time.Second)
		o.expectWrites()
		time.Sleep(time.Minute)
		o.expectFindings(0)
	})
}

// TestALongHoldIsNoOutage: the nodes have run in the wrong year for three weeks, and start with corrected clocks.
func TestALongHoldIsNoOutage(t *testing.T) {
	const stay = 21 * hlc.Day
	withSizes(t, nil, func(o *outage) {
		o.switchOff(aYear)
		o.startTogether()
		for _, m := range o.c.machines {
			m.clock.Slew(-stay) // which adds to the uptime
		}
		time.Sleep(15 * time.Second)
		o.switchOff(stay - aYear)
		o.startTogether()
		o.expectWrites()
	})
}

// TestAConfirmationEndsTheHold after a true outage, and a power cut does not bring the hold back.
func TestAConfirmationEndsTheHold(t *testing.T) {
	withSizes(t, nil, func(o *outage) {
		o.switchOff(14*hlc.Day + time.Hour)
		o.startTogether()
		o.expectHold(time.Now())
		o.confirmClock(0)
		o.c.each(func(i int) { o.c.Kill(i, true, 0) })
		o.startTogether()
		o.expectWrites()

		o.switchOff(aYear)
		o.startTogether()
		o.confirmClock(0)
		o.expectWrites()
		time.Sleep(time.Minute)
		o.expectFindings(0)
	})
}

func TestTwoWeeksNeedNoCommand(t *testing.T) {
	withSizes(t, nil, func(o *outage) {
		o.switchOff(14*hlc.Day - time.Hour)
		o.startTogether()
		o.expectWrites()
	})
}

func TestATrustedClockIsNeverHeld(t *testing.T) {
	withSizes(t, func(c *node.Config) { c.Clock.Trust = true }, func(o *outage) {
		o.switchOff(aYear)
		o.startTogether()
		o.expectWrites()
	})
}

// TestMostClocksInAWrongYearHoldAllNodes: the last clock may be the wrong one, so its node refuses writes too.
func TestMostClocksInAWrongYearHoldAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.must(Op{Kind: Put, Key: "lasting", Value: "v", TTL: retention, Level: "all", Stamped: true})
		o.switchOff(0)
		o.jump(0, aYear)
		o.jump(1, aYear)
		for _, i := range []int{2, 1, 0} {
			go o.c.Start(i)
			time.Sleep(15 * time.Second)
		}
		o.expectHold(time.Now())
		o.jump(0, -aYear)
		o.jump(1, -aYear)
		time.Sleep(3 * time.Second)
		o.expectWrites()
	})
}

func TestACorrectionEndsTheHoldOfANodeThatIsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.switchOff(aYear)
		o.c.Start(0)
		time.Sleep(30 * time.Second)
		if op := o.tryPut(0, "one"); op.Result == OK {
			t.Fatal("the node is not held")
		}
		o.jump(0, -aYear)
		time.Sleep(3 * time.Second)
		if op := o.tryPut(0, "one"); op.Result != OK || time.Until(time.UnixMicro(op.Timestamp)).Abs() > time.Minute {
			t.Errorf("%v: %s", op, op.Detail)
		}
	})
}
