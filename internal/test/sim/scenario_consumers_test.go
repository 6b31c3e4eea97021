package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	dunlin "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
)

// consumers are a tail and a group with default settings, which use one node.
type consumers struct {
	*outage
	library *dunlin.Client
	after   string // the tail's cursor
	stop    func()

	mu  sync.Mutex
	got map[string][2]int // by an event's data: how often the tail and the group have got it
}

// eventSet is how many events append writes.
const eventSet = 20

func (o *outage) newConsumers(machine int) *consumers {
	o.t.Helper()
	library, err := dunlin.New(dunlin.Config{
		Nodes: []string{o.c.Address(machine).String()}, Timeout: 10 * time.Second, Rand: rand.New(rand.NewPCG(1, 2)), Now: time.Now,
		HTTP: &http.Client{Transport: newClient(o.c.client(10), nil).http.Transport},
	})
	if err == nil {
		_, _, err = library.CreateGroup(o.t.Context(), "g", dunlin.GroupConfig{Prefix: "orders", From: "start", Parts: 2})
	}
	if err != nil {
		o.t.Fatal(err)
	}
	return &consumers{outage: o, library: library, after: "start", stop: func() {}, got: map[string][2]int{}}
}

// start runs the consumers until stop, from where they have stopped before.
func (c *consumers) start() {
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	c.stop = func() { cancel(); running.Wait() }
	running.Go(func() {
		for x, err := range c.library.Tail(ctx, dunlin.TailOptions{Prefix: "orders", After: c.after}) {
			switch {
			case ctx.Err() != nil:
				return
			case err != nil:
				c.t.Errorf("tail: %v", err)
				return
			case x.Mark != nil:
				c.after = x.Mark.After
			default:
				c.count(0, x.Event)
			}
		}
	})
	running.Go(func() {
		err := c.library.Consume(ctx, "g", dunlin.ConsumeOptions{Worker: "w"}, func(_ context.Context, b dunlin.Batch) error {
			c.count(1, b.Events...)
			return nil
		})
		if ctx.Err() == nil {
			c.t.Errorf("worker: %v", err)
		}
	})
}

func (c *consumers) close() {
	c.stop()
	c.library.Close()
	c.end()
}

func (c *consumers) count(consumer int, events ...dunlin.Event) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range events {
		name := strings.Trim(string(e.Data), `"`)
		got := c.got[name]
		got[consumer]++
		c.got[name] = got
	}
}

// append writes a set of events through a node.
func (c *consumers) append(name, level string, machine int) {
	c.t.Helper()
	for i := range eventSet {
		c.must(Op{Kind: Append, Key: fmt.Sprint("orders", i%7), Value: fmt.Sprint(name, " ", i), Level: level, Node: machine, Stamped: true})
	}
}

// have checks how often both consumers have got each event of a set.
func (c *consumers) have(name string, least, most int) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range eventSet {
		got := c.got[fmt.Sprint(name, " ", i)]
		if min(got[0], got[1]) < least || max(got[0], got[1]) > most {
			c.t.Fatalf("the tail and the group have got event %d of %q %v times, want %d to %d", i, name, got, least, most)
		}
	}
}

// Events are acknowledged by one replica, which then loses its power. The consumers pass them.
func TestConsumersGetWritesAtOne(t *testing.T) {
	skipIfShort(t)
	for name, m := range map[string]mechanisms{"hints": {hints: true}, "anti-entropy": {antiEntropy: true}, "read repair": {readRepair: true}} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				c := newOutage(t, 3, m).newConsumers(1)
				defer c.close()
				time.Sleep(10 * time.Second)
				mend := c.sever(0, 1, 2)
				time.Sleep(10 * time.Second)
				c.append("alone", "one", 0)
				time.Sleep(5 * time.Second)
				c.c.Kill(0, true, 0)
				mend()
				c.start()
				c.append("first", "quorum", 1)
				time.Sleep(20 * time.Second)
				c.have("first", 1, 1)
				c.have("alone", 0, 0)

				c.c.Start(0)
				time.Sleep(20 * time.Second)
				c.awaitAlive()
				for i := 0; m.readRepair && i < 7; i++ {
					c.must(Op{Kind: List, Key: fmt.Sprint("orders", i), Level: "all"})
				}
				time.Sleep(2 * time.Minute)
				c.have("alone", 1, 2)
				c.have("first", 1, 1)
			})
		})
	}
}

// A replica gets late events, and loses its power before it can write them again.
func TestLateEventsOutliveACrash(t *testing.T) {
	skipIfShort(t)
	inBubble(t, func(t *testing.T) {
		c := newOutage(t, 3, mechanisms{readRepair: true}).newConsumers(1)
		defer c.close()
		c.start()
		mend := c.sever(0, 1, 2)
		time.Sleep(10 * time.Second)
		c.append("alone", "one", 0)
		time.Sleep(10 * time.Second)
		c.stop()
		mend()
		c.awaitAlive()
		for i := range 7 {
			c.must(Op{Kind: List, Key: fmt.Sprint("orders", i), Level: "all"})
		}
		c.c.each(func(i int) { c.c.Kill(i, true, 0) })
		c.have("alone", 0, 0)
		c.begin()
		c.start()
		time.Sleep(2 * time.Minute)
		c.have("alone", 1, 2)
	})
}

