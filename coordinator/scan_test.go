package coordinator

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/coordinator/internal/fanout"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// store gives entries to one replica, in one group.
func (r *replicas) store(t interface{ Errorf(string, ...any) }, node int, entries ...[]byte) {
	if len(entries) == 0 {
		return
	}
	slices.SortStableFunc(entries, func(a, b []byte) int {
		a, _, _, _ = record.NextEntry(a)
		b, _, _, _ = record.NextEntry(b)
		return bytes.Compare(a, b)
	})
	g := wire.Group{Version: r.current().Version.Number, Born: hlc.FromTime(time.Now()), Count: len(entries), Entries: slices.Concat(entries...)}
	heard := make(wire.Verdicts, 1)
	r.Apply(r.nodes[node].id, &g, time.Now().Add(time.Minute), heard, 0)
	if v := <-heard; v.Code != wire.OK {
		t.Errorf("node %d: %v", node, v.Err())
	}
}

// fill gives the partitions p0, p1 and so on to all their replicas.
func (r *replicas) fill(tb testing.TB, partitions, rows int) {
	entries := make([][][]byte, len(r.nodes))
	for i := range partitions * rows {
		name := fmt.Sprint("p", i/rows)
		entry := kit.Rows.Entry(name, i%rows, 1, "v")
		for _, n := range r.current().Ring.Writers(0, token.Of([]byte(name)).Range()) {
			entries[n] = append(entries[n], entry)
		}
	}
	for n := range entries {
		r.store(tb, n, entries[n]...)
	}
}

func (r *replicas) everything(level quorum.Level) ScanRequest {
	return ScanRequest{Table: r.current().Table(kit.Rows.ID), First: token.Min, Last: token.Max, Options: ReadOptions{Level: level}}
}

// scanAll pages to the end, through one node after the other.
func (r *replicas) scanAll(t *testing.T, q ScanRequest, want int) (pages int) {
	t.Helper()
	rows := 0
	for more := true; more; pages++ {
		page, err := r.nodes[pages%len(r.nodes)].coordinator.Scan(t.Context(), &q)
		if err != nil {
			t.Fatal(err)
		}
		rows, more, q.After = rows+int(page.Count), page.More, page.End
	}
	if rows != want {
		t.Errorf("%d rows, want %d", rows, want)
	}
	return pages
}

func (r *replicas) total(t *testing.T, metric string) (sum float64) {
	for _, n := range r.nodes {
		sum += kit.Metric(t, n.metrics, metric)
	}
	return sum
}

func TestScanAsksEachNodeOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplicas(t, 7, 3, nil)
		r.fill(t, 50, 2)
		for _, level := range []quorum.Level{quorum.One, quorum.LocalOne, quorum.Two, quorum.Quorum, quorum.EachQuorum, quorum.All} {
			r.scanAll(t, r.everything(level), 100)
			for i, n := range r.nodes {
				if n.reads > 1 {
					t.Errorf("%s: node %d was asked %d times", level, i, n.reads)
				}
				n.reads = 0
			}
		}
	})
}

// TestScanAsksTheFewestNodes: any three of five nodes have a range to themselves.
func TestScanAsksTheFewestNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplicas(t, 5, 3, nil)
		r.fill(t, 3, 1)
		for range 20 {
			for level, want := range map[quorum.Level]int{quorum.One: 3, quorum.Quorum: 4} {
				r.scanAll(t, r.everything(level), 3)
				asked := 0
				for _, n := range r.nodes {
					asked, n.reads = asked+n.reads, 0
				}
				if asked != want {
					t.Fatalf("%s: %d nodes were asked, want %d", level, asked, want)
				}
			}
		}
	})
}

// TestLongScansAskSparesOnlyForWhoIsSlowerThanUsual: else much work would be done twice.
func TestLongScansAskSparesOnlyForWhoIsSlowerThanUsual(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const usual = 200 * time.Millisecond
		r := newReplicas(t, 3, 3, nil)
		r.fill(t, 3, 1)
		for _, n := range r.nodes {
			n.delay = usual
		}
		for range 10 {
			r.scanAll(t, r.everything(quorum.Quorum), 3)
		}
		if spares := r.total(t, "dunlin_coordinator_hedges_total"); spares != 1 {
			t.Errorf("%v spares were asked, want one for the first scan", spares)
		}
		r.nodes[0].behave(func(n *node) { n.hangs = true })
		began := time.Now()
		if r.scanAll(t, r.everything(quorum.Quorum), 3); time.Since(began) > 3*usual {
			t.Errorf("with a node that hangs: %s", time.Since(began))
		}
	})
}

