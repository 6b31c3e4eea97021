package antientropy

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/google/uuid"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/antientropy/tree"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/internal/test/crashfs"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// everything is no limit.
var everything = tree.Limits{Rows: 1 << 30, Time: time.Hour}

// cluster is some replicas with anti-entropy, wired by calls.
type cluster struct {
	catalog kit.Catalog // that they begin with
	nodes   []*node
	cfg     Config
	// intercept, if set, sees each call before its handler; an error ends it.
	intercept func(from, to int, kind string, body []byte) error

	mu    sync.Mutex // guards the fields below
	rows  int        // that travelled
	calls map[string]int
	bytes map[string]int // of questions and answers, by kind
}

// node is one of them.
type node struct {
	*replica.Replica
	ae     *AntiEntropy
	engine *storage.Engine
	fs     vfs.FS
	number int // from 0
	id     ring.NodeID
	view   *schema.View
	hints  fakeHints
	sums   sumWatch
	behind atomic.Bool // what its readings say
	purge  time.Time   // it exchanges with the others about purging again

	registry *prometheus.Registry
}

func newCluster(tb testing.TB, nodes int, change func(*Config)) *cluster {
	tb.Helper()
	c := &cluster{catalog: kit.Cluster(tb, kit.Members(nodes), nodes, kit.Rows, kit.Days), cfg: DefaultConfig(), calls: map[string]int{}, bytes: map[string]int{}}
	c.cfg.BackgroundBytes, c.cfg.UrgentBytes = 1<<30, 1<<30
	if change != nil {
		change(&c.cfg)
	}
	v := c.catalog.View()
	for i := range nodes {
		n := &node{number: i, id: kit.Node(i + 1), fs: crashfs.New(), view: v}
		c.nodes = append(c.nodes, n)
		c.open(tb, n)
	}
	tb.Cleanup(func() {
		for _, n := range c.nodes {
			n.close(tb)
		}
	})
	return c
}

// open starts a node over what its file system has.
func (c *cluster) open(tb testing.TB, n *node) {
	tb.Helper()
	n.engine = kit.Open(tb, n.fs, kit.Store())
	logger := kit.Logger()
	var err error
	n.Replica, err = replica.New(replica.DefaultConfig(), replica.Env{
		Engine: n.engine, Self: n.id, View: func() *schema.View { return n.view },
		CatchUp: func(context.Context, ring.NodeID, uint64) error { return errors.New("not expected") },
		Logger:  logger, Registerer: prometheus.NewRegistry(),
	})
	if err != nil {
		tb.Fatal(err)
	}
	n.registry = prometheus.NewRegistry()
	clock := hlc.New(time.Now, 0, time.Hour)
	clock.Raise(hlc.FromTime(time.Now().Add(1e6 * time.Hour)))
	n.ae, err = New(c.cfg, Env{
		Self: n.id, Replica: n.Replica, Leaves: n.Leaves, Fence: n.Fence, Purger: n.Purger, Gaps: unfilled{n.Quarantine}, Watermark: n.Watermark, Sums: lagging{n.Sums, &n.behind},
		WantedBaselines: n.Sums.WantedBaselines,
		ReceivePacks:    func(v *schema.View) (Reception, error) { return n.Replica.ReceivePacks(v) },
		Hints:           &n.hints, Engine: n.engine, Clock: trusted{clock},
		Call: func(ctx context.Context, to ring.NodeID, kind string, body []byte) ([]byte, error) {
			return c.call(ctx, n.number, int(to[0])-1, kind, body)
		},
		Abstains: n.Abstentions.Until, Logger: logger, Registerer: n.registry,
	})
	if err != nil {
		tb.Fatal(err)
	}
}

// unfilled leaves the filling of gaps to the test.
type unfilled struct{ Gaps }

func (unfilled) All() []storage.Gap { return nil }

// trusted is a clock that needs no other.
type trusted struct{ *hlc.Clock }

func (c trusted) Confirmed() hlc.Timestamp { return hlc.FromTime(c.Physical()) }

