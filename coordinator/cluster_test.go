package coordinator

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/coordinator/tablemetrics"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

var _ Peers = (*transport.Transport)(nil)

// cluster is a set of nodes in memory. Each node's coordinator reaches all of
// them through it: it is their Peers and Liveness.
type cluster struct {
	nodes []*node

	mu    sync.Mutex // guards the rest
	view  *schema.View
	last  uint32          // id of a group
	waits map[uint32]bool // whose sinks have not heard
}

// node is one replica in memory: merged fragments by key, and how it behaves.
type node struct {
	id          ring.NodeID
	coordinator *Coordinator
	metrics     *prometheus.Registry

	mu       sync.Mutex // guards the fields below
	rows     map[string][]byte
	dead     bool          // not alive, nor reachable
	stuck    bool          // not alive, but reachable
	hangs    bool          // never answers
	delay    time.Duration // before it answers
	readOnly bool          // its disk is full: it takes only what frees space
	dropped  uint32        // a table that it knows to be dropped
	refuses  *wire.Verdict
	applies  int                 // groups that arrived
	kept     map[ring.NodeID]int // by target: rows that its coordinator left to hints
	held     map[ring.NodeID]int // by owner: rows that it was asked to hold
	largest  int                 // bytes of the largest of them that had several rows
	reads    int                 // questions that arrived
	unread   token.Set           // ranges that it cannot read
}

// behave changes a node's behaviour.
func (n *node) behave(f func(n *node)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f(n)
}

// newCluster starts nodes with coordinators in front of them.
func newCluster(tb testing.TB, nodes, factor int, change func(*Config, *Env)) *cluster {
	tb.Helper()
	return newClusterOf(tb, kit.Cluster(tb, kit.Members(nodes), factor, kit.Rows, kit.Days).View(), change)
}

// newClusterOf starts a node for each member.
func newClusterOf(tb testing.TB, view *schema.View, change func(*Config, *Env)) *cluster {
	tb.Helper()
	cl := &cluster{view: view, waits: map[uint32]bool{}}
	for i := range view.Ring.Members() {
		m := cl.view.Ring.Member(uint16(i))
		cl.nodes = append(cl.nodes, &node{id: m.ID, rows: map[string][]byte{}, metrics: prometheus.NewRegistry(),
			kept: map[ring.NodeID]int{}, held: map[ring.NodeID]int{}})
	}
	for _, n := range cl.nodes {
		clock := hlc.New(time.Now, 0, 5*time.Second)
		clock.Raise(hlc.FromTime(time.Now().Add(24 * time.Hour)))
		cfg := DefaultConfig()
		env := Env{
			Self: n.id, View: cl.current, Peers: cl, Liveness: cl, Clock: clock,
			CatchUp: func(context.Context, ring.NodeID, uint64) error { return errors.New("not expected") },
			Hints:   n,
			Rand:    rand.New(rand.NewPCG(1, 2)),
			Logger:  kit.Logger(), Registerer: n.metrics,
		}
		env.TableMetrics = tablemetrics.New(50, cl.current, func([]uint32) (map[uint32]uint64, error) { return nil, nil })
		n.metrics.MustRegister(env.TableMetrics)
		if change != nil {
			change(&cfg, &env)
		}
		var err error
		if n.coordinator, err = New(cfg, env); err != nil {
			tb.Fatal(err)
		}
	}
	return cl
}

func (cl *cluster) current() *schema.View {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	return cl.view
}

func (cl *cluster) adopt(v *schema.View) {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	cl.view = v
}

func (cl *cluster) node(id ring.NodeID) *node {
	for _, n := range cl.nodes {
		if n.id == id {
			return n
		}
	}
	return nil
}

// Alive implements Liveness.
func (cl *cluster) Alive(id ring.NodeID) bool {
	n := cl.node(id)
	n.mu.Lock()
	defer n.mu.Unlock()
	return !n.dead && !n.stuck
}

// Reachable implements Liveness.
func (cl *cluster) Reachable(id ring.NodeID) bool {
	n := cl.node(id)
	n.mu.Lock()
	defer n.mu.Unlock()
	return !n.dead
}

// hears reports, once, that the sink of a group is to hear now.
func (cl *cluster) hears(id uint32) bool {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	waits := cl.waits[id]
	delete(cl.waits, id)
	return waits
}

// GiveUp implements Peers.
func (cl *cluster) GiveUp(_ ring.NodeID, id uint32, sink wire.Sink, tag uint32) {
	if cl.hears(id) {
		sink.Done(tag, wire.Verdict{Code: wire.Timeout})
	}
}

// Apply implements Peers: the verdict comes from another goroutine.
func (cl *cluster) Apply(to ring.NodeID, g *wire.Group, deadline time.Time, sink wire.Sink, tag uint32) uint32 {
	cl.mu.Lock()
	cl.last++
	id := cl.last
	cl.waits[id] = true
	cl.mu.Unlock()
	cl.node(to).receive(g, deadline, func(v wire.Verdict) {
		if cl.hears(id) {
			sink.Done(tag, v)
		}
	})
	return id
}

