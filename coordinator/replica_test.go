package coordinator

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// replicas are real replicas on stores in memory, reached without a network.
type replicas struct {
	*cluster
	by    map[ring.NodeID]*replica.Replica
	delay time.Duration // of answers to reads, in virtual time
}

func newReplicas(tb testing.TB, nodes, factor int, change func(*replica.Config)) *replicas {
	tb.Helper()
	return newReplicasOf(tb, kit.Cluster(tb, kit.Members(nodes), factor, kit.Rows, kit.Days).View(), change)
}

func newReplicasOf(tb testing.TB, view *schema.View, change func(*replica.Config)) *replicas {
	tb.Helper()
	cfg := replica.DefaultConfig()
	if change != nil {
		change(&cfg)
	}
	r := &replicas{by: map[ring.NodeID]*replica.Replica{}}
	r.cluster = newClusterOf(tb, view, func(cfg *Config, env *Env) { env.Peers = r })
	for _, n := range r.nodes {
		var err error
		clock := hlc.New(time.Now, 0, 5*time.Second)
		r.by[n.id], err = replica.New(cfg, replica.Env{
			Engine: kit.Engine(tb), Self: n.id, View: r.current, Clock: clock, Logger: kit.Logger(), Registerer: n.metrics,
			CatchUp: func(ctx context.Context, _ ring.NodeID, _ uint64) error { return r.by[n.id].Adopt(ctx, r.current()) },
		})
		if err != nil {
			tb.Fatal(err)
		}
		clock.Raise(hlc.FromTime(time.Now().Add(24 * time.Hour)))
		tb.Cleanup(r.by[n.id].Close)
	}
	return r
}

func (r *replicas) Apply(to ring.NodeID, g *wire.Group, deadline time.Time, sink wire.Sink, tag uint32) uint32 {
	own := *g
	own.Entries = bytes.Clone(g.Entries) // as the transport does: the coordinator reuses the buffer
	r.by[to].Apply(r.nodes[0].id, own, deadline, sink, tag)
	return 0
}

func (r *replicas) Read(ctx context.Context, to ring.NodeID, q *wire.ReadRequest) (wire.ReadAnswer, error) {
	time.Sleep(r.delay)
	a := r.by[to].Read(ctx, r.nodes[0].id, q)
	return a, a.Verdict.Err()
}

func (r *replicas) List(ctx context.Context, to ring.NodeID, q *wire.ListRequest) (wire.ListAnswer, error) {
	time.Sleep(r.delay)
	a := r.by[to].List(ctx, r.nodes[0].id, q)
	return a, a.Verdict.Err()
}

func (r *replicas) Scan(ctx context.Context, to ring.NodeID, q *wire.ScanRequest) (wire.ScanAnswer, error) {
	if err := r.node(to).arrive(ctx); err != nil {
		return wire.ScanAnswer{}, err
	}
	a := r.by[to].Scan(ctx, r.nodes[0].id, q)
	return a, a.Verdict.Err()
}

func (r *replicas) Changes(ctx context.Context, to ring.NodeID, q *wire.ChangesRequest) (wire.ChangesAnswer, error) {
	time.Sleep(r.delay)
	a := r.by[to].Changes(ctx, r.nodes[0].id, q)
	return a, a.Verdict.Err()
}

// TestWithReplicas: what is written under load through every node is read back
// through every node, and the replicas' digests are the coordinator's.
func TestWithReplicas(t *testing.T) {
	r := newReplicas(t, 3, 3, nil)
	const writers, writes, each = 8, 20, 10
	var wg sync.WaitGroup
	for i := range writers {
		wg.Go(func() {
			for j := range writes {
				res, err := r.nodes[i%3].write(t, WriteOptions{Level: quorum.All}, func(w *Write) {
					for k := range each {
						put(t, w, fmt.Sprint("p", (i+k)%5), (i*writes+j)*each+k, "v")
					}
				})
				if err = errors.Join(err, resErr(res)); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	for _, n := range r.nodes {
		rows := 0
		for p := range 5 {
			got, err := n.read(t, quorum.All, fmt.Sprint("p", p))
			if err != nil {
				t.Fatal(err)
			}
			rows += len(got)
		}
		if rows != writers*writes*each {
			t.Errorf("%d rows, want %d", rows, writers*writes*each)
		}
		if got := testutil.ToFloat64(n.coordinator.metrics.mismatches); got != 0 {
			t.Errorf("%v digest mismatches between equal replicas", got)
		}
	}
}

// TestWithReplicasDeletion: a partition is deleted and written again; a replica
// that missed both is merged away.
func TestWithReplicasDeletion(t *testing.T) {
	r := newReplicas(t, 3, 3, nil)
	n := r.nodes[0]
	table := r.current().Table(kit.Rows.ID)
	write := func(change func(w *Write)) {
		t.Helper()
		res, err := n.write(t, WriteOptions{}, change)
		if err = errors.Join(err, resErr(res)); err != nil {
			t.Fatal(err)
		}
	}
	write(func(w *Write) {
		for i := range 100 {
			put(t, w, "p", i, "old")
		}
	})
	n.coordinator.env.Liveness.(*cluster).nodes[2].behave(func(n *node) { n.dead = true })
	write(func(w *Write) {
		tok := token.Of([]byte("p"))
		head := record.Head{Deletion: record.Deletion{Timestamp: int64(w.Timestamp()), Seconds: w.Born().Seconds()}}
		if _, err := w.Add(table, tok, table.Shape.AppendHeadKey(nil, tok, []byte("p")), head.Append(nil)); err != nil {
			t.Fatal(err)
		}
	})
	write(func(w *Write) {
		for i := 50; i < 60; i++ {
			put(t, w, "p", i, "new")
		}
	})
	r.nodes[2].behave(func(n *node) { n.dead = false })
	for _, reader := range r.nodes {
		got, err := reader.read(t, quorum.All, "p")
		if err != nil || len(got) != 10 || got[50] != "new" {
			t.Errorf("read %v, %v", got, err)
		}
	}
}

// TestWithReplicasNewerCatalog: replicas adopt a version that changed every range;
// a coordinator that is behind learns it from them and the write succeeds.
func TestWithReplicasNewerCatalog(t *testing.T) {
	r := newReplicas(t, 3, 3, nil)
	old, next := r.current(), kit.Cluster(t, kit.Members(3), 3, kit.Rows).Move().View()
	for _, rep := range r.by {
		if err := rep.Adopt(t.Context(), next); err != nil {
			t.Fatal(err)
		}
	}
	view := old
	c := r.nodes[0].coordinator
	c.env.View = func() *schema.View { return view }
	c.env.CatchUp = func(context.Context, ring.NodeID, uint64) error { view = next; return nil }
	res, err := r.nodes[0].write(t, WriteOptions{Level: quorum.All}, func(w *Write) { put(t, w, "p", 1, "v") })
	if err = errors.Join(err, resErr(res)); err != nil {
		t.Fatal(err)
	}
	view = old
	if got, err := r.nodes[0].read(t, quorum.All, "p"); err != nil || got[1] != "v" {
		t.Errorf("read %v, %v", got, err)
	}
}
