package storage

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestTentativeStartsAreNotCounted(t *testing.T) {
	fs := vfs.NewMem()
	if Exists(fs, testConfig().Dir) {
		t.Error("an empty file system has a data directory")
	}
	for i, start := range []struct {
		boot    uint64
		counted bool
	}{{1, true}, {2, false}, {2, false}, {2, true}, {3, false}} {
		e, err := OpenTentative(testConfig(), testEnv(fs))
		if err != nil {
			t.Fatal(err)
		}
		if got := e.Identity().Boot; got != start.boot || !Exists(fs, testConfig().Dir) {
			t.Errorf("start %d has boot number %d, want %d", i, got, start.boot)
		}
		if start.counted {
			if err := e.CountBoot(); err != nil {
				t.Error(err)
			}
		}
		if err := e.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
