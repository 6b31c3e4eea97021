package sim

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/node"
)

const (
	wrongBy   = 100 * 24 * time.Hour
	retention = 30 * 24 * time.Hour
)

// retain sets the retention of events.
func (o *outage) retain(d time.Duration) {
	o.t.Helper()
	o.setRetention("dunlin.events", units.FormatDuration(d))
}

// wrongClock is a story of one node whose clock is 100 days ahead.
type wrongClock struct {
	nodes int
	story func(o *outage)
}

// wrongClocks are the ways in which one wrong clock was seen to reach for data.
var wrongClocks = map[string]wrongClock{
	"one of three is down, another one starts with it": {3, func(o *outage) {
		o.c.Stop(2)
		o.c.Stop(1)
		o.jump(1, wrongBy)
		o.c.Start(1)
		time.Sleep(10 * time.Minute)
		o.jump(1, -wrongBy)
		o.c.Start(2)
	}},
	"power cut, it is the first to start":          {3, func(o *outage) { o.powerCut(1, 1, 0, 2) }},
	"power cut, it is the second to start":         {3, func(o *outage) { o.powerCut(1, 0, 1, 2) }},
	"power cut of five, it is the second to start": {5, func(o *outage) { o.powerCut(1, 0, 1, 2, 3, 4) }},
	"a node alone, set while it runs": {1, func(o *outage) {
		o.jump(0, wrongBy)
		time.Sleep(10 * time.Minute)
		o.jump(0, -wrongBy)
	}},
	"a node alone, set while it is down": {1, func(o *outage) {
		o.c.Stop(0)
		o.jump(0, wrongBy)
		o.c.Start(0)
		time.Sleep(10 * time.Minute)
		o.c.Stop(0)
		o.jump(0, -wrongBy)
		o.c.Start(0)
	}},
}

func (o *outage) jump(machine int, by time.Duration) { o.c.machines[machine].clock.Jump(by) }

// powerCut takes all nodes down; they start 3 s apart, one with a clock that is wrong for
// ten minutes.
func (o *outage) powerCut(wrong int, order ...int) {
	o.c.each(func(i int) { o.c.Kill(i, true, 0) })
	o.jump(wrong, wrongBy)
	for _, i := range order {
		go o.c.Start(i)
		time.Sleep(3 * time.Second)
	}
	time.Sleep(10 * time.Minute)
	o.jump(wrong, -wrongBy)
}

// TestOneWrongClockRetiresNothing: events that a retention keeps are there after any of
// the stories, and new ones are taken.
func TestOneWrongClockRetiresNothing(t *testing.T) {
	skipIfShort(t)
	for name, s := range wrongClocks {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := newOutage(t, s.nodes, everyday.with(func(c *node.Config) { c.ReplicationFactor = min(3, s.nodes) }))
				defer o.end()
				o.retain(retention)
				o.write()
				time.Sleep(10 * time.Minute)
				before := o.node(0).View().TableNamed("dunlin", "events").Floor
				if before == 0 && s.nodes > 1 {
					t.Error("the retention has no effect")
				}
				s.story(o)
				time.Sleep(10 * time.Minute)
				o.client.session = 0
				if floor := o.node(0).View().TableNamed("dunlin", "events").Floor; floor > before+1 {
					t.Errorf("%d windows were retired", floor-before)
				}
				op := Op{Kind: List, Key: streamName(0, 0), Level: "quorum"}
				if o.client.read(t.Context(), &op); op.Result != OK || len(op.Values) != 1 {
					t.Errorf("%d events are left of 1 %s", len(op.Values), op.Detail)
				}
				o.client.session = 0
				o.must(Op{Kind: Append, Key: streamName(0, 0), Value: "later", Level: "quorum", Stamped: true})
			})
		})
	}
}

