package antientropy

import (
	"fmt"
	"slices"
	"testing"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
)

// BenchmarkCleanRound compares the roots of all ranges of two nodes with several
// thousand leaves, all clean and seen before; one operation is one round. No row
// is read.
func BenchmarkCleanRound(b *testing.B) {
	c := newCluster(b, 2, nil)
	n := c.nodes[0]
	for i := range 2000 {
		e := kit.Rows.Entry(fmt.Sprint("p", i), 1, 1, "v")
		day := kit.Days.Entry(fmt.Sprint("p", i), 1+i%20, 1, "v")
		for _, n := range c.nodes {
			n.apply(b, e, day)
		}
	}
	content := record.LeafContent{Keys: 1, Bytes: 1, Oldest: record.Never, Expires: record.Never}
	leaves := 0
	for _, n := range c.nodes {
		for id := range token.RangeID(token.Ranges) {
			states, err := n.Leaves.InRange(b.Context(), id)
			if err != nil {
				b.Fatal(err)
			}
			var cuts []record.LeafCut
			for _, l := range states {
				ticket, err := n.Leaves.BeginHash(b.Context(), l.Leaf)
				if err != nil {
					b.Fatal(err)
				}
				cuts = append(cuts, record.LeafCut{Leaf: l.Leaf, Ticket: ticket, LeafContent: content})
			}
			if _, err := n.Leaves.RecordHashes(b.Context(), cuts); err != nil {
				b.Fatal(err)
			}
			leaves += len(cuts)
		}
	}
	var plan schedule
	n.ae.adopt(&plan, n.View())
	p := plan.order[0]
	round := func() {
		alike, err := n.ae.compareRoots(b.Context(), n.View(), p.id, p.ranges)
		if err != nil || slices.ContainsFunc(alike, func(l message.Likeness) bool { return l != message.Alike }) {
			b.Fatalf("something differs: %v", err)
		}
	}
	round()
	read, sent := n.counter(n.ae.metrics.rowsRead), c.bytes[message.Roots]
	b.ReportAllocs()
	for b.Loop() {
		round()
	}
	if n.counter(n.ae.metrics.rowsRead) != read {
		b.Error("rows were read")
	}
	b.ReportMetric(float64(leaves/2), "leaves")
	b.ReportMetric(float64(c.bytes[message.Roots]-sent)/float64(b.N), "bytes/op")
}
