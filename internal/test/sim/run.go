package sim

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/internal/test/sim/network"
)

// Options are what a run is made of.
type Options struct {
	Seed    uint64
	Nodes   int
	Clients int
	Length  time.Duration // of the fault phase
	Think   time.Duration // mean pause of a client between operations
	MaxSkew time.Duration
	Launch  Launch
	Log     io.Writer // the nodes' logs; nil discards them
	Plan    []Fault   // nil draws one from the seed
	// Prepare, if set, is called when every node serves, before the faults.
	Prepare func(*Cluster)
	// Spare are machines beyond Nodes that have no node at first. With some, an operator
	// changes the layout all the time; with Losses, machines burn as well, and clients
	// write at levels that survive that.
	Spare  int
	Losses bool
	// Recover has a majority of the machines burn in the end, and an operator go on
	// with the others.
	Recover bool
	Kinds   []Kind // of faults that may come; nil: Everyday
	// Apart has every second machine, and client, in another datacenter. The operator gives
	// keyspaces replicas there, and takes them away again.
	Apart bool
	// Beat, if set, is the virtual time so far, for a watchdog outside the bubble.
	Beat *atomic.Int64

	// contention multiplies the rate of conditional writes in runs that have them; 0 is 1.
	contention int
	// beside, if set, runs while the faults do, until ctx ends.
	beside func(ctx context.Context, w *workload)
	// finally, if set, is called after the final reads.
	finally func(w *workload)
}

func (o Options) plan() PlanOptions {
	return PlanOptions{Nodes: o.Nodes + o.Spare, Length: o.Length, MaxSkew: o.MaxSkew, Kinds: o.Kinds}
}

func (o Options) startBeside(ctx context.Context, w *workload) (wait func()) {
	var running sync.WaitGroup
	if o.beside != nil {
		running.Go(func() { o.beside(ctx, w) })
	}
	return running.Wait
}

func (o Options) runFinally(w *workload) {
	if o.finally != nil {
		o.finally(w)
	}
}

// DefaultOptions are five nodes, four clients, and one virtual hour.
func DefaultOptions(seed uint64, launch Launch) Options {
	return Options{
		Seed: seed, Nodes: 5, Clients: 4, Length: time.Hour, Think: 1600 * time.Millisecond,
		MaxSkew: 5 * time.Second, Launch: launch,
	}
}

// Report is what came of a run.
type Report struct {
	Plan       []Fault
	Ops        [6][3]int // by OpKind and Result
	Batches    [3]int    // by Result
	Increments [3]int    // by Result
	Boots      int
	Fatals     int
	Lossy      int           // crashes that lost something that was written to a log
	Rotten     int           // times that blocks of a node's tables were damaged
	Taken      int           // rows of late repairs that replicas took
	Fenced     int           // rows that came later than a fence
	BlockRows  int           // that replicas stored without decoding them
	Remade     int           // changes of tables that were made, altered and dropped
	Commands   []string      // what the operator did
	Changes    int           // of the layout, that were seen on their way
	Burnt      int           // machines
	Recovered  int           // machines that burnt before the cluster was recovered
	Equal      time.Duration // from the last crash until all replicas held the same
	Marks      int           // that a follower of all streams was told
	Network    network.Stats
	Judgments  Judgments
	Problems   []string    // the cluster did not do its part
	Violations []Violation // a promise was broken
}

// Failed reports whether anything is wrong.
func (r Report) Failed() bool { return len(r.Problems) > 0 || len(r.Violations) > 0 }

// Acknowledged counts the acknowledged writes.
func (r Report) Acknowledged() int {
	return r.Ops[Put][OK] + r.Ops[Delete][OK] + r.Ops[Append][OK] + r.Ops[Clear][OK]
}

// String sums the run up in a few lines.
func (r Report) String() string {
	s := fmt.Sprintf("%d faults, %d boots, %d crashes lost unsynced data, %d fatal disk errors, equal after %s; %d dials, %d resets, %d datagrams (%d lost, %d doubled), %d KiB of streams\n",
		len(r.Plan), r.Boots, r.Lossy, r.Fatals, r.Equal, r.Network.Dials, r.Network.Resets, r.Network.Datagrams, r.Network.Lost, r.Network.Duplicate, r.Network.StreamBytes>>10)
	s += fmt.Sprintf("  %d times damaged blocks; %d rows of late repairs were taken, %d refused; %d changes of tables; %d marks; %d rows in blocks\n",
		r.Rotten, r.Taken, r.Fenced, r.Remade, r.Marks, r.BlockRows)
	for k, n := range r.Ops {
		s += fmt.Sprintf("  %-6s %6d ok %6d refused %6d unknown\n", OpKind(k), n[OK], n[Refused], n[Unknown])
	}
	s += fmt.Sprintf("  count  %6d ok %6d refused %6d unknown\n", r.Increments[OK], r.Increments[Refused], r.Increments[Unknown])
	return s + fmt.Sprintf("  batch  %6d ok %6d refused %6d unknown\n", r.Batches[OK], r.Batches[Refused], r.Batches[Unknown]) + r.Judgments.String()
}

