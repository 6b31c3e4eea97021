package runs

import (
	"testing"

	"github.com/cockroachdb/pebble/v2"
)

// TestJobsReleaseFlushedMemtables: seals and merges do so within a piece, and lose no row by that.
func TestJobsReleaseFlushedMemtables(t *testing.T) {
	s, m := newStore(t), model{}
	s.cfg.Piece = 1 << 30
	packs := 0
	s.writing = func() {
		packs++
		switch packs {
		case 1:
			for range 2 {
				must(t, s.db.LogData(nil, pebble.NoSync))
				must(t, s.db.Flush())
			}
			s.NoteFlush()
		case 3:
			// Pebble itself keeps one memtable for reuse.
			if kept := s.db.Metrics().MemTable.ZombieCount; kept > 1 {
				t.Errorf("%d flushed memtables are still in memory", kept)
			}
		}
	}
	for at := range s.cfg.MergeFanIn {
		s.fill(m, at+1, 0, 100)
		for ran := true; ran; {
			var err error
			packs = 0
			ran, err = s.step(t.Context(), true)
			must(t, err)
		}
	}
	if s.Stats().MergedRows == 0 {
		t.Error("nothing was merged")
	}
	s.check(m)
	s.checkStoredSums()
}