// Neither a healthy cluster at one, nor a replica that was down, repeats events. A second tail reads the
// outage from that replica before it is repaired, so that the other replicas must speak for the events.
func TestConsumersGetNoNeedlessRepeats(t *testing.T) {
	skipIfShort(t)
	inBubble(t, func(t *testing.T) {
		c := newOutage(t, 3, mechanisms{readRepair: true}).newConsumers(0)
		defer c.close()
		c.start()
		time.Sleep(10 * time.Second)
		c.append("healthy", "one", 0)
		time.Sleep(10 * time.Second)
		c.c.Kill(2, true, 0)
		time.Sleep(10 * time.Second)
		c.append("missed", "quorum", 0)
		c.c.Start(2)
		time.Sleep(20 * time.Second)
		c.awaitAlive()
		for x, err := range c.library.Tail(t.Context(), dunlin.TailOptions{After: "start", Level: "all"}) {
			if err != nil {
				t.Fatal(err)
			}
			if x.Mark != nil {
				break
			}
		}
		time.Sleep(2 * time.Minute)
		if c.lacks(2, "orders0") {
			t.Error("the replica was not repaired")
		}
		c.have("healthy", 1, 1)
		c.have("missed", 1, 1)
	})
}

// The other datacenter has a majority of the replicas, so a tail at quorum would pass the events.
func TestConsumersGetTheOtherDatacenter(t *testing.T) {
	skipIfShort(t)
	inBubble(t, func(t *testing.T) {
		o := newOutageOf(t, 3, everyday)
		o.c.separate(nil)
		o.begin()
		o.clean()
		factors := map[string]int{"datacenter1": 2, "datacenter2": 1}
		if err := o.command(func(ctx context.Context) error { return replicate(ctx, o.node(0), factors) }); err != nil {
			t.Fatal(err)
		}
		o.clean()
		c := o.newConsumers(0)
		defer c.close()
		c.start()
		time.Sleep(10 * time.Second)
		mend := c.sever(1, 0, 2)
		time.Sleep(10 * time.Second)
		c.append("there", "local_quorum", 1)
		c.append("here", "local_quorum", 0)
		time.Sleep(20 * time.Second)
		c.have("here", 0, 0) // they wait
		mend()
		time.Sleep(2 * time.Minute)
		c.have("there", 1, 3)
		c.have("here", 1, 1)
	})
}

// The consumers have read some events and not others when the table is truncated. They go on in the
// empty table, and then the events come back.
func TestConsumersGetEventsThatReturn(t *testing.T) {
	skipIfShort(t)
	for _, way := range []string{"undrop", "undrop while they are stopped", "merge", "restore"} {
		t.Run(way, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				s := newCQLStory(t, 3, 3, everyday)
				c := s.newConsumers(1)
				defer c.close()
				c.start()
				c.append("read", "quorum", 0)
				time.Sleep(30 * time.Second)
				c.stop()
				c.append("unread", "quorum", 0)
				bringBack := s.prepareReturn(way)
				s.truncate("dunlin", "events")
				c.start()
				time.Sleep(30 * time.Second)
				c.have("unread", 0, 0)
				if way == "undrop while they are stopped" {
					c.stop()
					bringBack()
					c.start()
				} else {
					bringBack()
				}
				time.Sleep(time.Minute)
				c.have("unread", 1, 1)
				if way == "restore" { // it may revive deleted events, so the consumers begin again
					c.have("read", 2, 2)
				} else {
					c.have("read", 1, 1)
				}
			})
		})
	}
}

// prepareReturn returns what brings the present events back after a TRUNCATE.
func (s *cqlStory) prepareReturn(way string) (bringBack func()) {
	switch way {
	case "merge":
		s.collect(0, 1, 2) // merged events above the GC horizon count as late, and come again in any case
		return func() { s.merge("dunlin.events", 0) }
	case "restore":
		return s.backUpEvents()
	}
	return func() { s.undrop(0, "dunlin.events", dunlin.UndropOptions{}) }
}

// backUpEvents returns what restores them.
func (s *cqlStory) backUpEvents() (restore func()) {
	operator := newAdministrator(s.t, s.c)
	b := &backups{t: s.t, source: operator, admin: operator, target: s.outage, repo: backup.Open(objstore.Dir(s.t.TempDir()))}
	b.opts.Tables = []string{"dunlin.events"}
	created, err := b.create(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	return func() {
		if err := b.restore(created.Manifest); err != nil {
			s.t.Fatal(err)
		}
	}
}

// Streams are deleted before the consumers have read them, and a restore brings them back. It replaces
// another table than the backup's.
func TestConsumersGetRestoredStreams(t *testing.T) {
	skipIfShort(t)
	inBubble(t, func(t *testing.T) {
		s := newCQLStory(t, 3, 3, everyday)
		c := s.newConsumers(1)
		defer c.close()
		c.append("deleted", "quorum", 0)
		restore := s.backUpEvents()
		for i := range 7 {
			s.run("DELETE FROM dunlin.events WHERE stream = 'orders%d'", i)
		}
		c.start()
		time.Sleep(30 * time.Second)
		c.have("deleted", 0, 0)
		s.truncate("dunlin", "events")
		time.Sleep(30 * time.Second)
		restore()
		time.Sleep(time.Minute)
		c.have("deleted", 1, 1)
	})
}

// One replica has acknowledged events, which the consumers pass. A node joins while they are repaired.
func TestConsumersGetLateEventsAcrossAJoin(t *testing.T) {
	skipIfShort(t)
	inBubble(t, func(t *testing.T) {
		o := newOutageOf(t, 4, mechanisms{antiEntropy: true})
		o.c.Absent(3)
		o.begin()
		o.clean()
		c := o.newConsumers(1)
		defer c.close()
		c.start()
		mend := c.sever(0, 1, 2)
		time.Sleep(10 * time.Second)
		c.append("alone", "one", 0)
		time.Sleep(10 * time.Second)
		c.have("alone", 0, 0)
		mend()
		c.c.Enter(3)
		time.Sleep(time.Minute)
		c.clean()
		time.Sleep(time.Minute)
		c.have("alone", 1, 3)
	})
}