// TestOneWrongClockExpiresNothing: values that live for 30 days are there after any of the
// stories, through every node and at every level.
func TestOneWrongClockExpiresNothing(t *testing.T) {
	skipIfShort(t)
	for name, s := range wrongClocks {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := newOutage(t, s.nodes, everyday.with(func(c *node.Config) { c.ReplicationFactor = min(3, s.nodes) }))
				defer o.end()
				const keys = 20
				for i := range keys {
					o.must(Op{Kind: Put, Key: fmt.Sprint("t", i), Value: fmt.Sprint("a live value ", i), TTL: retention, Level: "all", Stamped: true})
				}
				s.story(o)
				time.Sleep(10 * time.Minute)
				for through := range s.nodes {
					for _, level := range []string{"one", "quorum", "all"} {
						for i := range keys {
							o.client.session = 0
							op := Op{Kind: Get, Node: through, Key: fmt.Sprint("t", i), Level: level}
							if o.client.read(t.Context(), &op); op.Result != OK || op.Value != fmt.Sprint("a live value ", i) {
								t.Fatalf("%v, present %v %s", op, op.Present, op.Detail)
							}
						}
					}
				}
			})
		})
	}
}

// TestWritesAfterAWrongClock: a node has started with a clock that was 20 minutes ahead, and
// it is right again. Whoever writes later wins, through whichever node.
func TestWritesAfterAWrongClock(t *testing.T) {
	skipIfShort(t)
	for name, start := range map[string]func(o *outage){
		"it has started alone": func(o *outage) {
			o.c.each(func(i int) { o.c.Kill(i, true, 0) })
			o.jump(1, 20*time.Minute)
			for _, i := range []int{1, 0, 2} {
				go o.c.Start(i)
				time.Sleep(15 * time.Second)
			}
		},
		"the others were there": func(o *outage) {
			o.c.Kill(1, true, 0)
			o.jump(1, 20*time.Minute)
			o.c.Start(1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := newOutage(t, 3, everyday)
				defer o.end()
				start(o)
				time.Sleep(3 * time.Minute)
				o.jump(1, -20*time.Minute)
				time.Sleep(time.Minute)
				o.c.Stop(1)
				o.c.Start(1)
				time.Sleep(time.Minute)
				o.lastWins()
			})
		})
	}
}

// TestOneSlowClockMisleadsNobody: after a power cut one clock is 100 days behind, and the
// others start long enough after it, or before, to hear of no other time at first. Once all
// are there, values live as long as they should, whichever node takes and shows them.
func TestOneSlowClockMisleadsNobody(t *testing.T) {
	skipIfShort(t)
	for _, nodes := range []int{3, 5} {
		for _, gap := range []time.Duration{2 * time.Second, 15 * time.Second} {
			for _, first := range []int{0, 1} {
				t.Run(fmt.Sprintf("%d nodes %s apart, it is number %d to start", nodes, gap, first), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { slowClock(t, nodes, gap, first) })
				})
			}
		}
	}
}

func slowClock(t *testing.T, nodes int, gap time.Duration, first int) {
	o := newOutage(t, nodes, everyday)
	defer o.end()
	o.c.each(func(i int) { o.c.Kill(i, true, 0) })
	o.jump(first, -wrongBy)
	for i := range nodes {
		go o.c.Start(i)
		time.Sleep(gap)
	}
	time.Sleep(30 * time.Second)
	right := func(i int) bool { return i != first }
	key := func(i int) string { return fmt.Sprint("t", i) }
	for i := range nodes {
		if right(i) {
			o.must(Op{Kind: Put, Node: i, Key: key(i), Value: "v", TTL: 10 * time.Minute, Level: "quorum", Stamped: true})
		}
	}
	for _, want := range []bool{true, false} {
		time.Sleep(8 * time.Minute)
		for i := range nodes {
			for through := range nodes {
				if right(i) && right(through) && o.must(Op{Kind: Get, Node: through, Key: key(i), Level: "quorum"}).Present != want {
					t.Errorf("a value taken by node %d, shown by node %d: present %v, want %v", i, through, !want, want)
				}
			}
		}
	}
}