// fakeHints has a floor of its own, if it is not 0.
type fakeHints struct{ floor hlc.Timestamp }

func (h *fakeHints) Promise(limit hlc.Timestamp) (hlc.Timestamp, error) {
	if h.floor > 0 {
		return min(h.floor, limit), nil
	}
	return limit, nil
}

func (*fakeHints) Oldest(ring.NodeID) (hlc.Timestamp, bool) { return 0, false }

func (n *node) close(tb testing.TB) {
	n.Close()
	if err := n.engine.Close(); err != nil {
		tb.Error(err)
	}
}

func (c *cluster) call(ctx context.Context, from, to int, kind string, body []byte) ([]byte, error) {
	c.count(kind, len(body), 1, 0)
	if c.intercept != nil {
		if err := c.intercept(from, to, kind, body); err != nil {
			return nil, err
		}
	}
	answer, err := c.nodes[to].ae.Handle(ctx, c.nodes[from].id, kind, body)
	rows := 0
	if kind == message.Rows && err == nil {
		if m, err := message.DecodeRowsAnswer(answer); err == nil {
			for rest := m.Rows; len(rest) > 0; rows++ {
				_, _, rest, _ = record.NextEntry(rest)
			}
		}
	}
	c.count(kind, len(answer), 0, rows)
	return answer, err
}

// count adds to what was said.
func (c *cluster) count(kind string, bytes, calls, rows int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.bytes[kind] += bytes
	c.calls[kind] += calls
	c.rows += rows
}

// verified is when the comparison began that last verified a range with a peer; zero if none has.
func (n *node) verified(id token.RangeID, peer int) time.Time {
	began, ok := n.ae.ledger.Verified(n.view, n.view.Ring.PlacementName(0), id, kit.Node(peer+1))
	if !ok {
		return time.Time{}
	}
	return began
}

// work is what a node does: anti-entropy, and now and then something for purging.
func (n *node) work(ctx context.Context, tb testing.TB) {
	var purging sync.WaitGroup
	purging.Go(func() {
		for ; conc.Sleep(ctx, time.Until(n.purge)) == nil; n.purge = time.Now().Add(n.ae.cfg.Purge.Every) {
			// An exchange that is due just as the work ends would be cut short, or not, by the order of two
			// timers. It is left to the next work.
			if end, limited := ctx.Deadline(); limited && !time.Now().Before(end) {
				return
			}
			if _, err := n.ae.Purge(ctx); err != nil && ctx.Err() == nil {
				tb.Errorf("node %d: %v", n.number, err)
			}
		}
	})
	if err := n.ae.Run(ctx); err != nil {
		tb.Errorf("node %d: %v", n.number, err)
	}
	purging.Wait()
}

// run lets all nodes work for some time.
func (c *cluster) run(tb testing.TB, d time.Duration) {
	tb.Helper()
	runAll(tb, d, c.nodes...)
}

// alone lets one node work for some time.
func (n *node) alone(tb testing.TB, d time.Duration) {
	tb.Helper()
	runAll(tb, d, n)
}

func runAll(tb testing.TB, d time.Duration, nodes ...*node) {
	tb.Helper()
	ctx, cancel := context.WithTimeout(tb.Context(), d)
	defer cancel()
	var all sync.WaitGroup
	for _, n := range nodes {
		all.Go(func() { n.work(ctx, tb) })
	}
	all.Wait()
}

// start lets all nodes work until stop is called. Each run begins to count deferrals anew, so
// what does not settle is compared only in a long one.
func (c *cluster) start(tb testing.TB) (stop func()) {
	tb.Helper()
	ctx, cancel := context.WithCancel(tb.Context())
	var all sync.WaitGroup
	for _, n := range c.nodes {
		all.Go(func() { n.work(ctx, tb) })
	}
	return func() {
		cancel()
		all.Wait()
	}
}