// TestPagingReadsLittleInVain: the work grows neither with the nodes nor with the pages.
func TestPagingReadsLittleInVain(t *testing.T) {
	const rows = 12_000
	for _, partitions := range []int{rows, 400, 12} {
		synctest.Test(t, func(t *testing.T) {
			r := newReplicas(t, 9, 3, nil)
			r.fill(t, partitions, rows/partitions)
			q := r.everything(quorum.Quorum)
			q.MaxRows = 200
			pages := float64(r.scanAll(t, q, rows))
			times, legs := r.total(t, "dunlin_replica_read_rows_total")/(2*rows), r.total(t, "dunlin_coordinator_scan_legs_total")/pages
			t.Logf("%d partitions: a row is read %.2f times as often as the level needs, in %.1f legs a page", partitions, times, legs)
			if times > 2 || legs > 6 || r.total(t, "dunlin_coordinator_scan_raw_legs_total") > 0 {
				t.Error("that is too much, or equal replicas were merged")
			}
		})
	}
}

func TestScanGoesOnWithoutAReplica(t *testing.T) {
	for name, c := range map[string]struct {
		fault func(*node)
		atAll any
	}{
		"dead":    {func(n *node) { n.dead = true }, new(*quorum.UnavailableError)},
		"hangs":   {func(n *node) { n.hangs = true }, new(*quorum.TimeoutError)},
		"refuses": {func(n *node) { n.refuses = &wire.Verdict{Code: wire.Overloaded} }, new(*quorum.OverloadedError)},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newReplicas(t, 5, 3, nil)
			r.fill(t, 100, 3)
			r.nodes[1].behave(c.fault)
			for _, level := range []quorum.Level{quorum.Quorum, quorum.One} {
				q := r.everything(level)
				q.MaxRows = 40
				r.scanAll(t, q, 300)
			}
			q := r.everything(quorum.All)
			if _, err := r.nodes[0].coordinator.Scan(t.Context(), &q); !errors.As(err, c.atAll) {
				t.Errorf("%s, at all: %v", name, err)
			}
		})
	}
}

// TestScanGoesAroundGaps: no replica has all ranges, but each range has a quorum.
func TestScanGoesAroundGaps(t *testing.T) {
	r := newReplicas(t, 3, 3, nil)
	r.fill(t, 30, 2)
	damage := func(node int, partition string) {
		id, key := r.nodes[node].id, kit.Rows.Key(partition, 1)
		gap := storage.Gap{Span: storage.Span{Lower: key, Upper: kit.Rows.Key(partition, 2)}, Stage: storage.Damaged}
		engine := r.by[id].Engine()
		gaps, err := json.Marshal(append(r.by[id].Quarantine.All(), gap))
		if err := errors.Join(err, engine.Meta().Set("replica/gaps", gaps), engine.Cut(gap.Lower, gap.Upper)); err != nil {
			t.Fatal(err)
		}
		r.by[id], err = replica.New(replica.DefaultConfig(), replica.Env{ // which finds the gap when it starts
			Engine: engine, Self: id, View: r.current, CatchUp: r.nodes[node].coordinator.env.CatchUp, Logger: kit.Logger(), Registerer: prometheus.NewRegistry(),
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(r.by[id].Close)
	}
	for i := range r.nodes {
		damage(i, fmt.Sprint("p", i))
	}
	q := r.everything(quorum.Quorum)
	for _, q.MaxRows = range []int{7, 0} {
		r.scanAll(t, q, 60)
	}
	damage(1, "p0")
	r.scanAll(t, r.everything(quorum.One), 60)
	if _, err := r.nodes[0].coordinator.Scan(t.Context(), &q); !errors.As(err, new(*quorum.UnavailableError)) {
		t.Errorf("with one replica of a range: %v", err)
	}
}

// TestScanOfNothingEndsInTime: where nothing passes, pages are empty rather than late.
func TestScanOfNothingEndsInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplicas(t, 3, 3, func(c *replica.Config) { c.MaxLooked = 10 })
		r.fill(t, 4, 100)
		for _, n := range r.nodes {
			n.delay = 10 * time.Millisecond
		}
		q := r.everything(quorum.Quorum)
		q.Filter, q.Options.Timeout = []schema.Condition{{Column: kit.Column, Values: [][]byte{[]byte("other")}}}, 100*time.Millisecond
		if pages := r.scanAll(t, q, 0); pages < 5 {
			t.Errorf("%d pages", pages)
		}
	})
}

// TestScanPassesMissedDeletionsQuickly: a page of one row does not take a leg for each row
// that one replica still has.
func TestScanPassesMissedDeletionsQuickly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplicas(t, 2, 2, nil)
		r.fill(t, 1, 2000)
		var deletions [][]byte
		for i := range 1999 {
			deletions = append(deletions, record.AppendEntry(nil, kit.Rows.Key("p0", i), (&record.Row{Deletion: record.Deletion{Timestamp: 2, Seconds: 1}}).Append(nil)))
		}
		r.store(t, 1, deletions...)
		q := r.everything(quorum.All)
		q.MaxRows = 1
		if r.scanAll(t, q, 1); r.nodes[0].reads > 4 {
			t.Errorf("%d legs", r.nodes[0].reads)
		}
	})
}

// writingBetween writes before each leg of a scan.
type writingBetween struct {
	*replicas
	write func()
}

func (w writingBetween) Scan(ctx context.Context, to ring.NodeID, q *wire.ScanRequest) (wire.ScanAnswer, error) {
	w.write()
	return w.replicas.Scan(ctx, to, q)
}