// readyPatience is how long a whole cluster may take until every node serves.
const readyPatience = 2 * time.Minute

// equalPatience is how long replicas may take to become equal, after all faults.
const equalPatience = 10 * time.Minute

// settledPatience is how long a change that is on its way may take then.
const settledPatience = 15 * time.Minute

// followPatience is how long a follower may take to be told of all that was written.
const followPatience = 2 * time.Minute

// drainPatience is how long hints may take to be replayed then.
const drainPatience = 5 * time.Minute

// Run simulates a cluster's life and judges it. It must be called in a synctest
// bubble; it returns when everything that it started has ended.
func Run(o Options) Report {
	r := Report{Plan: o.Plan}
	if r.Plan == nil {
		r.Plan = Plan(o.Seed, o.plan())
	}
	c := NewCluster(o.Seed, o.Nodes+o.Spare, o.MaxSkew, o.Launch, o.Log)
	w := newWorkload(c, o.Seed, o.Think)
	rots := slices.ContainsFunc(r.Plan, func(f Fault) bool { return f.Kind == Rot })
	w.losses, w.apart = o.Losses || rots, o.Apart
	for i := range o.Spare {
		c.Absent(o.Nodes + i)
	}
	operator := &mover{c: c, rand: rand.New(rand.NewPCG(o.Seed, 0x0b5e55ed)), losses: o.Losses, apart: o.Apart}
	clients := c.newClients(&o, rots)
	own := clients[o.Clients]
	tail, batches, counters := newFollower(c, &o), newBatcher(c, &o, w.losses), newIncrementer(c, &o, w.losses)
	beating := c.heartbeat(o.Beat)

	c.each(c.Start)
	if c.awaitReady(own) {
		if o.Prepare != nil {
			o.Prepare(c)
		}
		w.retain = c.keepEvents(o.Length / 2)
		batches.prepare()
		counters.prepare()
		c.load(w, clients[:o.Clients], r.Plan, func(ctx context.Context) {
			defer tail.start(ctx)()
			defer batches.start(ctx)()
			defer counters.start(ctx)()
			defer o.startBeside(ctx, w)()
			if o.Spare > 0 {
				operator.run(ctx)
			}
		})
		c.heal()
		if c.awaitReady(own) {
			r.Equal = c.awaitWhole(&r, own)
			tail.finish(followPatience)
			if o.Recover {
				r.Recovered = c.loseMajority(own)
				c.awaitWhole(&r, own)
			}
			w.finish(context.Background(), o.Clients, own)
			batches.finish(&r, tail)
			counters.finish(&r)
			o.runFinally(w)
		}
	}
	for _, x := range clients {
		x.close()
	}
	batches.http.close()
	beating()
	c.Close()
	r.Network, r.Problems, r.Fatals, r.Marks = c.net.Stats(), c.Problems(), c.fatals, len(tail.marks)
	r.Commands, r.Changes, r.Burnt = operator.log, operator.seen.Changes(), operator.burnt
	for _, fault := range operator.seen.Faults() {
		r.Violations = append(r.Violations, Violation{LayoutsAgree, "layout", fault})
	}
	r.count(c)
	if n := c.counts[conflicts]; n > 0 {
		r.Violations = append(r.Violations, Violation{LayoutsAgree, "catalog", fmt.Sprint(n, " documents contradicted others")})
	}
	r.judge(w.history.Ops(), tail)
	return r
}

// judge counts and checks the operations of a run.
func (r *Report) judge(ops []Op, tail *follower) {
	for _, op := range ops {
		r.Ops[op.Kind][op.Result]++
	}
	r.Violations = append(r.Violations, r.Judgments.check(ops)...)
	r.Violations = append(r.Violations, tail.check(ops, &r.Judgments)...)
}

// count adds what has happened to a cluster that is closed.
func (r *Report) count(c *Cluster) {
	r.Taken, r.Fenced, r.Remade = int(c.late.Load()), int(c.counts[fenced]), int(c.remade.Load())
	r.BlockRows = int(c.counts[blockRows])
	for _, m := range c.machines {
		r.Boots += m.boots
		r.Lossy += m.disk.Lossy()
		r.Rotten += m.rotten
	}
}

// newClients makes those of a run. One more is the run's own.
func (c *Cluster) newClients(o *Options, bulky bool) []*client {
	clients := make([]*client, o.Clients+1)
	for i := range clients {
		clients[i] = newClient(c.client(i), c.addresses())
		clients[i].bulky = bulky
	}
	if o.Apart {
		c.separate(clients[:o.Clients])
	}
	return clients
}

