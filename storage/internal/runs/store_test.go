package runs

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/model/record"
)

// fill writes one row at a time to each of some partitions, in one batch.
func (s *testStore) fill(m model, at, from, to int) {
	s.write(pebble.NoSync, func(b *Batch) {
		for p := from; p < to; p++ {
			key, value := rowKey(1, 0, p, at), fragment(1, int64(at+1), fmt.Append(nil, p))
			m.merge(key, value)
			must(s.t, b.Merge(key, value, int64(at+1)))
		}
	})
}

// twoRuns has the partitions 0 to 4999 at the time 100, and 4000 to 8999 at the time 200.
func twoRuns(s *testStore) model {
	m := model{}
	s.cfg.Piece = 256 << 10
	for i := range 2 {
		s.fill(m, 100+100*i, 4000*i, 5000+4000*i)
		s.drain(true)
	}
	return m
}

// packsRead is how many packs the last reads of an iterator have decoded.
func packsRead(it *Iter) int {
	it.rest()
	return len(it.decoded)
}

// TestReadsSkipRuns by their times and by their filters, and those miss no partition.
func TestReadsSkipRuns(t *testing.T) {
	s := newStore(t)
	m := twoRuns(s)
	read := func(span Span, move func(*Iter) bool) (packs int, found bool) {
		it := s.iter(IterOptions{Lower: span.Lower, Upper: span.Upper})
		defer it.Close()
		found = move(it)
		return packsRead(it), found
	}
	if packs, found := read(partitionSpan(1, 0, 4500), (*Iter).Last); packs != 1 || !found {
		t.Errorf("the newest row takes %d packs", packs)
	}
	if packs, found := read(partitionSpan(1, 0, 4500), (*Iter).First); packs != 1 || !found {
		t.Errorf("the oldest row takes %d packs", packs)
	}
	if packs, found := read(keySpan(rowKey(1, 0, 4500, 150)), (*Iter).First); packs != 0 || found {
		t.Errorf("a time between the runs takes %d packs", packs)
	}
	packs := 0
	for p := 9000; p < 10_000; p++ {
		n, _ := read(partitionSpan(1, 0, p), (*Iter).First)
		packs += n
	}
	if packs > 40 {
		t.Errorf("1000 absent partitions take %d packs", packs)
	}
	for p := range 9000 {
		for _, src := range s.list() { // or reads would soon stop asking
			(*src.extents.Load())[0].filter.debt.Store(0)
		}
		if _, found := read(partitionSpan(1, 0, p), (*Iter).First); !found {
			t.Fatalf("partition %d is missed", p)
		}
	}
	s.check(m)
}

// TestMergesKeepTheArrivalOfTheirRows, so that old rows do not look new.
func TestMergesKeepTheArrivalOfTheirRows(t *testing.T) {
	s := newStore(t)
	for at := range 3 {
		s.drain(true)
		s.marks.Add(1)
		s.fill(model{}, at, 0, 10)
	}
	s.marks.Store(9)
	s.drain(true)
	for since, want := range map[uint64]bool{3: true, 4: false} {
		it := s.iter(IterOptions{ArrivedSince: since})
		if got := it.First(); got != want || s.Stats().Runs != 1 {
			t.Errorf("since %d: %v in %d runs", since, got, s.Stats().Runs)
		}
		must(t, it.Close())
	}
}

// TestRowThatOutgrowsPacks becomes an ordinary key.
func TestRowThatOutgrowsPacks(t *testing.T) {
	s, m := newStore(t), model{}
	s.fill(m, 1, 0, 20)
	key := rowKey(1, 0, 7, 1)
	for column := range 2 {
		value := fragment(2+column, 5, make([]byte, bulk.Threshold*2/3))
		m.merge(key, value)
		s.write(pebble.NoSync, func(b *Batch) { must(t, b.Merge(key, value, 5)) })
	}
	s.drain(true)
	s.check(m)
	if first, err := firstKey(s.db, Ordinary().ordinary()); err != nil || !bytes.Equal(first, key) || s.Stats().SealedRows != 19 {
		t.Errorf("the first ordinary key is %x (%v); %+v", first, err, s.Stats())
	}
}