// TestAClockThatWasAheadStartsFirst: a node has served alone by a clock that was 20 minutes
// ahead. That is right again when all power is cut; but the next one to start has a wrong
// clock too, so that nobody has a majority at first. No write is stamped far ahead.
func TestAClockThatWasAheadStartsFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.c.each(func(i int) { o.c.Kill(i, true, 0) })
		o.jump(1, 20*time.Minute)
		o.c.Start(1)
		time.Sleep(time.Minute)
		o.c.Kill(1, true, 0)
		o.jump(1, -20*time.Minute)
		o.jump(2, -wrongBy)
		taken := 0
		for second := range 60 {
			if at := second / 4; second%4 == 0 && at < 3 {
				go o.c.Start([]int{1, 2, 0}[at])
			}
			time.Sleep(time.Second)
			o.client.forget()
			op := Op{Kind: Put, Node: 1, Key: "k", Value: "v", Level: "one", Stamped: true}
			if o.client.write(t.Context(), &op); op.Result != OK {
				continue
			}
			taken++
			if ahead := time.Until(time.UnixMicro(op.Timestamp)); ahead > time.Minute {
				t.Fatalf("after %d s a write is stamped %s ahead", second, ahead)
			}
		}
		if taken == 0 {
			t.Error("no write was taken")
		}
	})
}

// lastWins writes through one node and then through another, each node in turn.
func (o *outage) lastWins() {
	o.t.Helper()
	for through := range 3 {
		last := fmt.Sprint("last, after node ", through)
		for at, value := range []string{"first", last} {
			o.client.session = 0
			o.must(Op{Kind: Put, Node: (through + at) % 3, Key: "k", Value: value, Level: "all", Stamped: true})
			time.Sleep(time.Second)
		}
		if got := o.must(Op{Kind: Get, Key: "k", Level: "all"}); got.Value != last {
			o.t.Errorf("%v after %q", got, last)
		}
	}
}

// TestTheWholeClusterSleeps: all nodes run on one machine, which is suspended for a
// night. From the first write on, their time is that of the machine: nobody else is there
// who could confirm it.
func TestTheWholeClusterSleeps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		for night := range 2 {
			o.must(Op{Kind: Put, Key: "k", Value: fmt.Sprint("evening ", night), Level: "quorum", Stamped: true})
			for _, m := range o.c.machines {
				m.clock.Sleep(8 * time.Hour)
			}
			for i := range 3 {
				op := o.must(Op{Kind: Put, Node: i, Key: "k", Value: fmt.Sprint("morning ", night, i), Level: "quorum", Stamped: true})
				if off := o.c.machines[i].clock.Now().Sub(time.UnixMicro(op.Timestamp)); off.Abs() > time.Minute {
					t.Errorf("morning %d: node %d stamps %s behind its machine's clock", night, i, off)
				}
			}
			time.Sleep(time.Minute)
		}
	})
}

// TestRetentionAlone: on a node that has nobody to ask a retention takes effect a day after
// its first start.
func TestRetentionAlone(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 1, everyday.with(func(c *node.Config) { c.ReplicationFactor = 1 }))
		defer o.end()
		o.must(Op{Kind: Append, Key: "s", Value: "old", Time: 2 * retention, Level: "all", Stamped: true})
		o.retain(retention)
		events := func() int { return len(o.must(Op{Kind: List, Key: "s", Level: "all"}).Values) }
		floor := func() uint32 { return o.node(0).View().TableNamed("dunlin", "events").Floor }
		if time.Sleep(23 * time.Hour); floor() != 0 || events() != 1 {
			t.Error("windows were retired on the first day")
		}
		if time.Sleep(2 * time.Hour); floor() == 0 || events() != 0 {
			t.Error("the retention has no effect")
		}
	})
}
