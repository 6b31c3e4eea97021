package runs

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
)

func leafOf(key []byte) record.Leaf {
	leaf, _ := record.LeafOf(key)
	return leaf
}

// sums hashes the model's leaves, each row once.
func (m model) sums(t testing.TB) map[record.Leaf]*Sum {
	var h hasher
	all := map[record.Leaf]*Sum{}
	for key, value := range m {
		if !Sealable([]byte(key)) {
			continue
		}
		leaf := leafOf([]byte(key))
		if all[leaf] == nil {
			all[leaf] = new(emptySum())
		}
		must(t, h.add(all[leaf], []byte(key), value, nil))
	}
	return all
}

// checkStoredSums requires that each stored sum is that of its run's packs.
func (s *testStore) checkStoredSums() {
	s.t.Helper()
	iter, err := s.db.NewIter(&pebble.IterOptions{LowerBound: sourcePrefix(run, 0), UpperBound: sourcePrefix(generation, 0)})
	must(s.t, err)
	defer iter.Close()
	var p pack.Pack
	var h hasher
	found := map[string]*Sum{} // by the key of the stored sum, which follows the run's packs
	for ok := iter.First(); ok; ok = iter.Next() {
		logical := Logical(iter.Key())
		if bytes.HasPrefix(logical, []byte(sumTag)) {
			stored, ok := decodeSum(iter.Value())
			want := found[string(iter.Key())]
			if !ok || want == nil || !stored.Equal(&want.LeafContent) || stored.Bytes != want.Bytes || stored.Oldest > want.Oldest {
				s.t.Fatalf("the sum at %x is %+v, but the run has %+v", iter.Key(), stored, want)
			}
		}
		if string(logical) >= reserved {
			continue
		}
		leaf := leafKeyOf(logical)
		key := string(iter.Key()[:prefixSize]) + sumTag + string(leaf[:])
		if found[key] == nil {
			found[key] = new(emptySum())
		}
		must(s.t, decodePack(&p, iter))
		for i := range p.Len() {
			value, err := p.Value(i)
			must(s.t, errors.Join(err, h.add(found[key], p.Key(i), value, nil)))
		}
	}
}

// sumChecks counts the leaves whose sum was the model's, with runs of which no row was read.
type sumChecks struct{ unread, inJobs int }

// check requires that a leaf's sum is the model's, unless it has counted more fragments than rows.
func (c *sumChecks) check(s *testStore, m model) {
	s.t.Helper()
	s.checkStoredSums()
	for leaf, want := range m.sums(s.t) {
		got, effort, err := s.SumLeaf(leaf, 1<<20)
		if errors.Is(err, ErrInJob) || !s.Extended() {
			continue
		}
		must(s.t, err)
		if got.Keys > want.Keys {
			continue
		}
		if !got.Equal(&want.LeafContent) {
			s.t.Fatalf("leaf %+v has the sum %+v, want %+v", leaf, got, want)
		}
		if effort.Runs == 0 || effort.SealedRows > 0 {
			continue
		}
		c.unread++
		for _, src := range s.list() {
			if src.job != nil && src.job.next != nil {
				c.inJobs++
			}
		}
	}
}

// summed is a store with its model.
type summed struct {
	*testStore
	rows model
	next int
}

func newSummed(t *testing.T) *summed { return &summed{testStore: newStore(t), rows: model{}} }

func (s *summed) put(key, value []byte) {
	s.rows.merge(key, value)
	s.write(pebble.NoSync, func(b *Batch) { must(s.t, b.Merge(key, value, record.Latest(value))) })
}

// fill writes a new row to each of 30 partitions.
func (s *summed) fill() {
	s.next++
	for partition := range 30 {
		s.put(rowKey(1, 0, partition, s.next), fragment(1, 1, fmt.Appendf(nil, "%0100d", s.next)))
	}
}

// mergeAll seals all rows, and merges all runs into one.
func (s *summed) mergeAll() {
	s.cfg.MergeFanIn = 100
	s.drain(true)
	for _, src := range s.list() {
		s.jobs.loseFilter(src)
	}
	s.drain(true)
}

// unknown requires that the leaves have the model's sums, and returns those that need a read.
func (s *summed) unknown() (leaves []record.Leaf) {
	s.t.Helper()
	s.checkStoredSums()
	for leaf, want := range s.rows.sums(s.t) {
		got, _, err := s.SumLeaf(leaf, 0)
		switch {
		case errors.Is(err, ErrMustRead):
			leaves = append(leaves, leaf)
		case errors.Is(err, ErrInJob):
		case err != nil || !got.Equal(&want.LeafContent):
			s.t.Fatalf("leaf %+v has the sum %+v (%v), want %+v", leaf, got, err, want)
		}
	}
	return leaves
}

func (s *summed) expectUnknown(count int) {
	s.t.Helper()
	if leaves := s.unknown(); len(leaves) != count {
		s.t.Fatalf("the leaves %+v need a read, want %d of them", leaves, count)
	}
}

// TestSumsNeedNoRead: no sealed row is read or counted twice, at any point of seals and merges.
func TestSumsNeedNoRead(t *testing.T) {
	s := newSummed(t)
	s.writing = func() {
		if len(s.editLock) == 0 {
			s.expectUnknown(0)
		}
	}
	for range 24 {
		s.fill()
		s.drain(false)
	}
	if s.Stats().MergedRows == 0 {
		t.Fatal("nothing was merged")
	}
	s.drain(true)
	var err error
	s.Store, err = Open(s.db, s.cfg, s.env)
	must(t, err)
	s.Extend()
	s.expectUnknown(0)
}

