package query

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// cluster is real replicas that seal every few rows, and one coordinator. Nothing repairs them.
type cluster struct {
	coordinator.Peers
	Engine
	t           *testing.T
	catalog     kit.Catalog
	view        atomic.Pointer[schema.View] // of the coordinator
	table       *schema.TableView
	nodes       []*node
	coordinator *coordinator.Coordinator
	metrics     *prometheus.Registry
	// before runs ahead of each call to a replica, and may fail it.
	before func(ctx context.Context, to int, call *round.Call) error
	// changesFault, if set, fails each question about deletions.
	changesFault error
}

type node struct {
	*replica.Replica
	metrics *prometheus.Registry
	pending [][2][]byte // keys and fragments
	dead    bool
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func newCluster(t *testing.T, nodes int, configure func(*replica.Config)) *cluster {
	c := &cluster{t: t, catalog: kit.Cluster(t, kit.Members(nodes), 3), metrics: prometheus.NewRegistry()}
	c.view.Store(c.catalog.View())
	c.table = c.view.Load().Table(schema.EventsTable)
	for i := range nodes {
		cfg := replica.DefaultConfig()
		cfg.NameSlots = 1 << 10
		if configure != nil {
			configure(&cfg)
		}
		metrics := prometheus.WrapRegistererWith(prometheus.Labels{"node": fmt.Sprint(i)}, c.metrics)
		c.nodes = append(c.nodes, c.start(i, cfg, kit.MeasuredEngine(t, metrics)))
	}
	c.coordinator = must(coordinator.New(coordinator.DefaultConfig(), coordinator.Env{
		Self: kit.Node(1), View: c.view.Load, Peers: c, Liveness: c, Query: c.call, Clock: hlc.New(time.Now, 0, time.Second),
		Rand: rand.New(rand.NewPCG(1, 2)), Logger: kit.Logger(), Registerer: c.metrics,
		CatchUp: func(_ context.Context, from ring.NodeID, _ uint64) error {
			c.view.Store(c.node(from).View())
			return nil
		},
	}))
	c.Engine = Engine{Coordinator: c.coordinator, View: c.view.Load}
	return c
}

func (c *cluster) start(i int, cfg replica.Config, store *storage.Engine) *node {
	n := &node{metrics: prometheus.NewRegistry()}
	n.Replica = must(replica.New(cfg, replica.Env{
		Engine: store, Self: c.view.Load().Ring.Member(uint16(i)).ID, View: c.view.Load, Logger: kit.Logger(), Registerer: n.metrics,
		CatchUp: func(ctx context.Context, _ ring.NodeID, _ uint64) error { return n.Adopt(ctx, c.view.Load()) },
	}))
	c.t.Cleanup(n.Close)
	return n
}

func (c *cluster) index(id ring.NodeID) int {
	i, _ := c.view.Load().Ring.Index(id)
	return int(i)
}

func (c *cluster) node(id ring.NodeID) *node     { return c.nodes[c.index(id)] }
func (c *cluster) Reachable(id ring.NodeID) bool { return !c.node(id).dead }
func (c *cluster) Alive(id ring.NodeID) bool     { return !c.node(id).dead }

func (c *cluster) List(ctx context.Context, to ring.NodeID, q *wire.ListRequest) (wire.ListAnswer, error) {
	a := c.node(to).List(ctx, kit.Node(1), q)
	return a, a.Verdict.Err()
}

func (c *cluster) Scan(ctx context.Context, to ring.NodeID, q *wire.ScanRequest) (wire.ScanAnswer, error) {
	a := c.node(to).Scan(ctx, kit.Node(1), q)
	return a, a.Verdict.Err()
}

func (c *cluster) Changes(ctx context.Context, to ring.NodeID, q *wire.ChangesRequest) (wire.ChangesAnswer, error) {
	if c.changesFault != nil {
		return wire.ChangesAnswer{}, c.changesFault
	}
	a := c.node(to).Changes(ctx, kit.Node(1), q)
	return a, a.Verdict.Err()
}

// call passes both messages through their encodings.
func (c *cluster) call(ctx context.Context, to ring.NodeID, sent *round.Call) (round.Reply, error) {
	var call round.Call
	if err := round.DecodeCall(round.AppendCall(nil, sent), &call); err != nil {
		return round.Reply{}, err
	}
	if c.before != nil {
		if err := c.before(ctx, c.index(to), &call); err != nil {
			return round.Reply{}, err
		}
	}
	reply, err := c.node(to).Query(ctx, kit.Node(1), &call)
	if err != nil {
		return reply, err
	}
	return round.DecodeReply(round.EncodeReply(reply))
}

func (c *cluster) rowKey(stream string, id event.ID) []byte {
	return must(c.table.Shape.AppendRowKey(nil, token.Of([]byte(stream)), []byte(stream), rows.EventSuffix(c.table, id)))
}

// write queues a fragment for the key's replicas, except for those at some positions.
func (c *cluster) write(key, fragment []byte, missing ...int) {
	t, _ := record.KeyToken(key)
	for i, n := range c.view.Load().Ring.Writers(c.table.Placement, t.Range()) {
		if !slices.Contains(missing, i) {
			c.nodes[n].pending = append(c.nodes[n].pending, [2][]byte{key, fragment})
		}
	}
}

func (c *cluster) put(stream string, id event.ID, timestamp int64, data string, missing ...int) {
	row := record.Row{Liveness: record.Live(timestamp, 0, 0), Cells: []record.Cell{{Column: schema.EventsData, Timestamp: timestamp, Value: []byte(data)}}}
	c.write(c.rowKey(stream, id), row.Append(nil), missing...)
}

const writeTimeout = 5 * time.Second

// flush applies what is queued for some nodes, or for all.
func (c *cluster) flush(nodes ...*node) {
	if nodes == nil {
		nodes = c.nodes
	}
	for _, n := range nodes {
		for chunk := range slices.Chunk(n.pending, 200) {
			slices.SortStableFunc(chunk, func(a, b [2][]byte) int { return bytes.Compare(a[0], b[0]) })
			g := wire.Group{Version: n.View().Version.Number, Born: hlc.FromTime(time.Now()), Count: len(chunk)}
			for _, entry := range chunk {
				g.Entries = record.AppendEntry(g.Entries, entry[0], entry[1])
			}
			heard := make(wire.Verdicts, 1)
			n.Apply(kit.Node(1), g, time.Now().Add(writeTimeout), heard, 0)
			if v := <-heard; v.Code != wire.OK {
				c.t.Errorf("a write has failed: %v", v.Err())
			}
			time.Sleep(time.Millisecond) // sealing catches up
		}
		n.pending = nil
	}
}

// seal waits until the stores have sealed their rows.
func (c *cluster) seal() { time.Sleep(12 * time.Second) }

func (c *cluster) options() Options {
	return Options{Table: c.table, Level: quorum.Quorum, Progress: new(Progress)}
}

func (c *cluster) logs(text string, limit int) *LogsRequest {
	return &LogsRequest{Options: c.options(), Program: must(logql.Parse(text)).Programs()[0], To: event.MaxTime.UnixNano(), Limit: limit}
}

// allPages returns the events of all pages.
func (c *cluster) allPages(q *LogsRequest) (all []Event) {
	c.t.Helper()
	for {
		page, err := c.Logs(c.t.Context(), q)
		if err != nil {
			c.t.Fatalf("%s: %v", q.Program.Text(), err)
		}
		all, q.After = append(all, page.Events...), page.Next
		if q.After == nil {
			return all
		}
	}
}

// count returns how many events of the last year match.
func (c *cluster) count(ctx context.Context, text string, o Options) (int, error) {
	now := time.Now().UnixNano()
	series, err := c.Metric(ctx, must(logql.Parse("sum(count_over_time("+text+"[1y]))")), logql.Grid{Start: now, End: now}, o)
	if len(series) == 0 {
		return 0, err
	}
	return int(series[0].Points[0].Value), err
}

func (c *cluster) wantCount(text string, o Options, want int) {
	c.t.Helper()
	if got, err := c.count(c.t.Context(), text, o); got != want || err != nil {
		c.t.Errorf("%s at %s: %d events and error %v, want %d", text, o.Level, got, err, want)
	}
}
