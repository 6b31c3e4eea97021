package survey

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// node is a Surveyor over a store that does as it is told.
type node struct {
	*Surveyor
	horizon int64
	left    bool
	down    bool
	disk    error // of the next wipe
	wiped   int   // spans
	wide    int   // bytes of a span's end
}

func (n *node) Left(context.Context, uint32, []byte, hlc.Timestamp) (bool, []storage.Span, error) {
	return n.left, []storage.Span{{Lower: []byte("a"), Upper: append([]byte("b"), make([]byte, n.wide)...)}}, nil
}

func (n *node) wipe(_ context.Context, spans []storage.Span) error {
	if n.disk == nil {
		n.wiped += len(spans)
	}
	return n.disk
}

func newNodes(t *testing.T) (nodes []*node) {
	view := kit.Cluster(t, kit.Members(3), 3).View()
	for i := range 3 {
		n := &node{left: true}
		var err error
		n.Surveyor, err = New(Env{
			Self: kit.Node(i + 1), View: func() *schema.View { return view }, Store: n, Wipe: n.wipe,
			Horizon: func(token.RangeID) int64 { return n.horizon },
			Blocked: func() []Waiting { return []Waiting{{Node: kit.Node(3), Why: "does not respond"}} },
			Call: func(ctx context.Context, to ring.NodeID, kind string, body []byte) ([]byte, error) {
				other := nodes[to[0]-1]
				if kind != Call || other.down {
					return nil, errors.New("nobody is there")
				}
				return other.Answer(ctx, body)
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// TestErased: a partition is gone when all members say so, and each does after its horizon has
// passed the deletion, its rows are dropped, and its files were wiped since.
func TestErased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newNodes(t)
		d := Deleted{Table: 1, Partition: []byte("harbour/tugs"), At: hlc.FromTime(time.Unix(100, 5000))}
		wants := func(when string, want map[int]string) {
			t.Helper()
			waiting, err := nodes[0].Erased(t.Context(), d)
			if err != nil || len(waiting) != len(want) {
				t.Errorf("%s: %+v, %v", when, waiting, err)
			}
			for _, w := range waiting {
				if want[int(w.Node[0])] != w.Why {
					t.Errorf("%s: node %d %q, want %q", when, w.Node[0], w.Why, want[int(w.Node[0])])
				}
			}
		}
		step := func() {
			for _, n := range nodes {
				if _, err := n.Step(t.Context()); err != nil && n.disk == nil {
					t.Error(err)
				}
			}
		}
		const keeps, drops, rewrites, silent = "keeps tombstones until no node can resurrect the deleted data", "is about to drop its rows", "is rewriting its files", "does not respond"
		nodes[2].down = true
		wants("a node is down", map[int]string{1: keeps, 2: keeps, 3: silent})
		nodes[2].down = false
		for _, n := range nodes {
			n.horizon = 99
		}
		nodes[0].horizon, nodes[1].horizon, nodes[2].horizon = 100, 100, 100
		wants("the horizon has passed", map[int]string{1: drops, 2: drops, 3: drops})
		step()
		if nodes[0].wiped > 0 {
			t.Error("files are wiped while rows are there")
		}
		nodes[0].left, nodes[1].left, nodes[2].left = false, false, false
		wants("the rows are dropped", map[int]string{1: rewrites, 2: rewrites, 3: rewrites})
		nodes[1].disk = errors.New("a disk fails")
		step()
		wants("a disk fails", map[int]string{2: "cannot rewrite its files: a disk fails"})
		nodes[1].disk = nil
		step()
		wants("all is done", nil)
		nodes[2].down = true
		wants("a node is down again", map[int]string{3: silent})
		if nodes[0].wiped != 1 {
			t.Errorf("%d spans were wiped", nodes[0].wiped)
		}
		time.Sleep(2 * wipesFor)
		step()
		if len(nodes[0].wipes) > 0 {
			t.Error("what nobody asks about is remembered")
		}
	})
}

// TestErasureWaitsForANewReplica: a pack that is on its way may hold a row that the check has not seen.
func TestErasureWaitsForANewReplica(t *testing.T) {
	cluster := kit.Cluster(t, kit.Members(2), 2).Announce(ring.Plan{Join: []ring.Member{kit.Member(3)}}).Advance()
	nodes := newNodes(t)
	at := hlc.FromTime(time.Unix(100, 0))
	waits := func(n *node) (ofStream, ofPrefix bool) {
		n.env.View = cluster.View
		n.env.Names = &oneName{n, true}
		n.horizon, n.left = 100, false
		for range 3 {
			ofStream = len(n.look(t.Context(), Deleted{Table: 1, Partition: []byte("web/a"), At: at})) > 0
			ofPrefix = len(n.lookAtPrefix(DeletedPrefix{Table: 1, Prefix: []byte("web/"), At: at})) > 0
			if _, err := n.Step(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		return ofStream, ofPrefix
	}
	if ofStream, ofPrefix := waits(nodes[0]); ofStream || ofPrefix {
		t.Errorf("a source waits: %v, %v", ofStream, ofPrefix)
	}
	if ofStream, ofPrefix := waits(nodes[2]); !ofStream || !ofPrefix {
		t.Errorf("the new replica waits: %v, %v", ofStream, ofPrefix)
	}
	cluster = cluster.Advance()
	if ofStream, ofPrefix := waits(nodes[2]); ofStream || ofPrefix {
		t.Errorf("after the cutover, the new replica waits: %v, %v", ofStream, ofPrefix)
	}
}

// TestErasuresAreBounded: a partition may have lain in thousands of windows, so what is remembered
// of many takes no more than some memory, and they go one after the other.
func TestErasuresAreBounded(t *testing.T) {
	n := newNodes(t)[0]
	n.horizon, n.left, n.wide = 100, false, spansMax/10
	todo := map[byte]bool{}
	for i := range byte(30) {
		todo[i] = true
	}
	rounds := 0
	for ; len(todo) > 0 && rounds < 10; rounds++ {
		waiting := 0
		for i := range todo {
			if w := n.look(t.Context(), Deleted{Table: 1, Partition: []byte{i}, At: 1}); len(w) == 0 {
				delete(todo, i)
			} else if w[0].Why == "is rewriting its files" {
				waiting++
			}
		}
		if waiting > 10 {
			t.Errorf("%d are remembered at once", waiting)
		}
		if _, err := n.Step(t.Context()); err != nil {
			t.Error(err)
		}
	}
	if len(todo) > 0 || n.held != 0 {
		t.Errorf("%d are left after %d rounds, %d bytes are held", len(todo), rounds, n.held)
	}
}
