package runs

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
)

// useCodecs makes a store pack as a node does, and close a generation after each batch.
func (s *testStore) useCodecs() {
	s.cfg.Level, s.cfg.Interim, s.cfg.SettleAfter = pack.Small, pack.Interim, time.Hour
	s.cfg.SealFanIn, s.cfg.Generation = 1, 100<<10
}

// writeStreams writes some rows to each of some partitions, at every step-th time from one on.
func (s *testStore) writeStreams(m model, column, partitions, rows, from, step int) {
	s.write(pebble.NoSync, func(b *Batch) {
		for n := range partitions * rows {
			at := from + step*(n/partitions)
			key := rowKey(1, 0, n%partitions, at)
			value := fragment(column, int64(at+1), fmt.Appendf(nil, "%200d", n))
			m.merge(key, value)
			must(s.t, b.Merge(key, value, int64(at+1)))
		}
	})
}

// storedFast reports whether a run has a pack in the fast codec, and checks the volumes of runs.
func (s *testStore) storedFast() (fast bool) {
	var p pack.Pack
	for _, src := range s.list() {
		iter, err := s.db.NewIter(&pebble.IterOptions{LowerBound: src.rows().Lower, UpperBound: src.rows().Upper})
		must(s.t, err)
		var stored tally
		for ok := src.kind == run && iter.First(); ok; ok = iter.Next() {
			must(s.t, decodePack(&p, iter))
			for i := range p.Len() {
				value, err := p.Value(i)
				must(s.t, err)
				stored.addRow(p.Key(i), value)
				if q := (query{Span: keySpan(p.Key(i)), after: record.Latest(value) - 1}); !src.mayHave(&q) {
					s.t.Fatalf("the summary lacks %x", p.Key(i))
				}
			}
			fast = fast || p.Fast()
		}
		must(s.t, iter.Close())
		if src.kind == run && (stored.rows != src.volume.rows || stored.raw != src.volume.raw) {
			s.t.Errorf("a run has %+v, and says %+v", stored.volume, src.volume)
		}
	}
	return fast
}

// TestMergesGiveTheRowsOfThePlainMerge, whether they copy packs, pass rows or unite fragments, and
// whichever codec or release wrote their inputs.
func TestMergesGiveTheRowsOfThePlainMerge(t *testing.T) {
	var merged, copied int64
	for seed := range uint64(8) {
		random, m := rand.New(rand.NewPCG(seed, 3)), model{}
		s := openStore(t, vfs.NewMem(), new(atomic.Uint64))
		s.useCodecs()
		s.cfg.Piece = 8 << (10 + random.IntN(5))
		s.Seal()
		for turn := range 9 {
			if turn == int(seed%4) {
				s.Extend()
			}
			partitions := []int{2, 5, 150}[random.IntN(3)]
			rows := (300 + random.IntN(400)) / partitions
			s.writeStreams(m, 1+random.IntN(2), partitions, rows, 300*turn+random.IntN(3)/2*-100+100, 1+random.IntN(4)/3)
			s.drain(random.IntN(4) == 0)
		}
		it := s.iter(IterOptions{})
		for p := range 150 { // through the filters
			m.check(t, it, partitionSpan(1, 0, p), false)
		}
		must(t, it.Close())
		s.check(m)
		s.storedFast()
		merged += s.Stats().MergedRows
		copied += s.CopiedRows()
		s.close()
	}
	if copied == 0 || copied == merged {
		t.Errorf("%d of %d merged rows were copied", copied, merged)
	}
}

// TestDensePacksAreCopied, since they have their last codec from the seal on.
func TestDensePacksAreCopied(t *testing.T) {
	s, m := newStore(t), model{}
	s.useCodecs()
	s.cfg.Piece = 1 << 20
	for turn := range 4 {
		s.writeStreams(m, 1, 2, 230, 1000*turn, 1)
		s.drain(false)
	}
	if stats := s.Stats(); stats.MergedRows == 0 || s.CopiedRows() != stats.MergedRows || s.storedFast() {
		t.Errorf("%+v; fast: %v", stats, s.storedFast())
	}
	s.check(m)
}

