package hinted

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// threeNodes all hold everything. A test is about the first one's hints.
func threeNodes(tb testing.TB) kit.Catalog {
	tb.Helper()
	return kit.Cluster(tb, kit.Members(3), 3, kit.Rows)
}

// groupOf is a group with rows of the partitions of some numbers; the first number
// names the group.
func groupOf(born hlc.Timestamp, numbers ...int) *wire.Group {
	g := &wire.Group{Version: 1, Born: born, Count: len(numbers)}
	for _, n := range numbers {
		g.Entries = append(g.Entries, kit.Rows.Entry(fmt.Sprint("p", n), n, int64(born), strings.Repeat("v", 100))...)
	}
	return g
}

// numbersIn is the inverse of groupOf.
func numbersIn(tb testing.TB, entries []byte) []int {
	tb.Helper()
	var numbers []int
	for rest := entries; len(rest) > 0; {
		key, _, next, err := record.NextEntry(rest)
		if err != nil {
			tb.Fatal(err)
		}
		k, err := record.ParseKey(key)
		if err != nil {
			tb.Fatal(err)
		}
		var n int
		if _, err := fmt.Sscanf(string(k.Partition), "p%d", &n); err != nil {
			tb.Fatal(err)
		}
		numbers, rest = append(numbers, n), next
	}
	return numbers
}

func rangeOf(n int) token.RangeID { return token.Of(fmt.Appendf(nil, "p%d", n)).Range() }

// delivery is a group that a fake replica was sent, and its answer.
type delivery struct {
	to      ring.NodeID
	numbers []int
	group   wire.Group
	code    wire.Code
	at      time.Time
}

// loss is a call of OnDrop.
type loss struct {
	target ring.NodeID
	ranges []token.RangeID
	tables []uint32
}

// world is a Handoff over an engine in memory, with fake replicas around it.
type world struct {
	unfit    atomic.Bool  // nothing can be appended again
	appended atomic.Int64 // groups that were

	tb      testing.TB
	fs      vfs.FS
	cfg     Config
	engine  *storage.Engine
	h       *Handoff
	metrics *prometheus.Registry
	view    atomic.Pointer[schema.View]
	stop    func()
	ahead   time.Duration // the clock that hints are aged by, of the machine's

	mu      sync.Mutex // guards the fields below
	dead    map[ring.NodeID]bool
	answer  func(to ring.NodeID, g *wire.Group) wire.Verdict // nil: OK
	latency time.Duration
	sent    []delivery
	losses  []loss
}

func testConfig() Config {
	cfg := DefaultConfig()
	cfg.SegmentBytes, cfg.ReplayBytes = 4<<10, 1<<10
	return cfg
}

// openWorld opens the stores on fs and the hints in them; node 1 is this node.
func openWorld(tb testing.TB, fs vfs.FS, cfg Config) *world {
	tb.Helper()
	w := &world{tb: tb, fs: fs, cfg: cfg, dead: map[ring.NodeID]bool{}}
	w.view.Store(threeNodes(tb).View())
	w.open()
	return w
}

func (w *world) open() {
	w.tb.Helper()
	w.engine = kit.Open(w.tb, w.fs, kit.Store())
	w.metrics = prometheus.NewRegistry()
	var err error
	w.h, err = New(w.cfg, Env{
		Hints: w.engine.Hints(), Self: kit.Node(1), View: w.view.Load,
		Alive: func(id ring.NodeID) bool { w.mu.Lock(); defer w.mu.Unlock(); return !w.dead[id] },
		Apply: w.apply, AppendAgain: w.appendAgain,
		OnDrop: func(target ring.NodeID, ranges []token.RangeID, tables []uint32) {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.losses = append(w.losses, loss{target, ranges, tables})
		},
		Physical: func() time.Time { return time.Now().Add(w.ahead) },
		Logger:   kit.Logger(), Registerer: w.metrics,
	})
	if err != nil {
		w.tb.Fatal(err)
	}
}