// TestPurgeOfARowThatOutgrowsPacks: a seal makes the row an ordinary key between the purge's read and its write.
func TestPurgeOfARowThatOutgrowsPacks(t *testing.T) {
	s := newStore(t)
	key := rowKey(1, 0, 7, 1)
	for column := range 2 {
		value := fragment(2+column, 5, make([]byte, bulk.Threshold*2/3))
		s.write(pebble.NoSync, func(b *Batch) { must(t, b.Merge(key, value, 5)) })
	}
	span := keySpan(key)
	it := s.iter(IterOptions{Lower: span.Lower, Upper: span.Upper})
	if !it.First() {
		t.Fatal("the row is missing")
	}
	remove := (*Batch).Delete
	if it.OnlyInSources() {
		remove = (*Batch).DeleteSealed
	}
	must(t, it.Close())

	s.drain(true)
	s.write(pebble.NoSync, func(b *Batch) { must(t, remove(b, key)) })
	s.check(model{})
}

// TestFullDisk: jobs write nothing, hold no writes back, and go on when there is room.
func TestFullDisk(t *testing.T) {
	s, m := newStore(t), model{}
	for at := range 2 * s.cfg.Backlog {
		if s.Stats().Behind {
			t.Fatalf("behind with %d generations", at)
		}
		s.fill(m, at, 0, 100)
	}
	if stats := s.Stats(); !stats.Behind || stats.Pending < stats.Unsealed {
		t.Errorf("not behind: %+v", stats)
	}
	s.full = errors.New("full")
	_, err := s.step(t.Context(), false)
	if stats := s.Stats(); !errors.Is(err, s.full) || stats.Behind || stats.Runs > 0 {
		t.Errorf("on a full disk: %v, %+v", err, stats)
	}
	s.full = nil
	s.drain(true)
	s.check(m)
}

// TestJobsOutliveFailingFiles: errors of table files lose no row, and leave no temporary file.
func TestJobsOutliveFailingFiles(t *testing.T) {
	var failing atomic.Bool
	disk := vfs.NewMem()
	s := openStore(t, errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		ours := strings.Contains(op.Path, "seal-") && op.Kind != errorfs.OpRemove && op.Kind != errorfs.OpFileClose
		reads := strings.HasSuffix(op.Path, ".sst") && op.Kind == errorfs.OpFileReadAt
		if failing.Load() && (ours || reads) && rand.IntN(30) == 0 {
			return errorfs.ErrInjected
		}
		return nil
	})), new(atomic.Uint64))
	defer s.close()
	s.Extend()
	m := model{}
	for at := range 40 {
		s.fill(m, at, 0, 100)
		failing.Store(true)
		_, _ = s.step(t.Context(), false)
		failing.Store(false)
	}
	s.check(m)
	s.drain(true)
	s.check(m)
	names, err := disk.List(testDir)
	if err != nil || s.Stats().Failures == 0 || slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, "seal-") }) {
		t.Errorf("after %d failures: %v, %v", s.Stats().Failures, names, err)
	}
}

// TestUnreadableFileDoesNotStopSealing of other generations. A bad sector gives an I/O error, not
// a wrong checksum.
func TestUnreadableFileDoesNotStopSealing(t *testing.T) {
	var bad atomic.Value
	s := openStore(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileReadAt && op.Path == bad.Load() {
			return errorfs.ErrInjected
		}
		return nil
	})), new(atomic.Uint64))
	defer s.close()
	s.Extend()
	m := model{}
	s.fill(m, 0, 0, 100)
	must(t, s.db.Flush())
	levels, err := s.db.SSTables()
	must(t, err)
	bad.Store(fmt.Sprintf("%s/%s.sst", testDir, slices.Concat(levels...)[0].BackingSSTNum))
	for at := 1; at < 4; at++ {
		s.fill(m, at, 0, 100)
	}
	for range 4 {
		_, _ = s.step(t.Context(), true)
	}
	if stats := s.Stats(); stats.Failures != 1 || stats.SealedRows != 300 {
		t.Errorf("%+v", stats)
	}
	bad.Store("")
	s.check(m)
}

