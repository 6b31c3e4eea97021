package sim

import (
	"context"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// working lets clients work, each with the nodes of its datacenter, until stop is called.
func (o *outage) working(w *workload, clients []*client) (stop func()) {
	ctx, cancel := context.WithCancel(o.t.Context())
	var all sync.WaitGroup
	for i, x := range clients {
		all.Go(func() { w.run(ctx, i, x) })
	}
	return func() {
		cancel()
		all.Wait()
	}
}

// TestTwoDatacenters: a keyspace gains a datacenter, loses one, gains it again and loses the
// other. Clients in both write and read at all levels meanwhile. While nothing else happens no
// request fails, also at local levels where there are no replicas yet, or no more. Then nodes die, one of each datacenter
// at a time, and the link is cut; right after that one has to take over what only the other has.
// Each level keeps its promise. Nodes keep no hints, which could hide that one does not.
func TestTwoDatacenters(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		const nodes = 6
		o := newOutageOf(t, nodes, mechanisms{antiEntropy: true})
		w := newWorkload(o.c, 1, 150*time.Millisecond)
		w.plain, w.apart = true, true
		clients := make([]*client, 6)
		for i := range clients {
			clients[i] = newClient(o.c.client(1+i), o.c.addresses())
			defer clients[i].close()
		}
		o.c.separate(clients)
		o.begin()
		defer o.end()
		operator := &mover{c: o.c, rand: rand.New(rand.NewPCG(1, 1))}
		replicated := func(factors map[string]int) {
			t.Helper()
			if err := o.command(func(ctx context.Context) error { return replicate(ctx, o.node(0), factors) }); err != nil {
				t.Fatal(err)
			}
			for o.node(0).View().Ring.Change() != nil {
				operator.watch()
				time.Sleep(50 * time.Millisecond)
			}
		}
		both := map[string]int{"datacenter1": 3, "datacenter2": 3}
		one, other := datacenters(nodes)
		cut, mend := o.c.blocks(append(o.c.between(one, other), o.c.between(other, one)...))

		stop := sync.OnceFunc(o.working(w, clients))
		defer stop()
		time.Sleep(2 * time.Second)
		replicated(both)
		time.Sleep(2 * time.Second)
		replicated(map[string]int{"datacenter1": 3})
		time.Sleep(2 * time.Second)
		replicated(both)
		for _, op := range w.history.Ops() {
			if op.Result != OK && op.Return-op.Call > 10*time.Millisecond { // sooner, its client gave up
				t.Fatalf("nothing was wrong, and this failed: %v: %s", op, op.Detail)
			}
		}

		for i := 0; i < nodes; i += 2 { // one of each
			o.c.Kill(i, true, 0)
			o.c.Kill(i+1, true, 0)
			time.Sleep(10 * time.Second)
			o.c.each(o.c.Start)
			if !o.c.awaitReady(o.client) {
				t.Fatal(o.c.Problems())
			}
			for k := range 2 * registers { // through those that have missed something, at once
				w.perform(t.Context(), o.client, &Op{Client: len(clients), Node: i + k%2, Kind: Get, Key: registerKey(k / 2), Level: "local_quorum"})
			}
			time.Sleep(5 * time.Second)
		}
		for _, goes := range []string{"datacenter1", "datacenter2"} {
			cut()
			time.Sleep(15 * time.Second)
			mend()
			rest := map[string]int{"datacenter1": 3, "datacenter2": 3}
			delete(rest, goes)
			replicated(rest)
			time.Sleep(3 * time.Second)
			replicated(both)
		}
		stop()
		o.clean()
		if took, differing := o.c.awaitEqual(2 * time.Minute); len(differing) > 0 {
			t.Errorf("after %s %d places differ: %s", took, len(differing), differing[0])
		}
		w.finish(t.Context(), len(clients), o.client)
		for i, v := range Check(w.history.Ops()) {
			if i < 10 {
				t.Error(v)
			}
		}
		for _, fault := range operator.seen.Faults() {
			t.Error(fault)
		}
		t.Logf("%d operations, %d changes, %s", len(w.history.Ops()), operator.seen.Changes(), o.c.Elapsed())
	})
}
