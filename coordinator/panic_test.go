package coordinator

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// fuse panics once.
type fuse struct{ blown atomic.Bool }

func (f *fuse) blow() {
	if !f.blown.Swap(true) {
		panic("planted")
	}
}

// faultyPeers panics in its first read, or in its first write.
type faultyPeers struct {
	Peers
	read, apply *fuse
}

func (p faultyPeers) Read(ctx context.Context, to ring.NodeID, q *wire.ReadRequest) (wire.ReadAnswer, error) {
	if p.read != nil {
		p.read.blow()
	}
	return p.Peers.Read(ctx, to, q)
}

func (p faultyPeers) Apply(to ring.NodeID, g *wire.Group, deadline time.Time, sink wire.Sink, tag uint32) uint32 {
	if p.apply != nil {
		p.apply.blow()
	}
	return p.Peers.Apply(to, g, deadline, sink, tag)
}

// faultyLiveness panics when replicas are first chosen for a read.
type faultyLiveness struct {
	Liveness
	fuse
}

func (l *faultyLiveness) Reachable(id ring.NodeID) bool {
	l.blow()
	return l.Liveness.Reachable(id)
}

// guard has a coordinator recover one panic.
func guard(t *testing.T, c *Coordinator) *Coordinator {
	c.env.Panics = kit.Guard(t, panics.Coordinator, 1)
	return c
}

func expectIdle(t *testing.T, c *Coordinator) {
	t.Helper()
	time.Sleep(time.Minute)
	inFlight, straggling, reads := c.admission.Load()
	if open := c.admission.Open(); inFlight != 0 || straggling != 0 || reads != 0 || open != 0 {
		t.Errorf("still admitted: %d bytes in flight, %d straggling, %d reads, %d open", inFlight, straggling, reads, open)
	}
}

func TestAPanicInACallIsAFailedReplica(t *testing.T) {
	for level, fails := range map[quorum.Level]bool{quorum.Quorum: false, quorum.All: true} {
		synctest.Test(t, func(t *testing.T) {
			n := newCluster(t, 3, 3, nil).nodes[0]
			c := guard(t, n.coordinator)
			c.env.Peers = faultyPeers{Peers: c.env.Peers, read: new(fuse)}
			if _, err := n.read(t, level, "p"); (err != nil) != fails || fails && !strings.Contains(err.Error(), "hit a bug") {
				t.Errorf("a read at %s: %v", level, err)
			}
			expectIdle(t, c)
			if _, err := n.read(t, quorum.All, "p"); err != nil {
				t.Errorf("the next read: %v", err)
			}
		})
	}
}

func TestAPanicInAShareFailsItsPage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newReplicas(t, 3, 3, nil).nodes[0]
		c := guard(t, n.coordinator)
		c.env.Liveness = &faultyLiveness{Liveness: c.env.Liveness}
		q := ChangesRequest{Table: c.env.View().Table(schema.EventsTable), Ranges: token.AllRanges()}
		if _, err := c.Changes(t.Context(), &q); !errors.Is(err, panics.ErrRecovered) {
			t.Errorf("the page: %v", err)
		}
		expectIdle(t, c)
		n.follow(t, ChangesRequest{}, map[string]int{})
	})
}

func TestAPanicInAnIncrementReleasesItsBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCounterCluster(t)
		c := guard(t, cl.nodes[0].coordinator)
		var first fuse
		cl.respond = func(int, ring.NodeID, *wire.Group) error {
			first.blow()
			return nil
		}
		// The other partition is incremented, so the error must not invite a retry.
		if err := cl.commit(t, quorum.All, addOne("p"), addOne("q")); !isTimeout(err) {
			t.Errorf("the increments: %v", err)
		}
		expectIdle(t, c)
		if err := cl.commit(t, quorum.All, addOne("p")); err != nil {
			t.Errorf("the next increment: %v", err)
		}
		expectIdle(t, c)
	})
}

func TestAPanicInALoggedBatchReleasesItsBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := newTap(t, 3, func(*Config) {})
		guard(t, c).env.Peers = faultyPeers{Peers: c.env.Peers, apply: new(fuse)}
		commit := func() error {
			w, _ := begin(c, WriteOptions{}, twoTables...)
			_, err := c.CommitLogged(t.Context(), w)
			return err
		}
		if err := c.env.Panics.Do(panics.Coordinator, commit); !errors.Is(err, panics.ErrRecovered) {
			t.Errorf("the batch: %v", err)
		}
		expectIdle(t, c)
		if err := commit(); err != nil {
			t.Errorf("the next batch: %v", err)
		}
		expectIdle(t, c)
	})
}

func TestAPanicInAnUpdateSparesTheOthersOfItsProposer(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		c := guard(t, p.nodes[0].coordinator)
		// The first attempt is held back, so that the next two updates share the second.
		held := make(chan struct{})
		p.follow(func(paxosMessage) fate {
			<-held
			return delivered
		})
		faulty := p.appending("x")
		faulty.Decide = func(*ReadResult, *Write) (any, error) { panic("planted") }
		var updates sync.WaitGroup
		for _, q := range []*UpdateRequest{p.appending("a"), faulty, p.appending("b")} {
			updates.Go(func() {
				if _, err := c.Update(t.Context(), q); (err != nil) != (q == faulty) || err != nil && !errors.Is(err, panics.ErrRecovered) {
					t.Errorf("an update: %v", err)
				}
			})
			synctest.Wait()
		}
		close(held)
		updates.Wait()
		p.shows(0, "ab")
		expectIdle(t, c)
	})
}

func TestAPanicInAProposerLeavesThePartitionUsable(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		c := guard(t, p.nodes[0].coordinator)
		var once fuse
		accepted := atomic.Bool{}
		p.follow(func(m paxosMessage) fate {
			if m.step == accepting {
				accepted.Store(true)
			}
			return delivered
		})
		c.env.Unfit = func() error { // the commit asks, once the proposal is decided
			if accepted.Load() {
				once.blow()
			}
			return nil
		}
		p.fails(0, p.appending("a"), true, true)
		expectIdle(t, c)
		p.succeeds(0, p.appending("b"), "a")
		p.shows(1, "ab")
	})
}