// TestDamagedSummaryAndFilters hide no row, and are written anew.
func TestDamagedSummaryAndFilters(t *testing.T) {
	disk, m := vfs.NewMem(), model{}
	s := openStore(t, disk, new(atomic.Uint64))
	s.Extend()
	s.fill(m, 1, 0, 50)
	s.drain(true)
	levels, err := s.db.SSTables()
	must(t, err)
	s.close()
	damaged := 0
	for _, table := range slices.Concat(levels...) {
		if string(Logical(table.Largest.UserKey)) != summaryTag {
			continue
		}
		f, err := disk.OpenReadWrite(fmt.Sprintf("%s/%s.sst", testDir, table.BackingSSTNum), vfs.WriteCategoryUnspecified)
		must(t, err)
		_, err = f.WriteAt([]byte("damage"), 40)
		must(t, errors.Join(err, f.Close()))
		damaged++
	}
	s = openStore(t, disk, new(atomic.Uint64))
	defer s.close()
	for _, repaired := range []bool{false, true} {
		it := s.iter(IterOptions{})
		for p := range 50 {
			m.check(t, it, partitionSpan(1, 0, p), false)
		}
		must(t, it.Close())
		if damaged != 1 || s.list()[0].unsummarized == repaired {
			t.Fatalf("%d files were damaged; repaired: %v", damaged, !repaired)
		}
		s.drain(true)
	}
}

// TestUnknownPackIsKept: a pack of a later version is reported, and neither merged nor dropped.
func TestUnknownPackIsKept(t *testing.T) {
	s, m := newStore(t), model{}
	s.fill(m, 0, 0, 10)
	s.drain(true)
	key, err := firstKey(s.db, s.list()[0].rows())
	must(t, err)
	must(t, s.db.Set(key, []byte{0x7f, 1, 2, 3}, pebble.NoSync))
	failures := 0
	for at := 1; at < 9; at++ {
		s.fill(m, at, 0, 10)
		for ran := true; ran; {
			if ran, err = s.step(t.Context(), true); err != nil {
				failures++
			}
		}
	}
	it := s.iter(IterOptions{})
	if it.First(); !errors.Is(it.Close(), record.ErrCorrupt) {
		t.Error("a read does not report it")
	}
	if left, _ := firstKey(s.db, PhysicalSpan{Lower: key}); failures != 1 || !bytes.Equal(left, key) || s.Stats().MergedRows == 0 {
		t.Errorf("%d jobs failed, the pack is at %x; %+v", failures, left, s.Stats())
	}
}

// TestRemovingALeafReadsNoPack, so a move neither waits for packs nor fails for damaged ones. The
// packs of other leaves stay as they are.
func TestRemovingALeafReadsNoPack(t *testing.T) {
	s, m := newStore(t), model{}
	s.fill(m, 1, 0, 900)
	s.drain(true)
	stored := model{}
	rows := s.list()[0].rows()
	iter, err := s.db.NewIter(&pebble.IterOptions{LowerBound: rows.Lower, UpperBound: rows.Upper})
	must(t, err)
	for ok := iter.First(); ok; ok = iter.Next() {
		stored[string(iter.Key())] = bytes.Clone(iter.Value())
		must(t, s.db.Set(iter.Key(), []byte("unreadable"), pebble.NoSync))
	}
	must(t, iter.Close())

	for p := range 2 {
		leaf := leafSpan(1, 0, p)
		s.write(pebble.NoSync, func(b *Batch) { must(t, b.DeleteRange(leaf.Lower, leaf.Upper)) })
		m.remove(leaf)
	}
	for key, value := range stored {
		if first, _ := firstKey(s.db, keySpan([]byte(key)).ordinary()); first != nil {
			must(t, s.db.Set(first, value, pebble.NoSync))
		}
	}
	s.check(m)
}

