package coordinator

import (
	"bytes"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// hundredPartitions adds a row to each of 100 partitions.
func hundredPartitions(t *testing.T, number int) func(*Write) {
	return func(w *Write) {
		for i := range 100 {
			put(t, w, fmt.Sprint("p", i), number, "v")
		}
	}
}

// strictPeers checks each request as a replica does. refuse may give a verdict for one of its rows.
type strictPeers struct {
	*cluster
	t      *testing.T
	refuse func(token.RangeID) wire.Verdict
}

func (p strictPeers) Apply(to ring.NodeID, g *wire.Group, deadline time.Time, sink wire.Sink, tag uint32) uint32 {
	var last []byte
	var verdict wire.Verdict
	view, count := p.current(), 0
	member, _ := view.Ring.Index(to)
	for rest := g.Entries; len(rest) > 0; count++ {
		key, _, next, _ := record.NextEntry(rest)
		k, _ := record.ParseKey(key)
		table, id := view.Table(k.Table), k.Token.Range()
		if bytes.Compare(last, key) > 0 || !view.Ring.Holds(table.Placement, id, member) || g.Version < view.ChangedAt(table, id) {
			p.t.Errorf("a row of range %d is out of order, on the wrong node, or newer than version %d", id, g.Version)
		}
		if p.refuse != nil && verdict.Code == wire.OK {
			verdict = p.refuse(id)
		}
		last, rest = key, next
	}
	if count != g.Count {
		p.t.Errorf("%d rows are counted as %d", count, g.Count)
	}
	if verdict.Code != wire.OK {
		sink.Done(tag, verdict)
		return 0
	}
	return p.cluster.Apply(to, g, deadline, sink, tag)
}

// TestANodeGetsOneRequest for a write over many replica sets, and the quorums stay those of the rows.
func TestANodeGetsOneRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		moved := token.Of([]byte("p7")).Range()
		cl := newClusterOf(t, kit.Cluster(t, kit.Members(12), 3, kit.Rows).Move(moved).View(), nil)
		n, failing := cl.nodes[0], cl.nodes[5]
		n.coordinator.env.Peers = strictPeers{cluster: cl, t: t}
		failing.behave(func(n *node) { n.refuses = &wire.Verdict{Code: wire.Overloaded} })
		result, err := n.write(t, WriteOptions{Level: quorum.All}, hundredPartitions(t, 1))
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		missed := 0
		for i := range 100 {
			concerned := false
			for j := range 3 {
				concerned = concerned || cl.replica(fmt.Sprint("p", i), j) == failing
			}
			if concerned {
				missed++
			}
			if err := result.Row(i).Err; (err != nil) != concerned {
				t.Errorf("row %d: %v, and the failing node is its replica: %t", i, err, concerned)
			}
		}
		stored := 0
		for i, n := range cl.nodes {
			stored += len(n.rows)
			if n.applies != 1 {
				t.Errorf("node %d got %d requests", i, n.applies)
			}
		}
		if hints := n.kept[failing.id]; missed == 0 || hints != missed || stored != 300-missed {
			t.Errorf("%d rows were missed, %d are hints, and %d are stored", missed, hints, stored)
		}
	})
}

// TestAStaleRangeFailsAlone, if the coordinator cannot fetch the newer catalog.
func TestAStaleRangeFailsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, 12, 3, nil)
		view := cl.current()
		stale, placement := token.Of([]byte("p7")).Range(), view.Table(kit.Rows.ID).Placement
		cl.nodes[0].coordinator.env.Peers = strictPeers{cl, t, func(id token.RangeID) wire.Verdict {
			if id != stale {
				return wire.Verdict{}
			}
			return wire.Verdict{Code: wire.StaleCatalog, Version: view.Version.Number + 1}
		}}
		result, err := cl.nodes[0].write(t, WriteOptions{Level: quorum.All}, hundredPartitions(t, 1))
		if err != nil {
			t.Fatal(err)
		}
		for i := range 100 {
			inGroup := view.Ring.Alike(placement, stale).Has(token.Of(fmt.Append(nil, "p", i)).Range())
			if err := result.Row(i).Err; (err != nil) != inGroup {
				t.Errorf("row %d: %v, and it is in the stale range's group: %t", i, err, inGroup)
			}
		}
	})
}

