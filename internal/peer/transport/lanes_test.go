package transport

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// widePair is a pair with four lines for data, all of them open from a to b.
func (x *fixture) widePair() (a, b *node) {
	x.Helper()
	x.cfg.DataConnections = 4
	a, b = x.pair()
	x.warmUp(a, b)
	x.expectLanes(a, 3)
	return a, b
}

// warmUp sends enough writes and reads to node 2 that each lane is chosen.
func (x *fixture) warmUp(a, b *node) {
	x.Helper()
	b.handler.read = func(context.Context, ring.NodeID, *wire.ReadRequest) wire.ReadAnswer { return wire.ReadAnswer{} }
	sink := newOutcomes(x.T)
	for tag := range uint32(64) {
		a.Apply(id(2), group("row"), in(time.Second), sink, tag)
		if _, err := a.Read(x.Context(), id(2), new(wire.ReadRequest)); err != nil {
			x.Fatal(err)
		}
	}
	sink.expect(64, wire.OK, 0)
	time.Sleep(100 * time.Millisecond)
}

func (x *fixture) expectLanes(a *node, want int) {
	x.Helper()
	synctest.Wait()
	open := 0
	for _, lane := range a.peer(id(2)).lanes {
		if lane.connected.Load() {
			open++
		}
	}
	if open != want {
		x.Fatalf("%d lanes are open, want %d", open, want)
	}
}

// busyLines tells which of the lines for data to node 2 have unanswered requests.
func busyLines(a *node) (busy []bool) {
	synctest.Wait()
	p := a.peer(id(2))
	for _, l := range append([]*line{p.requests}, p.lanes...) {
		used, _ := l.load()
		busy = append(busy, used > 0)
	}
	return busy
}

func TestWritesAndReadsTakeDifferentLanes(t *testing.T) {
	cluster(t, func(x *fixture) {
		a, b := x.widePair()
		release := make(chan struct{})
		b.handler.read = func(context.Context, ring.NodeID, *wire.ReadRequest) wire.ReadAnswer {
			<-release
			return wire.ReadAnswer{}
		}
		for range 64 {
			go func() { _, _ = a.Read(x.Context(), id(2), new(wire.ReadRequest)) }()
		}
		if busy := busyLines(a); !slices.Equal(busy, []bool{false, false, true, true}) {
			x.Errorf("reads are on lines %v", busy)
		}
		close(release)

		var held holder
		b.handler.apply = held.apply
		sink, ids := newOutcomes(x.T), make([]uint32, 64)
		for tag := range ids {
			ids[tag] = a.Apply(id(2), group("row"), in(time.Second), sink, uint32(tag))
		}
		if busy := busyLines(a); !slices.Equal(busy, []bool{true, true, false, false}) {
			x.Errorf("writes are on lines %v", busy)
		}
		x.expectValue(a, "peer_slots_in_flight", 64)
		for tag, request := range ids {
			a.GiveUp(id(2), request, sink, uint32(tag))
		}
		sink.expect(64, wire.Timeout, 0)
	})
}

func TestBatchLogKeepsItsOrder(t *testing.T) {
	cluster(t, func(x *fixture) {
		a, b := x.widePair()
		var held holder
		b.handler.apply = held.apply
		sink := newOutcomes(x.T)
		for tag := range uint32(64) {
			g := group("row")
			g.Batch.ID = 1 + uint64(tag)
			a.Apply(id(2), g, in(time.Second), sink, tag)
		}
		if busy := busyLines(a); !slices.Equal(busy, []bool{true, false, false, false}) {
			x.Errorf("batches are on lines %v", busy)
		}
		for _, s := range held.take() {
			s.done(wire.Verdict{})
		}
		sink.expect(64, wire.OK, 0)
	})
}

func TestALaneThatHangsOwesWrites(t *testing.T) {
	cluster(t, func(x *fixture) {
		a, b := x.widePair()
		b.handler.apply = func(s served) {
			if s.sink.(*asker).from.Purpose == wire.Requests {
				s.done(wire.Verdict{})
			}
		}
		sink := newOutcomes(x.T)
		for tag := range uint32(64) {
			a.Apply(id(2), group("row"), in(time.Second), sink, tag)
		}
		time.Sleep(4 * time.Second)
		if owes := a.Peer(id(2)).OwesWrites; owes != 4*time.Second {
			x.Errorf("the peer has owed writes for %v", owes)
		}
	})
}

func TestTheFirstLineTakesWhatALaneCannot(t *testing.T) {
	cluster(t, func(x *fixture) {
		x.cfg.QueueBytes, x.cfg.RequestBytes = 128<<10, 32<<10
		a, b := x.widePair()
		large := &wire.Group{Count: 1, Entries: make([]byte, 20<<10)}
		sink := newOutcomes(x.T)
		for tag := range uint32(32) {
			a.Apply(id(2), large, in(time.Second), sink, tag)
			sink.expect(1, wire.OK, 0)
		}
		x.expectValue(a, "overloads_total", 0)

		b.askers.mu.Lock()
		for key, c := range b.askers.of {
			if isLane(key.purpose) {
				c.cancel(errSilent)
			}
		}
		b.askers.mu.Unlock()
		x.expectLanes(a, 0)
		x.expectConnected(a, 2, true)
		x.warmUp(a, b)
		x.expectLanes(a, 0) // not dialled again for each request
		time.Sleep(backoffMax)
		x.warmUp(a, b)
		x.expectLanes(a, 3)
	})
}

func TestNoLanesToAPeerThatDoesNotKnowThem(t *testing.T) {
	cluster(t, func(x *fixture) {
		x.cfg.DataConnections = 4
		a, b := x.pair()
		older := *a.peer(id(2)).hello.Load()
		older.Features = wire.Features
		a.peer(id(2)).hello.Store(&older)
		x.warmUp(a, b)
		x.expectLanes(a, 0)
	})
}

func TestManyPeersShareTheLanes(t *testing.T) {
	for peers, want := range map[int]int{0: 8, 2: 8, 4: 8, 5: 6, 16: 2, 17: 1, 500: 1} {
		if got := linesPerPeer(8, peers); got != want {
			t.Errorf("%d peers: %d lines to each, want %d", peers, got, want)
		}
	}
}

func TestPermitsAddUp(t *testing.T) {
	for n := 1; n < 300; n++ {
		sum := 0
		for _, shard := range newPermits(n).shards {
			sum += cap(shard)
		}
		if sum != n {
			t.Errorf("%d permits, want %d", sum, n)
		}
	}
}