// TestEditsDoNotStarveAJob, though one spoils each piece that lets it.
func TestEditsDoNotStarveAJob(t *testing.T) {
	s, m := newStore(t), model{}
	s.fill(m, 1, 0, 600)
	s.writing = func() {
		if len(s.editLock) > 0 || s.Stats().Conflicts > 300 {
			return
		}
		j := s.list()[0].job
		for _, key := range m.keys(Span{Lower: j.next, Upper: []byte(reserved)}) {
			delete(m, key)
			s.write(pebble.NoSync, func(b *Batch) { must(t, b.Delete([]byte(key))) })
			return
		}
	}
	s.drain(true)
	s.check(m)
	if conflicts := s.Stats().Conflicts; conflicts == 0 || conflicts > 20 {
		t.Errorf("%d pieces were discarded", conflicts)
	}
}

// TestRemnantsHaveOldPacks: wherever the pack of a removed row ended, and also if it has lost its
// last rows since, the key of its old version is among the remnants.
func TestRemnantsHaveOldPacks(t *testing.T) {
	s, m := newStore(t), model{}
	s.fill(m, 1, 0, 400)
	s.drain(true)
	src, keys := s.list()[0], m.keys(Span{})
	for _, key := range []string{keys[3], keys[200], keys[390]} {
		old, err := firstKey(s.db, src.span(Span{Lower: []byte(key), Upper: []byte(reserved)}))
		must(t, err)
		s.write(pebble.NoSync, func(b *Batch) { must(t, errors.Join(b.Delete([]byte(key)), b.Delete(Logical(old)))) })
		remnants, err := s.Remnants(keySpan([]byte(key)))
		if err != nil || !slices.ContainsFunc(remnants, func(r PhysicalSpan) bool { return Span(r).has(string(old)) }) {
			t.Errorf("%x is not in %x (%v)", old, remnants, err)
		}
	}
}

func TestBarrierIsRestored(t *testing.T) {
	gen := string(sourcePrefix(generation, 1))
	for _, c := range []struct {
		level int
		files []string
		want  bool
	}{
		{0, []string{"a", gen}, true},
		{0, []string{"a", barrierKey, gen}, false},
		{0, []string{"a"}, false},
		{0, []string{gen}, false},
		{5, []string{"a", gen}, false},
	} {
		s, input := newStore(t), pebble.LevelInfo{Level: c.level}
		for _, key := range c.files {
			input.Tables = append(input.Tables, pebble.TableInfo{Smallest: pebble.InternalKey{UserKey: []byte(key)}})
		}
		s.env.Barrier.CompactionEnded(pebble.CompactionInfo{Input: []pebble.LevelInfo{input}})
		s.fill(model{}, 1, 0, 1)
		if first, _ := firstKey(s.db, PhysicalSpan{}); string(first) == barrierKey != c.want {
			t.Errorf("after %q in level %d the first key is %x", c.files, c.level, first)
		}
	}
}

// TestLookupsSkipRunsOfOtherTimes: anti-entropy looks up recent rows in key order, in any store.
func TestLookupsSkipRunsOfOtherTimes(t *testing.T) {
	s := newStore(t)
	m := twoRuns(s)
	for _, at := range []int{50, 300} { // tables are clustered in either order
		recent := model{}
		s.fill(recent, at, 3900, 4100)
		it := s.iter(IterOptions{})
		for _, key := range recent.keys(Span{}) {
			recent.expect(t, it, it.SeekGE([]byte(key)), nil, []string{key})
			m.merge([]byte(key), recent[key])
		}
		if it.packs != nil {
			t.Errorf("packs were read for rows at the time %d", at)
		}
		must(t, it.Close())
	}
	s.check(m)
}
