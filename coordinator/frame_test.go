package coordinator

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// emptyPeers have no rows, and otherwise behave as the cluster's nodes do.
type emptyPeers struct{ *cluster }

func (p emptyPeers) Scan(ctx context.Context, to ring.NodeID, _ *wire.ScanRequest) (wire.ScanAnswer, error) {
	return wire.ScanAnswer{}, p.node(to).arrive(ctx)
}

func (p emptyPeers) Changes(ctx context.Context, to ring.NodeID, q *wire.ChangesRequest) (wire.ChangesAnswer, error) {
	return wire.ChangesAnswer{Mark: q.To}, p.node(to).arrive(ctx)
}

// readOps runs each kind of read on the events table.
var readOps = map[op]func(context.Context, *Coordinator, *schema.TableView, quorum.Level) error{
	opRead: func(ctx context.Context, c *Coordinator, t *schema.TableView, l quorum.Level) error {
		_, err := c.Read(ctx, &ReadRequest{Table: t, Partition: []byte("p"), Options: ReadOptions{Level: l}})
		return err
	},
	opScan: func(ctx context.Context, c *Coordinator, t *schema.TableView, l quorum.Level) error {
		_, err := c.Scan(ctx, &ScanRequest{Table: t, First: token.Min, Last: token.Max, Options: ReadOptions{Level: l}})
		return err
	},
	opList: func(ctx context.Context, c *Coordinator, t *schema.TableView, l quorum.Level) error {
		_, err := c.List(ctx, &ListRequest{Table: t, Level: &l})
		return err
	},
	opChanges: func(ctx context.Context, c *Coordinator, t *schema.TableView, l quorum.Level) error {
		page, err := c.Changes(ctx, &ChangesRequest{Table: t, Ranges: token.AllRanges(), Level: l})
		if err == nil && len(page.Standing) > 0 {
			err = fmt.Errorf("%d ranges stand", len(page.Standing))
		}
		return err
	},
}

// eachRead runs a test for each kind of read at two levels, through the first of three nodes.
func eachRead(t *testing.T, test func(t *testing.T, cl *cluster, name string, read func())) {
	for o, run := range readOps {
		for _, level := range []quorum.Level{quorum.One, quorum.Quorum} {
			t.Run(opNames[o]+"/"+level.String(), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					cl := newCluster(t, 3, 3, nil)
					c := cl.nodes[0].coordinator
					c.env.Peers = emptyPeers{cl}
					test(t, cl, opNames[o], func() {
						t.Helper()
						if err := run(t.Context(), c, cl.current().Table(schema.EventsTable), level); err != nil {
							t.Fatal(err)
						}
					})
					synctest.Wait()
					if open := c.admission.Open(); open != 0 {
						t.Errorf("%d tasks are open", open)
					}
				})
			})
		}
	}
}

func TestEveryReadHedges(t *testing.T) {
	eachRead(t, func(t *testing.T, cl *cluster, name string, read func()) {
		n := cl.nodes[0]
		n.hangs = true
		start := time.Now()
		read()
		hedges := testutil.ToFloat64(n.coordinator.metrics.hedges.WithLabelValues(name, "slow"))
		if took := time.Since(start); took != DefaultConfig().HedgeDelay || hedges != 1 {
			t.Errorf("took %s, with %v hedges", took, hedges)
		}
	})
}

func TestEveryReadFailsOver(t *testing.T) {
	for _, code := range []wire.Code{wire.Overloaded, wire.Unreachable} {
		eachRead(t, func(t *testing.T, cl *cluster, name string, read func()) {
			n := cl.nodes[0]
			n.refuses = &wire.Verdict{Code: code}
			start := time.Now()
			read()
			read() // which avoids the node
			hedges := testutil.ToFloat64(n.coordinator.metrics.hedges.WithLabelValues(name, "failed"))
			if took := time.Since(start); took != 0 || hedges != 1 || n.reads != 1 {
				t.Errorf("%s: took %s, with %v hedges and %d requests to the node", code, took, hedges, n.reads)
			}
		})
	}
}

func TestEveryReadFollowsTheCatalog(t *testing.T) {
	eachRead(t, func(t *testing.T, cl *cluster, name string, read func()) {
		const steps = 3
		var left atomic.Int32
		left.Store(steps)
		refuse := func() {
			for _, n := range cl.nodes {
				n.behave(func(n *node) {
					n.refuses = nil
					if left.Load() > 0 {
						n.refuses = &wire.Verdict{Code: wire.StaleCatalog, Version: cl.current().Version.Number + 1}
					}
				})
			}
		}
		refuse()
		c := cl.nodes[0].coordinator
		c.env.CatchUp = func(_ context.Context, _ ring.NodeID, version uint64) error {
			next := *cl.current()
			next.Version.Number = version
			cl.adopt(&next)
			left.Add(-1)
			refuse()
			return nil
		}
		read()
		if retries := testutil.ToFloat64(c.metrics.retries.WithLabelValues(name)); retries != steps {
			t.Errorf("%v retries", retries)
		}
	})
}

func TestEveryReadSpreadsItsLoad(t *testing.T) {
	eachRead(t, func(t *testing.T, cl *cluster, _ string, read func()) {
		cl.nodes[0].refuses = &wire.Verdict{Code: wire.Overloaded}
		for range 40 {
			read()
		}
		if cl.nodes[1].reads < 5 || cl.nodes[2].reads < 5 {
			t.Errorf("equally near nodes got %d and %d requests", cl.nodes[1].reads, cl.nodes[2].reads)
		}
	})
}