// TestABundleHasItsEarliestIngestTime, or a replica would count rows that are behind the watermark.
func TestABundleHasItsEarliestIngestTime(t *testing.T) {
	var u bundle
	for _, g := range []wire.Group{{Place: 7}, {Place: 5}, {}, {Place: 9}} {
		u.add(&group{wire: g, table: schema.EventsTable}, 0)
	}
	if u.request.Place != 5 {
		t.Errorf("the ingest time is %d, want 5", u.request.Place)
	}
}

// TestScatteredWritesShareUnderLoad, and only then.
func TestScatteredWritesShareUnderLoad(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name           string
		writes         int // one each 100 µs
		delay, timeout time.Duration
		requests       int           // to each node
		wait           time.Duration // the longest, beyond the replicas' delay
	}{
		{"as many as there are permits", scatteredPermits, 10 * ms, 0, scatteredPermits, 0},
		{"more", 12, 10 * ms, 0, scatteredPermits + 1, 10*ms - scatteredPermits*ms/10},
		{"slow replicas", 12, time.Second, 0, scatteredPermits + 1, scatteredWait},
		{"little time", 12, 10 * ms, 100 * ms, 12, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cl := newCluster(t, 12, 3, nil)
				for _, n := range cl.nodes {
					n.delay = c.delay
				}
				var clients sync.WaitGroup
				took := make([]time.Duration, c.writes)
				for i := range c.writes {
					clients.Go(func() {
						took[i] = cl.nodes[0].run(t, &job{opts: WriteOptions{Timeout: c.timeout}, add: hundredPartitions(t, i)}).took
					})
					time.Sleep(ms / 10)
				}
				clients.Wait()
				synctest.Wait()
				var longest time.Duration
				for _, d := range took {
					longest = max(longest, d-c.delay)
				}
				stored := 0
				for _, n := range cl.nodes {
					stored += len(n.rows)
				}
				if got := cl.nodes[3].applies; got != c.requests || longest != c.wait || stored != 300*c.writes {
					t.Errorf("%d requests, want %d; the longest wait is %v, want %v; %d rows", got, c.requests, longest, c.wait, stored)
				}
				s := &cl.nodes[0].coordinator.scattered
				if s.inFlight.Load() != 0 || s.bytes.Load() != 0 {
					t.Errorf("%d permits and %d bytes are left", s.inFlight.Load(), s.bytes.Load())
				}
			})
		})
	}
}

// fencedPeers refuses what was accepted at or before a fence.
type fencedPeers struct {
	*cluster
	fence hlc.Timestamp
}

func (p fencedPeers) Apply(to ring.NodeID, g *wire.Group, deadline time.Time, sink wire.Sink, tag uint32) uint32 {
	if g.Born <= p.fence {
		sink.Done(tag, wire.Verdict{Code: wire.Fenced})
		return 0
	}
	return p.cluster.Apply(to, g, deadline, sink, tag)
}

// TestOldHintsFenceNoOtherWrite that waits for a permit with them.
func TestOldHintsFenceNoOtherWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const fence = 1000
		cl := newCluster(t, 12, 3, nil)
		cl.current().Table(kit.Rows.ID).AppendOnly = true
		c := cl.nodes[0].coordinator
		c.env.Peers = fencedPeers{cl, fence}
		c.scattered.inFlight.Store(scatteredPermits)

		var hints []wire.Group
		for i := range 100 {
			hints = append(hints, wire.Group{Born: fence, Count: 1, Entries: kit.Rows.Entry(fmt.Sprint("p", i), 1, fence, "old")})
		}
		replayed := make(chan error)
		go func() { replayed <- c.AppendAgain(t.Context(), hints) }()
		synctest.Wait()
		result, err := cl.nodes[0].write(t, WriteOptions{Level: quorum.Quorum}, func(w *Write) {
			w.Strict() // as a restore does
			hundredPartitions(t, 2)(w)
		})
		if err := errors.Join(err, resErr(result)); err != nil {
			t.Errorf("the new write has failed: %v", err)
		}
		if <-replayed == nil {
			t.Error("the hints have passed the fence")
		}
	})
}
