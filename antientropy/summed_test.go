package antientropy

import (
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

const sealedRows = 150

func sealedRow(t *testing.T, number int) []byte {
	return record.AppendEntry(nil, eventKey(t, "s", number), kit.Fragment(1, strings.Repeat("x", 2000)))
}

// sealed runs a test of two nodes that have the same leaf in sealed runs, and have not hashed it.
func sealed(t *testing.T, test func(t *testing.T, c *cluster, a, b *node)) {
	bubble(t, func(cfg *Config) { cfg.PieceRows = 40 }, func(t *testing.T, c *cluster, a, b *node) {
		for _, n := range c.nodes {
			if err := n.engine.Format.KeepSynopses(nil); err != nil {
				t.Fatal(err)
			}
			for number := range sealedRows {
				n.apply(t, sealedRow(t, number))
			}
		}
		time.Sleep(time.Minute)
		test(t, c, a, b)
	})
}

func (n *node) expectRead(t *testing.T, least, most int) {
	t.Helper()
	if read := n.counter(n.ae.metrics.rowsRead); read < least || read > most {
		t.Errorf("node %d has read %d rows, want %d to %d", n.number, read, least, most)
	}
}

func TestSealedRowsAreReadOnlyOnRequest(t *testing.T) {
	sealed(t, func(t *testing.T, c *cluster, a, b *node) {
		a.ae.Prioritize(Scope{}) // a session comes before any hash
		c.run(t, 2*time.Minute)
		a.expectRead(t, 0, 0)
		b.expectRead(t, 0, 0)
		if a.checkClean(t) != 1 || a.counter(a.ae.metrics.summed) != 1 {
			t.Error("the leaf was not hashed from its sums")
		}
		a.ae.Prioritize(Scope{Full: true})
		c.run(t, time.Minute)
		a.expectRead(t, sealedRows, 2*sealedRows)
		b.expectRead(t, sealedRows, 2*sealedRows)
	})
}

// Each write lets the leaf settle, and keeps the store from becoming idle.
func TestUnsealedRowsAreLeftToTheirSeal(t *testing.T) {
	bubble(t, func(cfg *Config) { cfg.Settle = 2 * time.Second }, func(t *testing.T, c *cluster, a, b *node) {
		for _, n := range c.nodes {
			if err := n.engine.Format.KeepSynopses(nil); err != nil {
				t.Fatal(err)
			}
		}
		for number := range 10 {
			for _, n := range c.nodes {
				n.apply(t, sealedRow(t, number))
			}
			c.run(t, 8*time.Second)
		}
		c.run(t, time.Minute)
		a.expectRead(t, 0, 0)
		b.expectRead(t, 0, 0)
		if a.checkClean(t) != 1 {
			t.Error("the leaf was not hashed after its seal")
		}
	})
}

func TestRowCountedTwiceCostsOneRead(t *testing.T) {
	sealed(t, func(t *testing.T, c *cluster, a, b *node) {
		a.apply(t, sealedRow(t, 0))
		c.run(t, 15*time.Minute)
		for _, n := range c.nodes {
			n.expectRead(t, sealedRows, 3*sealedRows) // both may open a session at once
			n.checkClean(t)
		}
		before := a.counter(a.ae.metrics.rowsRead)
		c.run(t, 15*time.Minute)
		a.expectRead(t, before, before)
	})
}

func TestRowCountedTwiceHidesNoOther(t *testing.T) {
	sealed(t, func(t *testing.T, c *cluster, a, b *node) {
		a.apply(t, sealedRow(t, 0))
		b.apply(t, sealedRow(t, sealedRows))
		c.run(t, 2*time.Minute)
		c.checkEqual(t)
	})
}

// TestRepairReadsWhatOnlyThePeerHasSummed is the state in which a node's session with its first peer
// leaves it for the second.
func TestRepairReadsWhatOnlyThePeerHasSummed(t *testing.T) {
	sealed(t, func(t *testing.T, c *cluster, a, b *node) {
		leaf, _ := record.LeafOf(eventKey(t, "s", 0))
		a.ae.reader.recounts.judge(&record.LeafCut{Leaf: leaf}, &record.LeafContent{Keys: 1}) // a hashes by reading
		a.alone(t, 2*time.Minute)
		b.alone(t, 2*time.Minute)
		c.run(t, time.Minute)
		a.expectRead(t, sealedRows, sealedRows)
		b.expectRead(t, 0, 0)
		a.ae.Prioritize(Scope{Full: true})
		c.run(t, time.Minute)
		b.expectRead(t, sealedRows, 2*sealedRows)
	})
}

// TestExpiredSealedRowsAreCollected: a leaf that was hashed from its sums is read once a row has expired.
func TestExpiredSealedRowsAreCollected(t *testing.T) {
	long(t)
	sealed(t, func(t *testing.T, c *cluster, a, b *node) {
		key, now := eventKey(t, "s", sealedRows), time.Now()
		cell := record.Cell{Column: kit.Column, Timestamp: now.UnixMicro(), TTL: 240, Expiry: now.Unix() + 240, Value: []byte("expires")}
		row := record.Row{Liveness: record.Liveness{Timestamp: cell.Timestamp, TTL: cell.TTL, Expiry: cell.Expiry}, Cells: []record.Cell{cell}}
		for _, n := range c.nodes {
			n.apply(t, record.AppendEntry(nil, key, row.Append(nil)))
			for number := range 10 { // enough for a seal
				n.apply(t, sealedRow(t, sealedRows+1+number))
			}
		}
		time.Sleep(time.Minute)
		c.run(t, 2*time.Minute)
		a.expectRead(t, 0, 0)
		c.run(t, 40*time.Minute)
		for _, n := range c.nodes {
			if _, kept := n.stored(t, rangeOf("s"))[string(key)]; kept {
				t.Errorf("node %d still stores the expired row", n.number)
			}
		}
	})
}

// TestSumsOfDroppedColumnsAreNotUsed: a hash by reading leaves such cells out, and has them purged.
func TestSumsOfDroppedColumnsAreNotUsed(t *testing.T) {
	sealed(t, func(t *testing.T, _ *cluster, a, _ *node) {
		leaf, _ := record.LeafOf(eventKey(t, "s", 0))
		sum, _, err := a.engine.Sealed.SumLeaf(leaf, 0)
		if err != nil {
			t.Fatal(err)
		}
		now := time.Now().Unix()
		if hasGarbage(&sum, now, record.Columns{kit.Column + 1}) || !hasGarbage(&sum, now, record.Columns{kit.Column}) {
			t.Error("the sum must be garbage just if the column of its cells is dropped")
		}
	})
}