// apply is the fake replicas.
func (w *world) apply(to ring.NodeID, g *wire.Group, deadline time.Time, sink wire.Sink, tag uint32) {
	w.mu.Lock()
	own := *g
	own.Entries = append([]byte{}, g.Entries...)
	v := wire.Verdict{}
	switch {
	case w.dead[to]:
		v.Code = wire.Unreachable
	case w.answer != nil:
		v = w.answer(to, &own)
	}
	w.sent = append(w.sent, delivery{to, numbersIn(w.tb, own.Entries), own, v.Code, time.Now()})
	latency := w.latency
	w.mu.Unlock()
	if time.Until(deadline) <= 0 {
		w.tb.Error("sent with a deadline in the past")
	}
	if latency == 0 {
		sink.Done(tag, v)
		return
	}
	time.AfterFunc(latency, func() { sink.Done(tag, v) })
}

// run starts Run; w.stop ends it.
func (w *world) run() {
	ctx, cancel := context.WithCancel(w.tb.Context())
	ended := make(chan error, 1)
	go func() { ended <- w.h.Run(ctx) }()
	w.stop = func() {
		cancel()
		if err := <-ended; err != nil {
			w.tb.Error(err)
		}
		w.stop = func() {}
	}
}

func (w *world) close() {
	w.tb.Helper()
	if w.stop != nil {
		w.stop()
	}
	if err := w.engine.Close(); err != nil {
		w.tb.Error(err)
	}
}

// reopen ends the node in order, and starts it on the same disk.
func (w *world) reopen() {
	w.tb.Helper()
	w.close()
	w.open()
}

func (w *world) appendAgain(_ context.Context, groups []wire.Group) error {
	if w.unfit.Load() {
		return errors.New("this node's clock is off")
	}
	w.appended.Add(int64(len(groups)))
	return nil
}

func (w *world) setDead(dead bool, nodes ...int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, i := range nodes {
		w.dead[kit.Node(i)] = dead
	}
}

func (w *world) setAnswer(f func(to ring.NodeID, g *wire.Group) wire.Verdict) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.answer = f
}

// drain waits until nothing is kept, in memory or on disk.
func (w *world) drain() {
	w.tb.Helper()
	for end := time.Now().Add(time.Hour); w.h.busy(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			w.tb.Errorf("hints are left: %+v", w.h.Status())
			return
		}
	}
}

// busy reports whether hints are kept or replayed.
func (h *Handoff) busy() bool {
	// The buffer first: from it hints go to the queues, never back.
	if h.buffer.size(Plain)+h.buffer.size(Counted) > 0 {
		return true
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.ContainsFunc(h.order, func(q *queue) bool { return q.running || q.hints > 0 })
}

// oldestCounted returns a timestamp that no counted hint was born before, as close
// to the smallest as segments tell. ok is false if none is held.
func (h *Handoff) oldestCounted() (born hlc.Timestamp, ok bool) {
	h.buffer.mu.Lock()
	born = min(h.buffer.next.born, h.buffer.writing)
	h.buffer.mu.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()
	born = min(born, h.oldestStored())
	return born, born != never
}

// delivered lists the groups' first numbers that a node has acknowledged, in order.
func (w *world) delivered(to ring.NodeID) []int {
	w.mu.Lock()
	defer w.mu.Unlock()
	var numbers []int
	for _, d := range w.sent {
		if d.to == to && d.code == wire.OK {
			numbers = append(numbers, d.numbers[0])
		}
	}
	return numbers
}

// hold holds a group and waits for the verdict.
func (w *world) hold(target ring.NodeID, g *wire.Group) wire.Verdict {
	a := make(wire.Verdicts, 1)
	w.h.Hold(target, g, a, 0)
	return <-a
}

// keys counts what the store has of hints and summaries.
func (w *world) keys() (hints, summaries int) {
	w.tb.Helper()
	count := func(from, to byte) (n int) {
		err := w.engine.Hints().Scan([]byte{from}, []byte{to}, func([]byte, []byte) bool { n++; return true })
		if err != nil {
			w.tb.Error(err)
		}
		return n
	}
	return count(1, 3), count(3, 4)
}

// value reads a metric.
func (w *world) value(name string, labels ...string) float64 {
	w.tb.Helper()
	return kit.Metric(w.tb, w.metrics, "dunlin_hinted_"+name, labels...)
}

// bubble runs a test in virtual time.
func bubble(t *testing.T, cfg Config, f func(t *testing.T, w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := openWorld(t, vfs.NewMem(), cfg)
		f(t, w)
		w.close()
	})
}

func now() hlc.Timestamp { return hlc.FromTime(time.Now()) }
