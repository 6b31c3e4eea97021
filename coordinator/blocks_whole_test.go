package coordinator

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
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

// The second mutation lies among the rows of the first, or continues them.
func TestCoalescedMutationsShareNoBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, other := range [][][]byte{eventsOf("a", 100, 20), eventsOf("a", 100, 150)} {
			p, c := packingTap(t, 3)
			var writes []*Write
			for _, entries := range [][][]byte{eventsOf("a", 0, 100), other} {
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
			if rows, packed := sentRows(t, p); rows != 3*(100+len(other)) || packed != 0 {
				t.Errorf("beside %d rows, three replicas got %d rows, and %d in blocks", len(other), rows, packed)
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