// awaitWhole waits until no change is on its way, all replicas hold the same, no hints
// are left, and every stream is listed, and reports what does not come to that. It returns how long replicas took.
func (c *Cluster) awaitWhole(r *Report, x *client) time.Duration {
	if left := c.awaitSettled(settledPatience); left != "" {
		r.Violations = append(r.Violations, Violation{LayoutSettles, "layout", left})
	}
	took, differing := c.awaitEqual(equalPatience)
	if len(differing) > 0 {
		r.Violations = append(r.Violations, Violation{ReplicasEqual, fmt.Sprint(len(differing), " ranges"), differing[0]})
	}
	if left := c.awaitDrained(drainPatience); left != "" {
		r.Violations = append(r.Violations, Violation{HintsDrained, "hints", left})
	}
	if left := c.unlisted(x); left != "" && len(differing) == 0 {
		r.Violations = append(r.Violations, Violation{Listed, "streams", left})
	}
	return took
}

// keepEvents sets the retention of events: one of their windows leaves at a time since the
// run began.
func (c *Cluster) keepEvents(leaves time.Duration) time.Duration {
	retention := c.begin.Add(leaves).Sub(windowEnd(c.begin.Add(-2 * schema.EventsWindow))).Round(time.Second)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	n, ok := c.machines[0].boot.node.(*node.Node)
	if ok {
		if err := n.SetTable(ctx, "dunlin.events", schema.Settings{Retention: &retention}); err != nil {
			c.problem("set the retention: %v", err)
		}
	}
	return retention
}

// heartbeat writes virtual time to beat every second, until it is stopped.
func (c *Cluster) heartbeat(beat *atomic.Int64) (stop func()) {
	if beat == nil {
		return func() {}
	}
	done := make(chan struct{})
	var beating sync.WaitGroup
	beating.Go(func() {
		ticker := time.NewTicker(time.Second)
		defer ticker.Stop()
		for {
			select {
			case <-done:
				return
			case <-ticker.C:
				beat.Store(int64(c.Elapsed()))
			}
		}
	})
	return func() {
		close(done)
		beating.Wait()
	}
}

// load lets clients work while the faults happen.
func (c *Cluster) load(w *workload, clients []*client, plan []Fault, operate func(context.Context)) {
	ctx, cancel := context.WithCancel(context.Background())
	var working sync.WaitGroup
	for i, x := range clients {
		working.Go(func() { w.run(ctx, i, x) })
	}
	working.Go(func() { operate(ctx) })
	c.Drive(plan)
	time.Sleep(10 * time.Second)
	cancel()
	working.Wait()
}

// heal crashes every node once more, losing all that was not synced, and starts
// them again: nothing that was acknowledged may depend on memory. Whoever could not join
// so far tries again.
func (c *Cluster) heal() {
	c.each(func(i int) { c.Kill(i, false, 0) })
	time.Sleep(time.Second)
	for _, m := range c.machines {
		if m.dropped.Swap(false) {
			m.absent.Store(false)
		}
	}
	c.each(c.Start)
}

// isDown reports whether a machine has no node that runs: a supervisor starts it again.
func (c *Cluster) isDown(i int) bool {
	m := c.machines[i]
	m.turn <- struct{}{}
	defer func() { <-m.turn }()
	if m.boot == nil {
		return true
	}
	select {
	case <-m.boot.done:
		return true
	default:
		return false
	}
}

// isMember reports whether a machine's node is a member, or is down.
func (c *Cluster) isMember(i int) bool {
	m := c.machines[i]
	m.turn <- struct{}{}
	defer func() { <-m.turn }()
	if m.boot == nil {
		return true
	}
	h, ok := m.boot.node.(*node.Node)
	return !ok || h.View() != nil
}

// awaitReady waits until every node serves. Nodes that are no members yet join one after
// the other; those that end, because they were given up meanwhile, are started again.
func (c *Cluster) awaitReady(x *client) bool {
	began := time.Now()
	for i, m := range c.machines {
		patience := readyPatience
		if !c.isMember(i) {
			patience = settledPatience
		}
		for !m.absent.Load() {
			ok, why := x.ready(context.Background(), i)
			if ok {
				break
			}
			if time.Since(began) > patience {
				c.problem("node %d is not ready after %s: %s (refused last: %v)", i, patience, why, m.refusal.Load())
				return false
			}
			time.Sleep(100 * time.Millisecond)
			if m.dropped.Load() || c.isDown(i) {
				time.Sleep(5 * time.Second)
				c.Enter(i)
			}
		}
	}
	if !c.founded.Load() {
		for c.gathers() && time.Since(began) < settledPatience {
			time.Sleep(10 * time.Millisecond)
		}
	}
	c.founded.Store(true)
	return true
}

// gathers reports whether nodes that were started to found the cluster are still joining it.
func (c *Cluster) gathers() bool {
	started := len(c.present())
	return slices.ContainsFunc(c.holders(), func(h *node.Node) bool {
		return h.View().Ring.Change() != nil || h.View().Ring.Members() < started
	})
}