// TestCopiedPacksKeepGapsInTime: a dense pack with a late row must not make reads of the times between open its run.
func TestCopiedPacksKeepGapsInTime(t *testing.T) {
	s, m := newStore(t), model{}
	s.useCodecs()
	s.cfg.Piece = 1 << 20
	const timely = 50_000
	for turn := range 4 {
		s.write(pebble.NoSync, func(b *Batch) {
			for n := range 460 {
				at := timely + 1000*turn + n/2
				if n/2 == 0 {
					at = turn
				}
				key, value := rowKey(1, 0, 2*turn+n%2, at), fragment(1, int64(at+1), fmt.Appendf(nil, "%200d", n))
				m.merge(key, value)
				must(t, b.Merge(key, value, int64(at+1)))
			}
		})
		s.drain(false)
	}
	if s.CopiedRows() == 0 {
		t.Fatal("no pack was copied")
	}
	s.storedFast() // it checks that the summaries have all rows
	between := newQuery(keySpan(rowKey(1, 0, 0, timely/2)))
	for _, src := range s.list() {
		if src.kind == run && src.mayHave(&between) {
			t.Errorf("run %d has the time between its late and its timely rows", src.id)
		}
	}
	s.check(m)
}

// TestIdleStoreLeavesTheFastCodec, also after a restart, and in packs that could be copied.
func TestIdleStoreLeavesTheFastCodec(t *testing.T) {
	disk, m := vfs.NewMem(), model{}
	s := openStore(t, disk, new(atomic.Uint64))
	s.useCodecs()
	s.Seal()
	s.writeStreams(m, 1, 900, 1, 0, 1)
	s.drain(false)
	if s.storedFast() {
		t.Error("a store of format 4 uses the fast codec")
	}
	s.Extend()
	s.writeStreams(m, 1, 400, 2, 10, 1)
	s.drain(false)
	s.close()

	s = openStore(t, disk, new(atomic.Uint64))
	defer s.close()
	s.useCodecs()
	s.Extend()
	s.drain(true)
	if _, recheck := s.jobs.pick(time.Now()); !s.storedFast() || recheck <= 0 {
		t.Errorf("after a start, fast: %v; the next look is in %v", s.storedFast(), recheck)
	}
	s.cfg.SettleAfter = time.Nanosecond
	s.drain(true)
	if s.storedFast() {
		t.Error("an idle store keeps the fast codec")
	}
	s.check(m)
}

func TestSettlingWaitsForOtherJobs(t *testing.T) {
	s, m := newStore(t), model{}
	s.useCodecs()
	s.Extend()
	s.writeStreams(m, 1, 400, 2, 0, 1)
	s.drain(false)
	s.writeStreams(m, 1, 400, 2, 10, 1)
	s.cfg.SettleAfter = time.Nanosecond
	later := time.Now().Add(time.Hour)
	seal, _ := s.jobs.pick(later)
	if seal == nil || seal.merges() || !s.storedFast() {
		t.Fatalf("the first job is %+v; fast: %v", seal, s.storedFast())
	}
	if j, _ := s.jobs.pick(later); j != nil {
		t.Fatal("a run is packed again beside a seal")
	}
	s.jobs.ended(seal, seal.run(t.Context()))
	s.drain(true)
	if s.storedFast() {
		t.Error("an idle store keeps the fast codec")
	}
	s.check(m)
}

// TestMergeThatLosesRowsKeepsItsInputs: here a wrong summary hides an input from the merge.
func TestMergeThatLosesRowsKeepsItsInputs(t *testing.T) {
	s, m := newStore(t), model{}
	s.sealRuns(m, s.cfg.MergeFanIn)
	hidden := s.list()[1]
	extents := hidden.extents.Swap(new([]*extent))
	if _, err := s.step(t.Context(), true); !errors.Is(err, errMismatch) {
		t.Errorf("the merge ends with %v", err)
	}
	hidden.extents.Store(extents)
	s.drain(true)
	if stats := s.Stats(); stats.Failures != 1 || stats.Runs != s.cfg.MergeFanIn {
		t.Errorf("%+v", stats)
	}
	s.check(m)
}

// TestJobThatChangesARowKeepsItsInputs: here memory changes under the open pack.
func TestJobThatChangesARowKeepsItsInputs(t *testing.T) {
	s, m := newStore(t), model{}
	s.cfg.Piece = 1 << 20
	s.writeStreams(m, 1, 1, 400, 0, 1)
	s.writing = func() {
		if w := &s.list()[0].job.builder.writer; w.Len() > 1 {
			key := w.Key(1)
			key[len(key)-1]++
		}
	}
	if _, err := s.step(t.Context(), true); !errors.Is(err, errMismatch) {
		t.Errorf("the seal ends with %v", err)
	}
	s.check(m)
}
