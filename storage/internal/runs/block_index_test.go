package runs

import (
	"maps"
	"testing"

	"github.com/cockroachdb/pebble/v2"
)

// putBlockAt stores a block of two rows whose time and timestamp are at, and returns its rows.
func (s *summed) putBlockAt(partition, at int) model {
	s.t.Helper()
	rows := blockRows(1, 0, partition, int64(at), at, at+1)
	maps.Copy(s.rows, rows)
	s.write(pebble.NoSync, func(b *Batch) {
		if !b.AddBlock(blockOf(s.t, rows)) {
			s.t.Fatal("a block is refused")
		}
	})
	return rows
}

// expectOnly requires that a walk shows just some rows, and reads the header of no other pack.
func (s *summed) expectOnly(rows model, o IterOptions) {
	s.t.Helper()
	it := s.iter(o)
	defer it.Close()
	rows.check(s.t, it, Span{}, false)
	if it.Skipped() > 0 {
		s.t.Errorf("a walk with %+v has read %d old packs", o, it.Skipped())
	}
}

func TestReadsOfRecentRowsPassOldBlocksUnread(t *testing.T) {
	const partitions, old = 20, 200
	s := newOpen(t)
	s.cfg.OpenRun = 1 << 30
	for n := range old {
		s.putBlockAt(n%partitions, 2+2*n)
	}
	since := s.marks.Add(1)
	recent := model{}
	for _, partition := range []int{3, 11} {
		maps.Copy(recent, s.putBlockAt(partition, 1000))
	}
	// These blocks keep their spans, and have no packs.
	removed := s.putBlockAt(7, 1000)
	s.write(pebble.NoSync, func(b *Batch) {
		b.AddBlock(blockOf(t, blockRows(1, 0, 15, 1000, 1000, 1001)))
		must(t, b.DeleteRange(rowKey(1, 0, 15, 1000), rowKey(1, 0, 15, 1002)))
		for key := range removed {
			must(t, b.Delete([]byte(key)))
		}
	})
	for range 2 {
		s.expectOnly(recent, IterOptions{WrittenAfter: 2 * old})
		s.expectOnly(recent, IterOptions{ArrivedSince: since})
		must(t, s.OpenRuns.Close(t.Context()))
	}
}

func TestBlockArrivesWhenItsBatchIsApplied(t *testing.T) {
	s := newOpen(t)
	s.putBlockAt(0, 2)
	rows := blockRows(1, 0, 1, 1, 0, 1)
	raw := s.db.NewBatch()
	defer raw.Close()
	b := s.Batch(raw)
	defer b.Close()
	b.AddBlock(blockOf(t, rows))
	var since uint64
	_, err := b.Apply(func(raw *pebble.Batch) error {
		since = s.marks.Add(1)
		must(t, raw.Commit(pebble.NoSync))
		s.expectOnly(rows, IterOptions{ArrivedSince: since})
		return nil
	})
	must(t, err)
	s.expectOnly(rows, IterOptions{ArrivedSince: since})
	s.expectOnly(model{}, IterOptions{ArrivedSince: s.marks.Add(1)})
}

func TestReadsOfOtherRowsSeekNoPackOfTheOpenRun(t *testing.T) {
	s := newOpen(t)
	s.putBlockAt(0, 2)
	s.putBlockAt(0, 20)
	for _, span := range []Span{partitionSpan(1, 0, 1), keySpan(rowKey(1, 0, 0, 10))} {
		it := s.iter(IterOptions{})
		s.rows.check(t, it, span, true)
		if it.packs != nil {
			t.Errorf("a read of %x has looked for packs", span.Lower)
		}
		must(t, it.Close())
	}
}

func TestOnlyTheLastClosedRunsKeepTheirIndexes(t *testing.T) {
	s := newOpen(t)
	for n := range closedIndexesMax + 2 {
		must(t, s.OpenRuns.Close(t.Context()))
		s.putBlockAt(0, 2+2*n)
	}
	for i, src := range s.list() {
		if indexed := src.index.Load() != nil; indexed != (i > 0) {
			t.Errorf("run %d has an index: %v", i, indexed)
		}
	}
	s.check(s.rows)
}

func TestOnlyWholeRowsOfLaterBlocksArePlacedAfter(t *testing.T) {
	s := newOpen(t)
	s.putBlockAt(0, 10)
	later := s.putBlockAt(0, 20)
	s.putBlockAt(1, 10)
	maps.Copy(later, s.putBlockAt(1, 20))
	repeated := rowKey(1, 0, 1, 20)
	delete(later, string(repeated))
	s.write(pebble.NoSync, func(b *Batch) { must(t, b.Merge(repeated, fragment(int(DataColumn), 10, nil), 10)) })
	it := s.iter(IterOptions{WrittenAfter: 5})
	defer it.Close()
	for ok := it.First(); ok; ok = it.NextPrefix() {
		if _, want := later[string(it.Key())]; it.PlacedAfter(19) != want || it.PlacedAfter(20) {
			t.Errorf("key %x is placed after 19: %v, and after 20: %v", it.Key(), it.PlacedAfter(19), it.PlacedAfter(20))
		}
	}
}

// The index decides where a read of one partition ends. Its spans stay whole when rows are removed.
func TestIndexEndsNoReadEarly(t *testing.T) {
	s := newOpen(t)
	s.cfg.OpenRun = 1 << 30
	for partition := range 3 {
		for _, at := range []int{2, 4, 8} {
			s.putBlockAt(partition, at)
		}
	}
	for _, removed := range []int{0, 4, 9, 5} {
		s.write(pebble.NoSync, func(b *Batch) { must(t, b.Delete(rowKey(1, 0, 1, removed))) })
		delete(s.rows, string(rowKey(1, 0, 1, removed)))
		it := s.iter(IterOptions{})
		for to := range 12 {
			for from := range to {
				span := Span{Lower: rowKey(1, 0, 1, from), Upper: rowKey(1, 0, 1, to)}
				s.rows.check(t, it, span, false)
				s.rows.check(t, it, span, true)
			}
		}
		must(t, it.Close())
	}
}