func TestRemovalCostsOneSumUntilAMerge(t *testing.T) {
	for name, remove := range map[string]func(*summed, Span){
		"row": func(s *summed, _ Span) {
			key := rowKey(1, 0, 7, 1)
			delete(s.rows, string(key))
			s.write(pebble.NoSync, func(b *Batch) { must(s.t, b.Delete(key)) })
		},
		"partition": func(s *summed, span Span) {
			s.rows.remove(span)
			s.write(pebble.NoSync, func(b *Batch) { must(s.t, b.DeleteRange(span.Lower, span.Upper)) })
		},
		"cut": func(s *summed, span Span) {
			s.rows.remove(span)
			_, err := s.Cut(span)
			must(s.t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSummed(t)
			s.fill()
			s.fill()
			s.mergeAll()
			remove(s, partitionSpan(1, 0, 7))
			s.expectUnknown(1)
			s.mergeAll()
			s.expectUnknown(0)
		})
	}
}

func TestMergeGivesSumsToOldRuns(t *testing.T) {
	s := newSummed(t)
	s.Features = Features{}
	s.Seal()
	s.fill()
	s.drain(true)
	s.Extend()
	s.expectUnknown(len(s.rows.sums(t)))
	s.fill()
	s.mergeAll()
	s.expectUnknown(0)
}

// TestRowCountedTwice: a second copy stands in for no other row, and a merge takes it out of the sum.
func TestRowCountedTwice(t *testing.T) {
	s := newSummed(t)
	key, value := rowKey(1, 0, 7, 1), fragment(1, 1, []byte("a"))
	for range 2 {
		s.put(key, value)
		s.drain(true)
	}
	twice, _, err := s.SumLeaf(leafOf(key), 0)
	must(t, err)
	other := model{string(key): value, string(rowKey(1, 0, 7, 2)): value}
	for _, m := range []model{s.rows, other} {
		if twice.Keys != 2 || twice.Sum == (record.Digest{}) || twice.Sum == m.sums(t)[leafOf(key)].Sum {
			t.Fatalf("a row in two runs has the sum %+v, as have %d rows", twice, len(m))
		}
	}
	s.put(key, fragment(2, 1, []byte("b")))
	s.mergeAll()
	s.expectUnknown(0)
}

func TestOnlyTombstonesInHeadersForceARead(t *testing.T) {
	s := newSummed(t)
	s.fill()
	s.drain(true)
	setHead := func(partition int, head record.Head) {
		key := record.AppendHeadOf(nil, 1, record.PartitionOf(partitionPrefix(1, 0, partition), nil))
		s.write(pebble.NoSync, func(b *Batch) { must(t, b.Set(key, head.Append(nil), 0)) })
	}
	deletion := record.Deletion{Timestamp: 5, Seconds: 5}
	setHead(7, record.Head{Static: record.Row{Cells: []record.Cell{{Column: 9, Timestamp: 1, Value: []byte("static")}}}})
	setHead(1000, record.Head{Deletion: deletion}) // of a partition without rows
	s.expectUnknown(0)
	setHead(7, record.Head{Deletion: deletion})
	s.expectUnknown(1)
}

// damage reopens the store with a damaged first block in the first file whose least logical key matches.
// It returns that file's bounds.
func (s *summed) damage(matches func(least []byte) bool) PhysicalSpan {
	s.t.Helper()
	levels, err := s.db.SSTables()
	must(s.t, err)
	files := slices.Concat(levels...)
	file := files[slices.IndexFunc(files, func(f pebble.SSTableInfo) bool {
		return InRun(f.Smallest.UserKey) && matches(Logical(f.Smallest.UserKey))
	})]
	s.close()
	f, err := s.env.FS.OpenReadWrite(fmt.Sprintf("%s/%s.sst", testDir, file.BackingSSTNum), vfs.WriteCategoryUnspecified)
	must(s.t, err)
	_, err = f.WriteAt([]byte("damage"), 40)
	must(s.t, errors.Join(err, f.Close()))
	*s.testStore = *openStore(s.t, s.env.FS, s.marks)
	s.Extend()
	return boundsOf(&file)
}

func newDamageable(t *testing.T) *summed {
	s := &summed{testStore: openStore(t, vfs.NewMem(), new(atomic.Uint64)), rows: model{}}
	t.Cleanup(func() { s.close() })
	s.Extend()
	s.fill()
	s.fill()
	s.mergeAll()
	return s
}

func TestDamagedSumsAreMadeAgain(t *testing.T) {
	s := newDamageable(t)
	s.damage(func(least []byte) bool { return bytes.HasPrefix(least, []byte(sumTag)) })
	for leaf, want := range s.rows.sums(t) {
		got, effort, err := s.SumLeaf(leaf, 1<<20)
		if err != nil || !got.Equal(&want.LeafContent) || effort.SealedRows == 0 {
			t.Fatalf("leaf %+v has the sum %+v (%v) after a read of %d rows, want %+v", leaf, got, err, effort.SealedRows, want)
		}
	}
	s.drain(true)
	s.expectUnknown(0)
}

// TestSalvageLeavesNoSumOfLostRows: with such a sum, the replica would look whole, and never be refilled.
func TestSalvageLeavesNoSumOfLostRows(t *testing.T) {
	s := newDamageable(t)
	span := s.damage(Sealable)
	must(t, s.Salvage(t.Context(), span, func([]byte) bool { return true }))
	s.checkStoredSums()
	lost := 0
	for leaf, want := range s.rows.sums(t) {
		got, _, err := s.SumLeaf(leaf, 1<<20)
		must(t, err)
		lost += int(want.Keys - got.Keys)
	}
	if lost == 0 {
		t.Error("the sums show no lost row")
	}
}
