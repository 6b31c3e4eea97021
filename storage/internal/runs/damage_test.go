package runs

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// TestDamagedFilterIsMadeAgain: the summary lies in another block, so only a read finds the damage.
func TestDamagedFilterIsMadeAgain(t *testing.T) {
	disk, m := vfs.NewMem(), model{}
	s := openStore(t, disk, new(atomic.Uint64))
	s.Extend()
	s.fill(m, 1, 0, 6000)
	s.drain(true)
	levels, err := s.db.SSTables()
	must(t, err)
	s.close()
	for _, table := range slices.Concat(levels...) {
		if string(Logical(table.Largest.UserKey)) != summaryTag {
			continue
		}
		f, err := disk.OpenReadWrite(fmt.Sprintf("%s/%s.sst", testDir, table.BackingSSTNum), vfs.WriteCategoryUnspecified)
		must(t, err)
		_, err = f.WriteAt([]byte("damage"), 40)
		must(t, errors.Join(err, f.Close()))
	}
	s = openStore(t, disk, new(atomic.Uint64))
	defer s.close()
	for _, repaired := range []bool{false, true} {
		it := s.iter(IterOptions{})
		for p := range 20 {
			m.check(t, it, partitionSpan(1, 0, p), false)
		}
		must(t, it.Close())
		damaged := slices.ContainsFunc(s.list(), func(src *source) bool { return src.noFilter.Load() && !src.unsummarized })
		if damaged == repaired {
			t.Fatalf("a run has a damaged filter: %v; jobs have run: %v", damaged, repaired)
		}
		s.drain(true)
	}
}