// until lets all nodes work until a condition holds, and returns how long that took.
func (c *cluster) until(tb testing.TB, most time.Duration, holds func() bool) time.Duration {
	tb.Helper()
	began, stop := time.Now(), c.start(tb)
	for !holds() && time.Since(began) < most {
		time.Sleep(10 * time.Millisecond)
	}
	took := time.Since(began)
	stop()
	if took >= most {
		tb.Errorf("not done after %s", most)
	}
	return took
}

// apply writes fragments, as soon as the store has room.
func (n *node) apply(tb testing.TB, entries ...[]byte) {
	tb.Helper()
	done := make(verdicts, 1)
	for {
		n.Apply(kit.Node(1), wire.Group{Version: n.View().Version.Number, Born: hlc.FromTime(time.Now()), Count: len(entries), Entries: bytes.Join(entries, nil)}, time.Time{}, done, 0)
		switch v := <-done; v.Code {
		case wire.OK:
			return
		case wire.Overloaded:
			time.Sleep(10 * time.Millisecond)
		default:
			tb.Fatalf("apply: %v", v.Err())
		}
	}
}

// content digests everything that a node holds, by key, in canonical form.
func (n *node) content(tb testing.TB) map[string]record.Digest {
	tb.Helper()
	all := map[string]record.Digest{}
	n.walk(tb, everyRange(), func(key, _ []byte, sum record.Digest, counts bool) {
		if counts {
			all[string(key)] = sum
		}
	})
	return all
}

// walk visits everything that a node holds of some ranges.
func (n *node) walk(tb testing.TB, ids []token.RangeID, visit func(key, fragment []byte, sum record.Digest, counts bool)) {
	tb.Helper()
	w := tree.NewWalker(n.engine)
	for _, id := range ids {
		leaves, err := n.Leaves.InRange(tb.Context(), id)
		if err != nil {
			tb.Fatal(err)
		}
		for _, l := range leaves {
			_, err := w.Walk(tree.Span{Leaf: l.Leaf}, tree.Form{}, everything, func(key, fragment []byte, sum record.Digest, counts bool) bool {
				visit(key, fragment, sum, counts)
				return true
			})
			if err != nil {
				tb.Fatal(err)
			}
		}
	}
}

// checkClean hashes every leaf anew and compares it with the record of it.
func (n *node) checkClean(tb testing.TB) (clean int) {
	tb.Helper()
	w := tree.NewWalker(n.engine)
	for id := range token.RangeID(token.Ranges) {
		leaves, err := n.Leaves.InRange(tb.Context(), id)
		if err != nil {
			tb.Fatal(err)
		}
		for _, l := range leaves {
			fresh, err := readLeaf(w, l.Leaf)
			if err != nil {
				tb.Fatal(err)
			}
			if !l.Clean {
				continue
			}
			clean++
			if want := n.sums.expected(l.LeafContent); !fresh.Equal(&want) {
				tb.Errorf("node %d: leaf %+v is called clean, with other content: recorded %+v, read %+v", n.number, l.Leaf, l.LeafContent, fresh)
			}
		}
	}
	return clean
}

func (c *cluster) checkEqual(tb testing.TB) {
	tb.Helper()
	first := c.nodes[0].content(tb)
	for _, n := range c.nodes[1:] {
		if other := n.content(tb); !maps.Equal(first, other) {
			tb.Errorf("node 0 holds %d keys, node %d %d, or they differ", len(first), n.number, len(other))
		}
	}
}

func (n *node) counter(c prometheus.Collector) int { return int(testutil.ToFloat64(c)) }

// eventKey is a row of dunlin.events.
func eventKey(tb testing.TB, stream string, number int) []byte {
	tb.Helper()
	shape := schema.Builtin(1, "dc1").Tables[0].Shape()
	id := uuid.UUID{0: 0x58, 1: 0xe0, 3: byte(number), 4: 0xc2, 5: 0x34, 6: 0x11, 7: 0xea, 8: 0x80}
	suffix, err := shape.AppendSuffix(nil, id[:])
	if err != nil {
		tb.Fatal(err)
	}
	k, err := shape.AppendRowKey(nil, token.Of([]byte(stream)), []byte(stream), suffix)
	if err != nil {
		tb.Fatal(err)
	}
	return k
}
