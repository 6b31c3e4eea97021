package coordinator

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node/packing"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// packingTap is newTap for a coordinator that builds blocks.
func packingTap(t *testing.T, nodes int) (*tap, *Coordinator) {
	p, c := newTap(t, nodes, nil)
	c.env.Blocks = new(packing.Builder)
	return p, c
}

// commitEntries writes entries, all of which must succeed.
func commitEntries(t *testing.T, c *Coordinator, opts WriteOptions, entries [][]byte) {
	t.Helper()
	w, err := begin(c, opts, entries...)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Release()
	result, err := c.Commit(t.Context(), w)
	if err = errors.Join(err, resErr(result)); err != nil {
		t.Fatal(err)
	}
}

// unpack returns the entries of a group, and how many of them were in blocks.
func unpack(t *testing.T, g wire.Group) (entries []string, packed int) {
	t.Helper()
	all := bytes.Clone(g.Entries)
	for _, encoded := range g.Blocks {
		block, err := storage.ParseBlock(encoded)
		if err == nil {
			all, err = block.AppendEntries(all)
		}
		if err != nil {
			t.Fatal(err)
		}
		packed += block.Rows
	}
	for rest := all; len(rest) > 0; {
		_, _, next, _ := record.NextEntry(rest)
		entries = append(entries, string(rest[:len(rest)-len(next)]))
		rest = next
	}
	if len(entries) != g.Count || len(all) != g.Bytes() {
		t.Errorf("a group has %d rows of %d bytes, and states %d of %d", len(entries), len(all), g.Count, g.Bytes())
	}
	return entries, packed
}

func denseEvents(count int) [][]byte {
	return kit.Event{Stream: "s", Timestamp: time.Now().UnixMicro(), Data: "1"}.Entries(count)
}

// TestDenseStreamsTravelInBlocks, whether they are cut into groups, bundled, or sent through windows. Each
// replica gets each row once.
func TestDenseStreamsTravelInBlocks(t *testing.T) {
	synctest.Test(t, testDenseStreams) // on a slow machine, the rows would otherwise get a new ingest time
}

func testDenseStreams(t *testing.T) {
	for seed, c := range []struct{ nodes, streams, dataBytes int }{{3, 1, 10}, {3, 6, 200}, {6, 8, 100}, {12, 8, 100}, {4, 4, 3000}} {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		p, coordinator := packingTap(t, c.nodes)
		var entries [][]byte
		dense := 0
		for i := range c.streams {
			e, count := kit.Event{Stream: fmt.Sprint("dense", i), Timestamp: 10, Data: strings.Repeat("x", c.dataBytes)}, 200+random.IntN(200)
			sparse := kit.Event{Stream: fmt.Sprint("sparse", i), Timestamp: 10, Data: "1"}
			entries = slices.Concat(entries, e.Entries(count), sparse.Entries(random.IntN(20)))
			dense += count
		}
		random.Shuffle(len(entries), func(i, j int) { entries[i], entries[j] = entries[j], entries[i] })
		commitEntries(t, coordinator, WriteOptions{Level: quorum.All}, entries)

		holders, packed := map[string][]ring.NodeID{}, 0
		for _, g := range p.seen {
			rows, n := unpack(t, g.Group)
			packed += n
			for _, row := range rows {
				holders[row] = append(holders[row], g.to)
			}
			if g.Bytes() > coordinator.cfg.GroupBytes {
				t.Errorf("%+v: a request has %d bytes of rows", c, g.Bytes())
			}
		}
		for _, entry := range entries {
			if to := holders[string(entry)]; len(to) != 3 || to[0] == to[1] || to[1] == to[2] || to[0] == to[2] {
				t.Fatalf("%+v: a row went to %v", c, to)
			}
		}
		if counted := testutil.ToFloat64(coordinator.metrics.blockRows); packed != 3*dense || counted != float64(dense) {
			t.Errorf("%+v: of %d rows, three replicas got %d in blocks, and %v are counted", c, dense, packed, counted)
		}
	}
}

