package coordinator

import (
	"context"
	"encoding/binary"
	"fmt"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/diagnose/staleness"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// instant acknowledges at once, so that a benchmark sees the coordinator alone.
type instant struct{ *cluster }

func (instant) Apply(_ ring.NodeID, _ *wire.Group, _ time.Time, sink wire.Sink, tag uint32) uint32 {
	sink.Done(tag, wire.Verdict{})
	return 0
}

// BenchmarkWrite is the coordinator's part of a quorum write of 256-byte rows on
// five nodes, three replicas.
func BenchmarkWrite(b *testing.B) {
	for _, rows := range []int{1, 100} {
		b.Run(fmt.Sprintf("rows=%d", rows), func(b *testing.B) { benchmarkWrite(b, rows, nil) })
		b.Run(fmt.Sprintf("rows=%d,sampled", rows), func(b *testing.B) {
			benchmarkWrite(b, rows, func(_ *Config, env *Env) { env.Samples = staleness.NewRecorder(env.Self) })
		})
	}
}

func benchmarkWrite(b *testing.B, rows int, change func(*Config, *Env)) {
	cl := newCluster(b, 5, 3, change)
	c := cl.nodes[0].coordinator
	c.env.Peers = instant{cl}
	table := cl.current().Table(kit.Rows.ID)
	value := make([]byte, 256)
	keys := make([][]byte, 1024)
	tokens := make([]token.Token, len(keys))
	for i := range keys {
		partition := binary.BigEndian.AppendUint64(nil, uint64(i)*0x9e3779b97f4a7c15)
		tokens[i] = token.Of(partition)
		keys[i] = kit.Rows.Key(string(partition), i)
	}
	ctx := context.Background()
	b.ReportAllocs()
	next := 0
	for b.Loop() {
		w, err := c.NewWrite(ctx, WriteOptions{})
		if err != nil {
			b.Fatal(err)
		}
		for range rows {
			i := next % len(keys)
			next++
			if _, err := w.Add(table, tokens[i], keys[i], value); err != nil {
				b.Fatal(err)
			}
		}
		res, err := c.Commit(ctx, w)
		if err != nil || res.Err() != nil {
			b.Fatal(err, res.Err())
		}
		w.Release()
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*rows), "ns/row")
}

// BenchmarkRead is a read of one 256-byte row from replicas in memory that agree.
func BenchmarkRead(b *testing.B) {
	for _, level := range []quorum.Level{quorum.One, quorum.Quorum} {
		b.Run("level="+level.String(), func(b *testing.B) {
			r := newReplicas(b, 3, 3, nil)
			n := r.nodes[0]
			if _, err := n.write(b, WriteOptions{Level: quorum.All}, func(w *Write) { put(b, w, "p", 1, string(make([]byte, 256))) }); err != nil {
				b.Fatal(err)
			}
			req := &ReadRequest{Table: r.current().Table(kit.Rows.ID), Partition: []byte("p"), Options: ReadOptions{Level: level}}
			ctx := context.Background()
			b.ReportAllocs()
			n.coordinator.workers.Open()
			defer n.coordinator.workers.Close()
			for b.Loop() {
				result, err := n.coordinator.Read(ctx, req)
				if err != nil || len(result.Rows) != 1 {
					b.Fatal(err)
				}
				result.Release()
			}
		})
	}
}

// BenchmarkSmallTable holds a scan of a table of three partitions against a read of one of them.
func BenchmarkSmallTable(b *testing.B) {
	for _, nodes := range []int{3, 5} {
		r := newReplicas(b, nodes, 3, nil)
		r.fill(b, 3, 1)
		c, table := r.nodes[0].coordinator, r.current().Table(kit.Rows.ID)
		c.workers.Open() // as Run does
		b.Cleanup(c.workers.Close)
		for _, level := range []quorum.Level{quorum.One, quorum.Quorum} {
			b.Run(fmt.Sprintf("nodes=%d/level=%s/read", nodes, level), func(b *testing.B) {
				req := &ReadRequest{Table: table, Partition: []byte("p0"), Options: ReadOptions{Level: level}}
				b.ReportAllocs()
				for b.Loop() {
					if result, err := c.Read(b.Context(), req); err != nil || len(result.Rows) != 1 {
						b.Fatal(err)
					}
				}
			})
			b.Run(fmt.Sprintf("nodes=%d/level=%s/scan", nodes, level), func(b *testing.B) {
				req := r.everything(level)
				b.ReportAllocs()
				for b.Loop() {
					if result, err := c.Scan(b.Context(), &req); err != nil || result.Count != 3 {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