// receive applies a group as the node behaves, and tells the verdict.
func (n *node) receive(g *wire.Group, deadline time.Time, tell func(wire.Verdict)) {
	entries, target, count := bytes.Clone(g.Entries), g.Target, g.Count
	n.mu.Lock()
	n.applies++
	if target != (ring.NodeID{}) {
		n.held[target] += count
		n.mu.Unlock()
		time.AfterFunc(0, func() { tell(wire.Verdict{}) })
		return
	}
	if g.Count > 1 {
		n.largest = max(n.largest, len(g.Entries))
	}
	wait, hangs := n.delay, n.hangs
	n.mu.Unlock()
	if left := time.Until(deadline); hangs || wait > left {
		time.AfterFunc(left, func() { tell(wire.Verdict{Code: wire.Timeout}) })
		if hangs {
			return
		}
		time.AfterFunc(wait, func() { n.apply(entries) })
		return
	}
	time.AfterFunc(wait, func() { tell(n.apply(entries)) })
}

func (n *node) apply(entries []byte) wire.Verdict {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.refuses != nil {
		return *n.refuses
	}
	for rest := entries; len(rest) > 0; {
		key, value, next, _ := record.NextEntry(rest)
		rest = next
		space, _ := record.KeySpace(key)
		switch table, _ := record.KeyTable(key); {
		case table == n.dropped:
			return wire.Verdict{Code: wire.UnknownTable}
		case n.readOnly && !record.Frees(space, value):
			return wire.Verdict{Code: wire.Failed, Detail: "the disk is full"}
		}
	}
	for rest := entries; len(rest) > 0; {
		key, value, next, err := record.NextEntry(rest)
		if err != nil {
			return wire.Verdict{Code: wire.Failed, Detail: err.Error()}
		}
		n.merge(key, value)
		rest = next
	}
	return wire.Verdict{}
}

// Keep implements Hints.
func (n *node) Keep(target ring.NodeID, g *wire.Group) {
	n.behave(func(n *node) { n.kept[target] += g.Count })
}

// merge stores a fragment; mu is held.
func (n *node) merge(key, value []byte) {
	space, _ := record.KeySpace(key)
	var m record.Merger
	m.Reset(space)
	if old, ok := n.rows[string(key)]; ok {
		m.Add(old)
	}
	m.Add(value)
	n.rows[string(key)] = m.Finish(nil)
}

// Read implements Peers.
func (cl *cluster) Read(ctx context.Context, to ring.NodeID, q *wire.ReadRequest) (wire.ReadAnswer, error) {
	n := cl.node(to)
	if err := n.arrive(ctx); err != nil {
		return wire.ReadAnswer{}, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	a := n.slice(cl.current().Table(q.Table), q)
	if q.Digest {
		digest, err := a.DigestAt(q.Now)
		if err != nil {
			return wire.ReadAnswer{}, err
		}
		a = wire.ReadAnswer{Digest: digest, Live: a.Live, More: a.More}
	}
	return a, nil
}

// arrive counts a question, and waits or fails as the node behaves.
func (n *node) arrive(ctx context.Context) error {
	n.mu.Lock()
	n.reads++
	wait, hangs, refuses := n.delay, n.hangs, n.refuses
	n.mu.Unlock()
	if hangs {
		<-ctx.Done()
		return (wire.Verdict{Code: wire.Timeout}).Err()
	}
	if wait > 0 {
		timer := time.NewTimer(wait)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-ctx.Done():
			return (wire.Verdict{Code: wire.Timeout}).Err()
		}
	}
	if refuses != nil {
		return refuses.Err()
	}
	return nil
}

// slice reads as storage does: rows in walk order with their tombstones, until
// enough are visible.
func (n *node) slice(t *schema.TableView, q *wire.ReadRequest) wire.ReadAnswer {
	var a wire.ReadAnswer
	var head record.Head
	var suffixes []string
	fragments := map[string][]byte{}
	for key, value := range n.rows {
		k, err := record.ParseKey([]byte(key))
		if err != nil || k.Table != t.ID || !bytes.Equal(k.Partition, q.Partition) {
			continue
		}
		if k.Space == record.SpaceHeads {
			a.Head = value
			if err := record.DecodeHead(value, &head); err != nil {
				panic(err)
			}
			continue
		}
		if q.Start != nil && bytes.Compare(k.Suffix, q.Start) < 0 || q.End != nil && bytes.Compare(k.Suffix, q.End) >= 0 {
			continue
		}
		suffixes = append(suffixes, string(k.Suffix))
		fragments[string(k.Suffix)] = value
	}
	slices.Sort(suffixes)
	if q.Reverse {
		slices.Reverse(suffixes)
	}
	for _, suffix := range suffixes {
		if a.Live >= q.MaxRows || len(a.Rows) >= q.MaxBytes {
			a.More = true
			break
		}
		var row record.Row
		if err := record.DecodeRow(fragments[suffix], &row); err != nil {
			panic(err)
		}
		if row.Visible(head.ShadowAt([]byte(suffix)), q.Now) {
			a.Live++
		}
		a.Rows = record.AppendEntry(a.Rows, []byte(suffix), fragments[suffix])
	}
	return a
}

