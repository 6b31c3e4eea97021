package coordinator

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/storage"
)

func eventsOf(stream string, first, count int) [][]byte {
	return kit.Event{Stream: stream, Number: first, Timestamp: time.Now().UnixMicro(), Data: "1"}.Entries(count)
}

// sentRows returns how many rows the replicas have got, and how many of them in blocks. Batch logs do not count.
func sentRows(t *testing.T, p *tap) (rows, packed int) {
	t.Helper()
	for _, g := range p.seen {
		if g.Batch.ID == 0 {
			entries, n := unpack(t, g.Group)
			rows, packed = rows+len(entries), packed+n
		}
	}
	return rows, packed
}

func TestAMutationIsOneBlockOrRows(t *testing.T) {
	const nextWindow = 24 * 60 * 60
	synctest.Test(t, func(t *testing.T) {
		deletion := kit.Event{Stream: "a", Number: 500, Timestamp: 1}
		for name, c := range map[string]struct {
			entries [][]byte
			packed  int
		}{
			"one block":                {eventsOf("a", 0, 100), 100},
			"a long block":             {eventsOf("a", 0, 200), 200},
			"several blocks":           {eventsOf("a", 0, 300), 0},
			"a row in another window":  {slices.Concat(eventsOf("a", 0, 100), eventsOf("a", nextWindow, 1)), 0},
			"blocks in two windows":    {slices.Concat(eventsOf("a", 0, 100), eventsOf("a", nextWindow, 100)), 0},
			"a row that is deleted":    {append(eventsOf("a", 0, 100), deletion.Deletion()), 0},
			"a deleted partition":      {append(eventsOf("a", 0, 100), deletion.StreamDeletion()), 0},
			"a key twice":              {slices.Concat(eventsOf("a", 0, 100), eventsOf("a", 99, 1)), 0},
			"mutations of every kind":  {slices.Concat(eventsOf("a", 0, 100), eventsOf("b", 0, 300), eventsOf("c", 0, 3), eventsOf("d", 0, 120)), 220},
			"more than one group fits": {slices.Concat(eventsOf("a", 0, 100), eventsOf("b", 0, 9000), eventsOf("c", 0, 100)), 200},
		} {
			p, coordinator := packingTap(t, 3)
			commitEntries(t, coordinator, WriteOptions{Level: quorum.All, Whole: true}, c.entries)
			if rows, packed := sentRows(t, p); rows != 3*len(c.entries) || packed != 3*c.packed {
				t.Errorf("%s: three replicas got %d rows, and %d in blocks; each should get %d and %d", name, rows, packed, len(c.entries), c.packed)
			}
		}
	})
}

func TestCoalescedMutationsShareNoBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var even, odd [][]byte
		for pair := range slices.Chunk(eventsOf("a", 0, 256), 2) {
			even, odd = append(even, pair[0]), append(odd, pair[1])
		}
		for name, of := range map[string]struct {
			first, second [][]byte
			blocks        []int
		}{
			"a few rows follow":     {eventsOf("a", 0, 100), eventsOf("a", 100, 20), []int{100}},
			"another block follows": {eventsOf("a", 0, 100), eventsOf("a", 100, 150), []int{100, 150}},
			"the rows alternate":    {even, odd, nil},
		} {
			p, c := packingTap(t, 3)
			var writes []*Write
			for _, entries := range [][][]byte{of.first, of.second} {
				w, err := begin(c, WriteOptions{Level: quorum.All, Whole: true}, entries...)
				if err = errors.Join(err, w.admit(t.Context())); err != nil {
					t.Fatal(err)
				}
				w.users.Add(1)
				writes = append(writes, w)
			}
			if rest := c.sendBatch(slices.Clone(writes)); len(rest) > 0 {
				t.Fatal("the writes share no delivery")
			}
			for _, w := range writes {
				w.wait(t.Context())
				w.leaveDelivery()
				w.Release()
			}
			var blocks []int
			for _, encoded := range p.seen[0].Blocks {
				block, _ := storage.ParseBlock(encoded) // sentRows reports a failure
				blocks = append(blocks, block.Rows)
			}
			if rows, _ := sentRows(t, p); rows != 3*(len(of.first)+len(of.second)) || !slices.Equal(blocks, of.blocks) {
				t.Errorf("%s: three replicas got %d rows, and blocks of %v rows, want %v", name, rows, blocks, of.blocks)
			}
		}
	})
}

func TestStrictAndLoggedMutationsHaveNoBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, commit := range map[string]func(*Coordinator, *Write) (*Result, error){
			"logged": func(c *Coordinator, w *Write) (*Result, error) { return c.CommitLogged(t.Context(), w) },
			"strict, as a conditional write is": func(c *Coordinator, w *Write) (*Result, error) {
				w.Strict()
				return c.Commit(t.Context(), w)
			},
		} {
			p, c := packingTap(t, 3)
			w, err := begin(c, WriteOptions{Level: quorum.All, Whole: true}, slices.Concat(eventsOf("a", 0, 100), eventsOf("b", 0, 100))...)
			if err != nil {
				t.Fatal(err)
			}
			result, err := commit(c, w)
			if err = errors.Join(err, resErr(result)); err != nil {
				t.Fatal(err)
			}
			w.Release()
			if rows, packed := sentRows(t, p); rows != 3*200 || packed != 0 {
				t.Errorf("%s: three replicas got %d rows, and %d in blocks", name, rows, packed)
			}
		}
	})
}
