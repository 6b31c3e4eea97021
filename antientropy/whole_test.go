package antientropy

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

func smallPages(cfg *Config) { cfg.PieceRows, cfg.AnswerBytes, cfg.WholeBytes = 7, 4<<10, 32<<10 }

// inOneRange names partitions in the range of p.
func inOneRange(n int) (names []string) {
	for i := 0; len(names) < n; i++ {
		if name := fmt.Sprint("p", i); rangeOf(name) == rangeOf("p") {
			names = append(names, name)
		}
	}
	return names
}

// mutation writes rows of a partition; with a head, it deletes what was before and sets a static cell.
func mutation(t kit.Table, partition string, at int64, head bool, rows, bytes int) (entries [][]byte) {
	if head {
		entries = append(entries, t.HeadEntry(partition, record.Head{
			Deletion: record.Deletion{Timestamp: at - 1, Seconds: time.Now().Unix()},
			Static:   record.Row{Cells: []record.Cell{{Column: 3, Timestamp: at, Value: []byte("s")}}},
		}))
	}
	for i := range rows {
		entries = append(entries, t.Entry(partition, 1+i, at, strings.Repeat("v", bytes)))
	}
	return entries
}

// shows is what a read of a partition gets of this replica alone.
func (n *node) shows(t *testing.T, table kit.Table, partition string) record.Digest {
	a := n.Read(t.Context(), n.id, &wire.ReadRequest{Version: n.view.Version.Number, Table: table.ID, Partition: []byte(partition), Digest: true})
	if err := a.Verdict.Err(); err != nil {
		t.Fatal(err)
	}
	return a.Digest
}

// session has one with a peer about the range of p.
func (n *node) session(t *testing.T, with *node) error {
	return n.ae.converge(t.Context(), n.view, task{peer: &peer{id: with.id}, of: shared{n.view.Ring.PlacementName(0), rangeOf("p")}})
}

// TestMutationsComeWhole: between any two pages, and after a session has broken off, both replicas
// show each partition as it was before the mutation that one of them has missed, or as after it.
func TestMutationsComeWhole(t *testing.T) {
	long(t)
	names := inOneRange(24)
	for seed := range uint64(8) {
		bubble(t, smallPages, func(t *testing.T, c *cluster, a, b *node) {
			random, table, rows := rand.New(rand.NewPCG(seed, 0)), kit.Rows, 80
			if seed&1 != 0 {
				table, rows = kit.Days, 5
			}
			before, after := map[string]record.Digest{}, map[string]record.Digest{}
			for _, p := range names {
				if old := mutation(table, p, 1, false, random.IntN(rows), 1); seed&2 != 0 {
					a.apply(t, old...)
					b.apply(t, old...)
				}
				n := c.nodes[random.IntN(2)]
				before[p] = n.shows(t, table, p)
				n.apply(t, mutation(table, p, 5, seed&4 != 0, 1+random.IntN(rows), 100)...)
				after[p] = n.shows(t, table, p)
			}
			left := 10 + random.IntN(30)
			c.intercept = func(_, _ int, kind string, _ []byte) error {
				if kind != message.Rows {
					return nil
				}
				synctest.Wait()
				for _, n := range c.nodes {
					for _, p := range names {
						if got := n.shows(t, table, p); got != before[p] && got != after[p] {
							t.Fatalf("seed %d: node %d shows a part of the mutation of %s", seed, n.number, p)
						}
					}
				}
				if left--; left == 0 {
					return errors.New("the line is cut")
				}
				return nil
			}
			if a.session(t, b) != nil {
				if err := a.session(t, b); err != nil {
					t.Fatal(err)
				}
			}
			c.checkEqual(t)
			a.checkClean(t)
		})
	}
}

// TestTooMuchToKeep: a partition beyond the bound comes in parts, whoever asks, and that is counted.
func TestTooMuchToKeep(t *testing.T) {
	for way := range 4 {
		bubble(t, smallPages, func(t *testing.T, c *cluster, a, b *node) {
			behind, ahead := c.nodes[way&1], c.nodes[1-way&1]
			behind.apply(t, mutation(kit.Rows, "p", 1, false, way/2*1500, 1)...)
			ahead.apply(t, mutation(kit.Rows, "p", 5, true, 1500, 100)...)
			if err := a.session(t, b); err != nil || behind.counter(behind.ae.metrics.divided) == 0 {
				t.Errorf("way %d: nothing was divided, or %v", way, err)
			}
			c.checkEqual(t)
		})
	}
}

// TestRowsThatWereNotKept: a peer that drops rows while it waits for the rest frees their room, and
// the session verifies nothing.
func TestRowsThatWereNotKept(t *testing.T) {
	bubble(t, nil, func(t *testing.T, c *cluster, a, b *node) {
		a.apply(t, mutation(kit.Rows, "p", 5, true, 40, 100<<10)...)
		const others = 1 << 30 // what is shared is used up
		b.ae.kept.Store(others)
		c.intercept = func(_, _ int, kind string, _ []byte) error {
			if kind == message.Pull && len(b.ae.large) > 0 {
				b.ae.parked[pair{rangeOf("p"), a.id}].parked = time.Time{}
				_, _ = b.ae.discardAbandoned(t.Context())
			}
			return nil
		}
		if err := a.session(t, b); reasonOf(err) != reasonBusy || len(b.content(t))+len(b.ae.large) > 0 {
			t.Fatalf("%v; %d keys are stored, %d slots taken", err, len(b.content(t)), len(b.ae.large))
		}
		c.intercept = nil
		if err := a.session(t, b); err != nil || b.ae.kept.Load() != others || len(b.ae.large)+len(b.ae.parked)+b.counter(b.ae.metrics.divided) > 0 {
			t.Fatalf("something is left or was divided, or %v", err)
		}
		c.checkEqual(t)
	})
}
