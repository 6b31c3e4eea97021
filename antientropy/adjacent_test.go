package antientropy

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/antientropy/tree"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
)

// ticketWatch counts the tickets of hashes, and calls afterTicket for each.
type ticketWatch struct {
	Leaves
	tickets     int
	afterTicket func()
}

func (w *ticketWatch) BeginHash(ctx context.Context, leaves ...record.Leaf) (uint64, error) {
	ticket, err := w.Leaves.BeginHash(ctx, leaves...)
	w.tickets++
	if w.afterTicket != nil {
		w.afterTicket()
	}
	return ticket, err
}

func watchTickets(n *node) *ticketWatch {
	w := &ticketWatch{Leaves: n.ae.env.Leaves}
	n.ae.env.Leaves = w
	return w
}

// adjacentPartitions returns a range, and a partition in each of its leaves.
func adjacentPartitions() (id token.RangeID, partitions [record.Parts]string) {
	id = rangeOf("p0")
	for i, found := 0, 0; found < record.Parts; i++ {
		name := fmt.Sprint("p", i)
		if at := token.Of([]byte(name)); at.Range() == id && partitions[record.PartOf(at)] == "" {
			partitions[record.PartOf(at)] = name
			found++
		}
	}
	return id, partitions
}

// fillAdjacent writes three rows into each of adjacentPartitions, and returns these.
func fillAdjacent(t *testing.T, n *node) (id token.RangeID, partitions [record.Parts]string) {
	id, partitions = adjacentPartitions()
	for _, name := range partitions {
		n.apply(t, kit.Rows.Entry(name, 1, 100, "a"), kit.Rows.Entry(name, 2, 100, "b"), kit.Rows.Entry(name, 3, 100, "c"))
	}
	return id, partitions
}

// checkHashedAsAlone requires each leaf of rows to be clean, with all that a walk of it alone finds.
// The leaves of the unreadable parts must have stayed dirty.
func checkHashedAsAlone(t *testing.T, n *node, id token.RangeID, unreadable ...int) {
	t.Helper()
	leaves, err := n.Leaves.InRange(t.Context(), id)
	if err != nil || len(leaves) < record.Parts {
		t.Fatalf("%d leaves: %v", len(leaves), err)
	}
	for _, l := range leaves {
		if slices.Contains(unreadable, int(l.Leaf.Part)) {
			if l.Clean {
				t.Errorf("leaf %+v is clean, although it cannot be read", l)
			}
			continue
		}
		var want record.LeafContent
		at, err := tree.NewWalker(n.engine).Walk(tree.Span{Leaf: l.Leaf}, tree.Form{}, everything, func(key, fragment []byte, sum record.Digest, counts bool) bool {
			addKey(&want, key, fragment, sum, counts)
			return true
		})
		want.Oldest, want.Expires = at.Oldest, at.Expires
		if err != nil || !l.Clean || l.LeafContent != want {
			t.Errorf("leaf %+v, want it clean with %+v (%v)", l, want, err)
		}
	}
}

func TestAdjacentLeavesShareAWalk(t *testing.T) {
	for _, test := range []struct{ pieceRows, tickets, rowsRead int }{
		{10_000, 1, 48},
		{20, 1 + 10, 50}, // the piece ends in the seventh leaf
		{2, 1 + 16, 50},
	} {
		bubble(t, func(cfg *Config) { cfg.PieceRows = test.pieceRows }, func(t *testing.T, _ *cluster, a, _ *node) {
			id, _ := fillAdjacent(t, a)
			watch := watchTickets(a)
			hashFor(t, a, time.Minute)
			checkHashedAsAlone(t, a, id)
			if read := a.counter(a.ae.metrics.rowsRead); watch.tickets != test.tickets || read != test.rowsRead {
				t.Errorf("%d tickets and %d rows read, want %+v", watch.tickets, read, test)
			}
		})
	}
}

// The leaf of a row that arrives after its partition's deletion is not known to have garbage.
func TestAdjacentLeavesWithGarbage(t *testing.T) {
	for part := range record.Parts {
		bubble(t, nil, func(t *testing.T, _ *cluster, a, _ *node) {
			_, partitions := adjacentPartitions()
			now := time.Now()
			a.apply(t, kit.Rows.HeadEntry(partitions[part], record.Head{Deletion: record.Deletion{Timestamp: 200, Seconds: now.Unix()}}))
			id, _ := fillAdjacent(t, a)
			expiring := record.Row{Liveness: record.Live(now.UnixMicro(), 3600, now.Unix()+3600)}
			a.apply(t, record.AppendEntry(nil, kit.Rows.Key(partitions[(part+5)%record.Parts], 4), expiring.Append(nil)))
			hashFor(t, a, time.Minute)
			checkHashedAsAlone(t, a, id)
			if stored := a.stored(t, id); len(stored) != 1+45+1 || stored[string(kit.Rows.Key(partitions[part], 1))] != nil {
				t.Errorf("part %d: %d keys are stored, want the tombstone, the other partitions' rows and the expiring row", part, len(stored))
			}
		})
	}
}

func TestUnreadableLeafIsLeftOutOfASharedWalk(t *testing.T) {
	for name, spoil := range map[string]func(t *testing.T, n *node, partition string){
		"a damaged row": func(t *testing.T, n *node, partition string) {
			n.apply(t, record.AppendEntry(nil, kit.Rows.Key(partition, 4), []byte{77, 77}))
		},
		"a gap": func(t *testing.T, n *node, partition string) {
			n.drop(t, partition)
			n.apply(t, kit.Rows.Entry(partition, 4, 100, "since the drop"))
		},
	} {
		for _, part := range []int{0, 7, record.Parts - 1} {
			t.Run(fmt.Sprint(name, " in part ", part), func(t *testing.T) {
				bubble(t, nil, func(t *testing.T, _ *cluster, a, _ *node) {
					id, partitions := fillAdjacent(t, a)
					spoil(t, a, partitions[part])
					hashFor(t, a, time.Minute)
					checkHashedAsAlone(t, a, id, part)
				})
			})
		}
	}
}

func TestWriteDuringASharedWalkKeepsOnlyItsLeafDirty(t *testing.T) {
	bubble(t, nil, func(t *testing.T, _ *cluster, a, _ *node) {
		id, partitions := fillAdjacent(t, a)
		watch := watchTickets(a)
		watch.afterTicket = func() { a.apply(t, kit.Rows.Entry(partitions[9], 4, 100, "d")) }
		for watch.tickets == 0 || len(a.ae.hasher.hashed) > 0 {
			hashStep(t, a)
		}
		if dirty := a.Leaves.DirtyInRange(id); len(dirty) != 1 || dirty[0].Part != 9 {
			t.Errorf("the dirty leaves are %+v, want only part 9", dirty)
		}
	})
}

// hashFor runs a node's hasher, and nothing else that reads rows.
func hashFor(t *testing.T, n *node, d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		hashStep(t, n)
	}
}

func hashStep(t *testing.T, n *node) {
	idle, err := n.ae.hasher.step(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(idle)
}
