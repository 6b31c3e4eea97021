package httpapi

import (
	"bytes"
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/cas"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

// fakeStore is a coordinator that fails when it is told to. Behind it is one store in memory,
// which stands for all replicas.
type fakeStore struct {
	*coordinator.Coordinator
	peers onePeer
	view  *schema.View
	ahead atomic.Int64 // nanoseconds that its clock is ahead
	unfit atomic.Bool  // its node refuses writes, so it has no session token

	commit   func(n int) error // of the whole write; n counts commits
	rowError func(i int) error // of single rows
	wait     func()            // before a commit
	read     func() error      // of reads

	mu      sync.Mutex      // guards commits and places
	commits []int           // rows of each commit
	places  []hlc.Timestamp // of each commit
}

// threeNodes are all replicas of everything.
func threeNodes(t testing.TB) kit.Catalog { return kit.Cluster(t, kit.Members(3), 3) }

func newFakeStore(t testing.TB, tune ...func(*replica.Config)) *fakeStore {
	t.Helper()
	f := &fakeStore{view: threeNodes(t).View()}
	view := func() *schema.View { return f.view }
	clock := hlc.New(f.now, 0, 5*time.Second)
	cfg := replica.DefaultConfig()
	for _, f := range tune {
		f(&cfg)
	}
	var err error
	f.peers.replica, err = replica.New(cfg, replica.Env{
		Engine: kit.Engine(t), Self: kit.Node(1), View: view, Clock: clock, Logger: kit.Logger(), Registerer: prometheus.NewRegistry(),
		CatchUp: func(ctx context.Context, _ ring.NodeID, _ uint64) error { return f.peers.replica.Adopt(ctx, f.view) },
	})
	if err != nil {
		t.Fatal(err)
	}
	clock.Raise(1 << 62)
	t.Cleanup(f.peers.replica.Close)
	f.Coordinator = newCoordinator(t, view, &f.peers, f.now)
	return f
}

func (f *fakeStore) Clock() hlc.Timestamp {
	if f.unfit.Load() {
		return 0
	}
	return f.Coordinator.Clock()
}

func (f *fakeStore) SessionAfter(seen hlc.Timestamp) hlc.Timestamp {
	if f.unfit.Load() {
		return 0
	}
	return f.Coordinator.SessionAfter(seen)
}

// newCoordinator makes the coordinator of the first node.
func newCoordinator(t testing.TB, view func() *schema.View, peers coordinator.Peers, now func() time.Time, tune ...func(*coordinator.Config)) *coordinator.Coordinator {
	t.Helper()
	clock := hlc.New(now, 0, 5*time.Second)
	clock.Raise(1 << 62)
	cfg := coordinator.DefaultConfig()
	for _, f := range tune {
		f(&cfg)
	}
	c, err := coordinator.New(cfg, coordinator.Env{
		Self: kit.Node(1), View: view, Peers: peers, Liveness: allAlive{}, Clock: clock,
		CatchUp: func(context.Context, ring.NodeID, uint64) error { return nil },
		Query: func(ctx context.Context, _ ring.NodeID, call *round.Call) (round.Reply, error) {
			return peers.(*onePeer).replica.Query(ctx, kit.Node(1), call)
		},
		ReadMany: func(ctx context.Context, _ ring.NodeID, q *wire.ReadManyRequest) (wire.ReadManyAnswer, error) {
			return peers.(*onePeer).replica.ReadMany(ctx, kit.Node(1), q)
		},
		Vote: func(ctx context.Context, _ ring.NodeID, q *cas.Request) (cas.Response, error) {
			return peers.(*onePeer).replica.Vote(ctx, kit.Node(1), q)
		},
		Rand: rand.New(rand.NewPCG(1, 2)), Logger: kit.Logger(), Registerer: prometheus.NewRegistry(),
	})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// congest leaves room for one write in flight, and holds writes back on their way to the replicas until release is called.
func (f *fakeStore) congest(t testing.TB) (release func()) {
	peers := heldPeers{&f.peers, make(chan struct{})}
	f.Coordinator = newCoordinator(t, func() *schema.View { return f.view }, peers, f.now, func(c *coordinator.Config) { c.InFlightBytes = 1 })
	return func() { close(peers.released) }
}

type heldPeers struct {
	*onePeer
	released chan struct{}
}

func (p heldPeers) Apply(to ring.NodeID, g *wire.Group, deadline time.Time, sink wire.Sink, tag uint32) uint32 {
	<-p.released
	return p.onePeer.Apply(to, g, deadline, sink, tag)
}

func (f *fakeStore) now() time.Time { return time.Now().Add(time.Duration(f.ahead.Load())) }

func (f *fakeStore) Commit(ctx context.Context, w *coordinator.Write) (*coordinator.Result, error) {
	if f.wait != nil {
		f.wait()
	}
	if err := f.refuse(w); err != nil {
		return nil, err
	}
	result, err := f.Coordinator.Commit(ctx, w)
	for i := 0; err == nil && f.rowError != nil && i < result.Rows(); i++ {
		if failed := f.rowError(i); failed != nil {
			result.Row(i).Err = failed
		}
	}
	return result, err
}

// refuse counts a commit, and fails if it is told to.
func (f *fakeStore) refuse(w *coordinator.Write) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.places = append(f.places, w.Place())
	f.commits = append(f.commits, w.Rows())
	if f.commit == nil {
		return nil
	}
	return f.commit(len(f.commits))
}

func (f *fakeStore) Read(ctx context.Context, req *coordinator.ReadRequest) (*coordinator.ReadResult, error) {
	if f.read != nil {
		if err := f.read(); err != nil {
			return nil, err
		}
	}
	return f.Coordinator.Read(ctx, req)
}

// ReadMany leaves all reads to Read if a test watches that.
func (f *fakeStore) ReadMany(ctx context.Context, requests []*coordinator.ReadRequest, bytesEach int) []*coordinator.ReadResult {
	if f.read != nil {
		return make([]*coordinator.ReadResult, len(requests))
	}
	return f.Coordinator.ReadMany(ctx, requests, bytesEach)
}

func (f *fakeStore) List(ctx context.Context, req *coordinator.ListRequest) (*coordinator.ListResult, error) {
	if f.read != nil {
		if err := f.read(); err != nil {
			return nil, err
		}
	}
	return f.Coordinator.List(ctx, req)
}

// onePeer answers for all nodes.
type onePeer struct {
	replica *replica.Replica
	groups  atomic.Int64 // that were written
}

func (p *onePeer) Apply(_ ring.NodeID, g *wire.Group, deadline time.Time, sink wire.Sink, tag uint32) uint32 {
	p.groups.Add(1)
	own := *g
	own.Entries = bytes.Clone(g.Entries) // as the transport does: the coordinator reuses the buffer
	p.replica.Apply(kit.Node(1), own, deadline, sink, tag)
	return 0
}

func (*onePeer) GiveUp(ring.NodeID, uint32, wire.Sink, uint32) {}

func (p *onePeer) Read(ctx context.Context, _ ring.NodeID, r *wire.ReadRequest) (wire.ReadAnswer, error) {
	a := p.replica.Read(ctx, kit.Node(1), r)
	return a, a.Verdict.Err()
}

func (p *onePeer) Scan(ctx context.Context, _ ring.NodeID, r *wire.ScanRequest) (wire.ScanAnswer, error) {
	a := p.replica.Scan(ctx, kit.Node(1), r)
	return a, a.Verdict.Err()
}

func (p *onePeer) List(ctx context.Context, _ ring.NodeID, r *wire.ListRequest) (wire.ListAnswer, error) {
	a := p.replica.List(ctx, kit.Node(1), r)
	return a, a.Verdict.Err()
}

func (p *onePeer) Changes(ctx context.Context, _ ring.NodeID, r *wire.ChangesRequest) (wire.ChangesAnswer, error) {
	a := p.replica.Changes(ctx, kit.Node(1), r)
	return a, a.Verdict.Err()
}

type allAlive struct{}

func (allAlive) Reachable(ring.NodeID) bool { return true }
func (allAlive) Alive(ring.NodeID) bool     { return true }
