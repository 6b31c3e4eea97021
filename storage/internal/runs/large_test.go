package runs

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// grow plans the jobs of a store until it has some packed bytes, and returns its final runs and how
// often their rows were merged.
func grow(cfg Config, ratio float64, packed int64) (final []candidate, merges int) {
	var sources []candidate
	var depths []int
	sealed := cfg.Generation * int64(cfg.SealFanIn)
	for ; packed > 0; packed -= int64(float64(sealed) / ratio) {
		sources = append(sources, candidate{kind: run, size: sealed, packed: int64(float64(sealed) / ratio)})
		depths = append(depths, 0)
		for jobs := cfg.plan(sources, true); len(jobs) > 0; jobs = cfg.plan(sources, true) {
			output, depth := candidate{kind: run}, 0
			for _, i := range slices.Backward(jobs[0]) {
				output.size += sources[i].size
				output.packed += sources[i].packed
				depth = max(depth, depths[i]+1)
				sources, depths = slices.Delete(sources, i, i+1), slices.Delete(depths, i, i+1)
			}
			sources, depths, merges = append(sources, output), append(depths, depth), max(merges, depth)
		}
	}
	return slices.DeleteFunc(sources, func(s candidate) bool { return !cfg.final(s) }), merges
}

// TestFinalRunsHaveGigabytes with any memtables, and rows that hardly compress get no further merge.
func TestFinalRunsHaveGigabytes(t *testing.T) {
	for _, c := range []struct {
		memtable int64
		ratio    float64
		merges   int
	}{
		{2 << 20, 8, 4}, {8 << 20, 8, 3}, {16 << 20, 8, 3}, {64 << 20, 8, 2}, {256 << 20, 8, 2},
		{8 << 20, 3, 2}, {8 << 20, 1, 2}, {256 << 20, 1, 1},
	} {
		final, merges := grow(NewConfig(c.memtable, 2), c.ratio, 50<<30)
		if merges != c.merges || len(final) == 0 || final[0].packed < 3<<29 || final[0].packed > 24<<30 {
			t.Errorf("%+v: %d merges make %v", c, merges, final)
		}
	}
}

func TestFilesOfLargeRuns(t *testing.T) {
	cfg := NewConfig(8<<20, 2)
	for packed, want := range map[int64]int64{10 << 20: 2 << 20, 80 << 20: 5 << 20, 640 << 20: 32 << 20, 5 << 30: 32 << 20} {
		if got := cfg.pieceFor(8*packed, packed) / 8; got != want {
			t.Errorf("a run of %d bytes has files of %d, want %d", packed, got, want)
		}
	}
}

// sealRuns adds some runs of 100 rows without merging them.
func (s *testStore) sealRuns(m model, n int) {
	fanIn := s.cfg.MergeFanIn
	s.cfg.MergeFanIn = math.MaxInt32
	for range n {
		s.fill(m, len(m), 0, 100)
		s.drain(true)
	}
	s.cfg.MergeFanIn = fanIn
}

// TestLargeMergesHoldUpNothing: one runs at a time, beside smaller merges, and those that wait are no backlog.
func TestLargeMergesHoldUpNothing(t *testing.T) {
	s, m := newStore(t), model{}
	s.cfg.Merges, s.cfg.Final = -1, 0
	s.sealRuns(m, s.cfg.MergeFanIn*(s.cfg.Backlog+1))
	s.cfg.Final = 1 << 40
	if stats := s.Stats(); stats.Behind || stats.Pending == 0 {
		t.Errorf("with large merges waiting: %+v", stats)
	}
	large, _ := s.jobs.pick(time.Now())
	if second, _ := s.jobs.pick(time.Now()); large == nil || !large.large || second != nil {
		t.Fatalf("the first job is %+v, and the second %+v", large, second)
	}
	for at := range s.cfg.MergeFanIn {
		s.fill(m, 9000+at, 0, 1)
		s.drain(true)
	}
	if merged := s.Stats().MergedRows; merged != int64(s.cfg.MergeFanIn) {
		t.Errorf("%d rows were merged beside the large merge", merged)
	}
	s.jobs.ended(large, large.run(t.Context()))
	s.drain(true)
	s.check(m)
}

// TestMoreMemoryMakesNoBacklogOfOldRuns restarts a store whose runs were final, with sizes by which
// they are merged again.
func TestMoreMemoryMakesNoBacklogOfOldRuns(t *testing.T) {
	s, m := newStore(t), model{}
	s.sealRuns(m, s.cfg.MergeFanIn*(s.cfg.Backlog+1))
	cfg := s.cfg
	cfg.Generation *= 100
	cfg.Final = s.list()[0].size * inheritedShare / 2
	restarted, err := Open(s.db, cfg, s.env)
	if err != nil {
		t.Fatal(err)
	}
	restarted.jobs.remeasure()
	if stats := restarted.Stats(); stats.Behind || stats.Backlog > 0 || stats.Pending == 0 {
		t.Errorf("after the start: %+v", stats)
	}
}

// TestLargeMergeWaitsForRoom, since writes are refused once it has eaten into the disk's reserve.
func TestLargeMergeWaitsForRoom(t *testing.T) {
	s, m := newStore(t), model{}
	s.cfg.Merges, s.cfg.Final = -1, 0
	s.sealRuns(m, s.cfg.MergeFanIn)
	s.cfg.Final = 1 << 40
	room := packedOf(s.list()) - 1
	s.env.Room = func() int64 { return room }
	s.drain(true)
	if _, recheck := s.jobs.pick(time.Now()); recheck <= 0 || s.Stats().MergedRows > 0 || s.Stats().Pending > 0 {
		t.Errorf("without room: %+v, and the next look is in %v", s.Stats(), recheck)
	}
	room++
	s.drain(true)
	if s.Stats().Runs != 1 {
		t.Errorf("with room: %+v", s.Stats())
	}
	s.check(m)
}

// TestTrimsSplitNoFile, which Pebble would rewrite at each trim.
func TestTrimsSplitNoFile(t *testing.T) {
	s, m := newStore(t), model{}
	s.cfg.Trim, s.cfg.Piece = 1, 4<<10
	for at := range s.cfg.MergeFanIn {
		s.write(pebble.NoSync, func(b *Batch) {
			for p := range 300 {
				key, value := rowKey(1, 0, p, at), fragment(1, 1, fmt.Appendf(nil, "%*d", 100+10*at, p))
				m.merge(key, value)
				must(t, b.Merge(key, value, 1))
			}
		})
		_, err := s.step(t.Context(), true)
		must(t, err)
	}
	inputs, firsts := s.list(), map[string]bool{"": true}
	files, err := s.filesIn(PhysicalSpan{Upper: sourcePrefix(generation, 0)})
	must(t, err)
	for _, f := range slices.Concat(files...) {
		firsts[string(f.Smallest.UserKey)] = true
	}
	seen := map[string]bool{}
	s.writing = func() {
		key, err := firstKey(s.db, inputs[0].rows())
		if err != nil || !firsts[string(key)] {
			t.Fatalf("an input begins within a file, at %x (%v)", key, err)
		}
		seen[string(key)] = true
	}
	s.drain(true)
	if len(seen) < 3 {
		t.Errorf("the input was trimmed %d times", len(seen)-1)
	}
	s.check(m)
}