// TestPartitionsAreOfOneMoment: while mutations set the static row and all rows of a partition
// to one value, no answer has two, though legs end inside partitions.
func TestPartitionsAreOfOneMoment(t *testing.T) {
	r := newReplicas(t, 1, 1, func(c *replica.Config) { c.MaxLooked = 8 })
	mutate := func(at int64) {
		var entries [][]byte
		for _, p := range []string{"a", "b", "c"} {
			entries = append(entries, kit.Rows.HeadEntry(p, record.Head{Static: record.Row{Cells: []record.Cell{{Column: kit.Column, Timestamp: at}}}}))
			for i := range 4 {
				entries = append(entries, kit.Rows.Entry(p, i, at, "v"))
			}
		}
		r.store(t, 0, entries...)
	}
	c, q := r.nodes[0].coordinator, r.everything(quorum.One)
	var clock atomic.Int64
	write := func() { mutate(clock.Add(1)) }
	c.env.Peers = writingBetween{r, write}
	var writing sync.WaitGroup
	defer writing.Wait()
	for range 30 {
		writing.Go(write)
		page, err := c.Scan(t.Context(), &q)
		read, failed := c.Read(t.Context(), &ReadRequest{Table: q.Table, Partition: []byte("a"), Spans: []record.Span{{End: kit.Rows.Suffix(1)}, {Start: kit.Rows.Suffix(2)}}})
		if err := errors.Join(err, failed); err != nil {
			t.Fatal(err)
		}
		for _, p := range append(page.Partitions, Partition{Static: read.Static, Rows: read.Rows}) {
			if slices.ContainsFunc(p.Rows, func(row Row) bool { return row.Row.Newest() != p.Static.Newest() }) {
				t.Fatalf("%+v", p)
			}
		}
	}
}

// refusingRepairs refuses so many groups.
type refusingRepairs struct {
	*replicas
	left    int
	verdict wire.Verdict
}

func (r *refusingRepairs) Apply(to ring.NodeID, g *wire.Group, deadline time.Time, sink wire.Sink, tag uint32) uint32 {
	if r.left--; r.left >= 0 {
		sink.Done(tag, r.verdict)
		return 0
	}
	return r.replicas.Apply(to, g, deadline, sink, tag)
}

// TestARefusedRepairIsNoTimeout: between its answer and its repair, a replica hears that the
// table was altered, or loses its connection. The client is answered, unless that goes on.
func TestARefusedRepairIsNoTimeout(t *testing.T) {
	r := newReplicas(t, 2, 2, func(*replica.Config) {})
	c, q, next, at := r.nodes[0].coordinator, r.everything(quorum.All), *r.current(), int64(0)
	next.Version.Number++
	var view atomic.Pointer[schema.View]
	c.env.View = view.Load
	c.env.CatchUp = func(context.Context, ring.NodeID, uint64) error { view.Store(&next); return nil }
	for _, verdict := range []wire.Verdict{{Code: wire.StaleCatalog, Version: next.Version.Number}, {Code: wire.Unreachable}} {
		for refusals := 1; refusals <= 2; refusals++ {
			differ := func() {
				at++
				r.store(t, 0, kit.Rows.Entry("p", 1, at, "v"))
				view.Store(r.current())
				c.env.Peers = &refusingRepairs{r, refusals, verdict}
			}
			differ()
			_, read := c.Read(t.Context(), &ReadRequest{Table: q.Table, Partition: []byte("p"), Options: q.Options})
			differ()
			_, scan := c.Scan(t.Context(), &q)
			for _, err := range []error{read, scan} {
				if refusals == 1 && err != nil || refusals == 2 && !errors.As(err, new(*quorum.TimeoutError)) {
					t.Errorf("%d times %s: the read: %v; the scan: %v", refusals, verdict.Code, read, scan)
				}
			}
		}
	}
}

// TestAPartitionIsRepairedInOneGroup, though it is larger than others.
func TestAPartitionIsRepairedInOneGroup(t *testing.T) {
	cl := newCluster(t, 2, 2, func(c *Config, _ *Env) { c.GroupBytes = 1 })
	cl.nodes[0].apply(append(kit.Rows.Entry("p", 1, 1, "v"), kit.Rows.Entry("p", 2, 1, "v")...))
	if _, err := cl.nodes[0].read(t, quorum.All, "p"); err != nil || cl.nodes[1].applies != 1 {
		t.Errorf("a read: %d groups, %v", cl.nodes[1].applies, err)
	}
	p := newRepair(execution{c: cl.nodes[0].coordinator, view: cl.current()}, 1, 1, []fanout.Set{{}})
	for _, key := range [][]byte{kit.Rows.HeadKey("p"), kit.Rows.Key("p", 1), kit.Rows.Key("q", 1)} {
		p.add(repairTarget{}, key, nil)
	}
	if len(p.groups) != 2 || len(p.groups[0].entries) != 2 {
		t.Errorf("a scan: %+v", p.groups)
	}
}