// stored returns what the node holds.
func (n *node) stored() map[string]string {
	n.mu.Lock()
	defer n.mu.Unlock()
	rows := map[string]string{}
	for key, value := range n.rows {
		rows[key] = string(value)
	}
	return rows
}

// List implements Peers. All partitions of the test table are listed, though it has no windows.
func (cl *cluster) List(ctx context.Context, to ring.NodeID, q *wire.ListRequest) (wire.ListAnswer, error) {
	n := cl.node(to)
	if err := n.arrive(ctx); err != nil {
		return wire.ListAnswer{}, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	seen := map[string]bool{}
	for key := range n.rows {
		k, _ := record.ParseKey([]byte(key))
		if k.Table == q.Table && q.Ranges.Has(k.Token.Range()) && bytes.HasPrefix(k.Partition, q.Prefix) && bytes.Compare(k.Partition, q.After) > 0 {
			seen[string(k.Partition)] = true
		}
	}
	var a wire.ListAnswer
	listed := 0
	for _, name := range slices.Sorted(maps.Keys(seen)) {
		if a.More = listed == q.MaxRows; a.More {
			break
		}
		a.Through = []byte(name)
		if !n.unread.Has(token.Of(a.Through).Range()) || q.Unread {
			live := n.slice(cl.current().Table(q.Table), &wire.ReadRequest{Partition: a.Through, MaxRows: 1, MaxBytes: 1 << 20, Now: q.Now})
			if live.Live > 0 {
				a.Names = record.AppendEntry(a.Names, a.Through, nil)
				listed++
			}
		}
	}
	if !q.Unread {
		a.Missing = n.unread.And(q.Ranges)
	}
	return a, nil
}

// Scan implements Peers: only real replicas scan.
func (cl *cluster) Scan(context.Context, ring.NodeID, *wire.ScanRequest) (wire.ScanAnswer, error) {
	return wire.ScanAnswer{}, wire.Verdict{Code: wire.Failed, Detail: "not expected"}.Err()
}

// Changes implements Peers: only real replicas close the past.
func (cl *cluster) Changes(context.Context, ring.NodeID, *wire.ChangesRequest) (wire.ChangesAnswer, error) {
	return wire.ChangesAnswer{}, errors.New("not expected")
}

// write writes rows of the test table through a node's coordinator.
func (n *node) write(tb testing.TB, opts WriteOptions, change func(w *Write)) (*Result, error) {
	tb.Helper()
	ctx := tb.Context()
	w, err := n.coordinator.NewWrite(ctx, opts)
	if err != nil {
		return nil, err
	}
	change(w)
	return n.coordinator.Commit(ctx, w)
}

// put adds one row of the test table: a partition, a number, a value.
func put(tb testing.TB, w *Write, partition string, number int, value string) {
	tb.Helper()
	row := record.Row{
		Liveness: record.Liveness{Timestamp: int64(w.Timestamp())},
		Cells:    []record.Cell{{Column: kit.Column, Timestamp: int64(w.Timestamp()), Value: []byte(value)}},
	}
	addRow(tb, w, partition, number, &row)
}

func addRow(tb testing.TB, w *Write, partition string, number int, row *record.Row) {
	tb.Helper()
	t := w.View().Table(kit.Rows.ID)
	tok := token.Of([]byte(partition))
	if _, err := w.Add(t, tok, kit.Rows.Key(partition, number), row.Append(nil)); err != nil {
		tb.Fatal(err)
	}
}

// read reads a whole partition of the test table: values by number.
func (n *node) read(tb testing.TB, level quorum.Level, partition string) (map[int]string, error) {
	tb.Helper()
	t := n.coordinator.env.View().Table(kit.Rows.ID)
	result, err := n.coordinator.Read(tb.Context(), &ReadRequest{
		Table: t, Partition: []byte(partition), Options: ReadOptions{Level: level},
	})
	if err != nil {
		return nil, err
	}
	return numbers(tb, t, result.Rows), nil
}

func numbers(tb testing.TB, t *schema.TableView, rows []Row) map[int]string {
	tb.Helper()
	got := map[int]string{}
	for _, row := range rows {
		values, err := t.Shape.DecodeSuffix(row.Suffix)
		if err != nil {
			tb.Fatal(err)
		}
		cell := row.Row.Cell(kit.Column)
		if cell == nil {
			tb.Fatalf("row %x has no value", row.Suffix)
		}
		got[int(int32(binary.BigEndian.Uint32(values[0])))] = string(cell.Value)
	}
	return got
}
