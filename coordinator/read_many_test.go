package coordinator

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

const manyKeys = 40

// sharing is real replicas, of which the first node reads many partitions.
type sharing struct {
	*replicas
	t        *testing.T
	c        *Coordinator
	requests atomic.Int32
}

// newSharing writes a row with its name to each partition but p0.
func newSharing(t *testing.T, nodes int) *sharing {
	s := &sharing{replicas: newReplicas(t, nodes, 3, nil), t: t}
	s.c = s.nodes[0].coordinator
	s.c.env.ReadMany = func(ctx context.Context, to ring.NodeID, q *wire.ReadManyRequest) (wire.ReadManyAnswer, error) {
		s.requests.Add(1)
		if err := s.node(to).arrive(ctx); err != nil {
			return nil, err
		}
		return s.by[to].ReadMany(ctx, s.nodes[0].id, q)
	}
	for i := 1; i < manyKeys; i++ {
		s.write(quorum.All, fmt.Sprint("p", i), fmt.Sprint("p", i))
	}
	return s
}

func (s *sharing) write(level quorum.Level, partition, value string) {
	s.t.Helper()
	result, err := s.nodes[0].write(s.t, WriteOptions{Level: level}, func(w *Write) { put(s.t, w, partition, 1, value) })
	if err != nil || result.Err() != nil {
		s.t.Fatal(err, resErr(result))
	}
}

// readAll names each partition twice. It checks the results, and returns the requests without one.
func (s *sharing) readAll(options ReadOptions) (left []*ReadRequest) {
	s.t.Helper()
	table := s.c.env.View().Table(kit.Rows.ID)
	var requests []*ReadRequest
	for i := range 2 * manyKeys {
		requests = append(requests, &ReadRequest{Table: table, Partition: fmt.Append(nil, "p", i%manyKeys), Options: options})
	}
	for i, result := range s.c.ReadMany(s.t.Context(), requests, 1<<10) {
		if result == nil {
			left = append(left, requests[i])
			continue
		}
		want := map[int]string{1: string(requests[i].Partition)}
		if i%manyKeys == 0 {
			clear(want)
		}
		if got := numbers(s.t, table, result.Rows); !maps.Equal(got, want) || result.More {
			s.t.Errorf("%s has %v", requests[i].Partition, got)
		}
		result.Release()
	}
	return left
}

func TestReadManyAsksEachNodeOnce(t *testing.T) {
	for nodes, most := range map[int]map[quorum.Level]int32{
		3: {quorum.One: 1, quorum.Quorum: 2, quorum.All: 3},
		7: {quorum.One: 7, quorum.Quorum: 7, quorum.All: 7},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSharing(t, nodes)
			for level, most := range most {
				if left := s.readAll(ReadOptions{Level: level}); len(left) > 0 {
					t.Errorf("%d nodes at %s: %d reads are left", nodes, level, len(left))
				}
				if got := s.requests.Swap(0); got > most {
					t.Errorf("%d nodes at %s: %d requests", nodes, level, got)
				}
			}
			expectIdle(t, s.c)
		})
	}
}

func TestReadManyLeavesTheKeysOnWhichReplicasDiffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSharing(t, 3)
		s.nodes[2].behave(func(n *node) { n.dead = true })
		s.write(quorum.Quorum, "p0", "new")
		s.write(quorum.Quorum, "p7", "new")
		s.nodes[2].behave(func(n *node) { n.dead = false })
		var names []string
		for _, request := range s.readAll(ReadOptions{Level: quorum.All}) {
			names = append(names, string(request.Partition))
		}
		if want := []string{"p0", "p7", "p0", "p7"}; !slices.Equal(names, want) {
			t.Errorf("the reads of %v are left, want %v", names, want)
		}
	})
}

func TestReadManyHedgesAndFailsOver(t *testing.T) {
	for name, fault := range map[string]func(*node){
		"hang":    func(n *node) { n.hangs = true },
		"refusal": func(n *node) { n.refuses = &wire.Verdict{Code: wire.Failed} },
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSharing(t, 5)
			s.nodes[0].behave(fault)
			for _, level := range []quorum.Level{quorum.One, quorum.Quorum} {
				began := time.Now()
				if left := s.readAll(ReadOptions{Level: level}); len(left) > 0 || time.Since(began) > s.c.cfg.HedgeDelay {
					t.Errorf("%s at %s: %d reads are left after %s", name, level, len(left), time.Since(began))
				}
			}
			expectIdle(t, s.c)
		})
	}
}

func TestAReadThatReadManyLeavesKeepsItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSharing(t, 5)
		s.nodes[1].behave(func(n *node) { n.hangs = true })
		began := time.Now()
		left := s.readAll(ReadOptions{Level: quorum.All, Timeout: time.Second})
		if len(left) == 0 || len(left) == 2*manyKeys {
			t.Fatalf("%d reads are left, want those of the node that hangs", len(left))
		}
		s.delay = hang
		if _, err := s.c.Read(t.Context(), left[0]); !isTimeout(err) || time.Since(began) != time.Second {
			t.Errorf("after %s: %v", time.Since(began), err)
		}
		expectIdle(t, s.c)
	})
}

func TestSomeReadsShareNoRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSharing(t, 3)
		s.readAll(ReadOptions{Level: quorum.Quorum, Serial: true})
		s.readAll(ReadOptions{Level: quorum.Quorum, Receipt: true})
		s.readAll(ReadOptions{Level: quorum.Quorum, Timeout: 2 * s.c.cfg.HedgeDelay})
		besideRelease08 := kit.Cluster(t, kit.Members(3), 3, kit.Rows, kit.Days)
		besideRelease08.Origin.Features = schema.FeatureRelease09 - 1
		view := besideRelease08.View()
		s.c.env.View = func() *schema.View { return view }
		s.readAll(ReadOptions{Level: quorum.Quorum})
		if got := s.requests.Load(); got > 0 {
			t.Errorf("%d shared requests", got)
		}
	})
}