// TestHintsOfBlocksHaveRows: those of a dead replica, of one that fails, and on a hint host.
func TestHintsOfBlocksHaveRows(t *testing.T) {
	for _, c := range []struct {
		name string
		opts WriteOptions
		dead bool
	}{
		{"dead", WriteOptions{Level: quorum.Quorum}, true},
		{"failing", WriteOptions{Level: quorum.Quorum}, false},
		{"sloppy", WriteOptions{Level: quorum.Three, Sloppy: true}, true},
	} {
		p, coordinator := packingTap(t, 4)
		key, _ := record.ParseKey(kit.Event{Stream: "s"}.Key())
		r := p.current().Ring
		writers := r.Writers(p.current().Table(schema.EventsTable).Placement, key.Token.Range())
		absent := r.Member(slices.Max(writers)).ID // not the coordinator
		p.node(absent).behave(func(n *node) { n.dead = c.dead })
		p.answer = func(g tapped) wire.Code {
			if g.to == absent {
				return wire.Failed
			}
			return wire.OK
		}
		commitEntries(t, coordinator, c.opts, denseEvents(100))
		hints := slices.DeleteFunc(p.seen, func(g tapped) bool { return len(g.Blocks) > 0 })
		if len(hints) != 1 || (hints[0].to != absent && hints[0].Target != absent) {
			t.Fatalf("%s: %d groups have no blocks, want the hint", c.name, len(hints))
		}
		if rows, _ := unpack(t, hints[0].Group); len(rows) != 100 {
			t.Errorf("%s: the hint has %d rows", c.name, len(rows))
		}
	}
}

func TestLateBlocksAreBuiltAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, c := packingTap(t, 3)
		p.answer = func(tapped) wire.Code {
			if len(p.seen) > 3 {
				return wire.OK
			}
			return wire.Late
		}
		commitEntries(t, c, WriteOptions{}, denseEvents(100))
		first, last := p.seen[0], p.seen[len(p.seen)-1]
		block, err := storage.ParseBlock(last.Blocks[0])
		if err != nil || last.Place <= first.Place || block.Ingested.Least != int64(last.Place) {
			t.Errorf("the ingest time was %d, is %d, and in the block %d: %v", first.Place, last.Place, block.Ingested.Least, err)
		}
	})
}

// faultyBuilder fails each block's check, or panics.
type faultyBuilder struct{ panics bool }

func (faultyBuilder) Fills(_, _ int) bool { return true }

func (faultyBuilder) IsOne(_, _ int) bool { return true }

func (b faultyBuilder) Build(_ *schema.View, entries []byte) wire.Packing {
	if b.panics {
		panic("a bug in the builder")
	}
	return wire.Packing{Rows: entries, Faults: []error{storage.ErrBlockCheck}}
}

func TestFailedBlocksTravelAsRows(t *testing.T) {
	p, c := newTap(t, 3, nil)
	c.env.Panics = kit.Guard(t, panics.Coordinator, 1)
	for _, builder := range []faultyBuilder{{false}, {true}} {
		c.env.Blocks = builder
		commitEntries(t, c, WriteOptions{}, denseEvents(100))
	}
	for _, g := range p.seen {
		if rows, packed := unpack(t, g.Group); len(rows) != 100 || packed != 0 {
			t.Errorf("a replica got %d rows, %d of them in blocks", len(rows), packed)
		}
	}
	if failures := testutil.ToFloat64(c.metrics.blockFailures); failures != 2 || len(p.seen) != 6 {
		t.Errorf("%v failures are counted, and %d groups were sent", failures, len(p.seen))
	}
}

// TestBlocksReachTails at each level, with real replicas.
func TestBlocksReachTails(t *testing.T) {
	for _, level := range []quorum.Level{quorum.One, quorum.Quorum, quorum.All} {
		synctest.Test(t, func(t *testing.T) {
			r := newReplicas(t, 3, 3, nil)
			c := r.nodes[0].coordinator
			c.env.Blocks = new(packing.Builder)
			time.Sleep(time.Minute)
			commitEntries(t, c, WriteOptions{Level: level}, denseEvents(300))
			time.Sleep(time.Second)
			for _, n := range r.nodes {
				a := r.by[n.id].Changes(t.Context(), n.id, &wire.ChangesRequest{
					Version: 1, Table: schema.EventsTable, Ranges: token.AllRanges(), To: hlc.FromTime(time.Now()),
				})
				tailed, _ := unpack(t, wire.Group{Count: 300, Entries: a.Rows})
				if whole := kit.Metric(t, n.metrics, "dunlin_replica_block_rows_total"); len(tailed) != 300 || whole != 300 {
					t.Errorf("at %s, a tail gets %d events, and %v are in blocks", level, len(tailed), whole)
				}
			}
		})
	}
}
