package storage

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/dunlindb/dunlin/internal/test/crashfs"
	"github.com/dunlindb/dunlin/internal/test/imitate"
	"github.com/dunlindb/dunlin/storage/internal/stopmark"
)

// withoutMarks is a disk as release 0.4 uses it: it neither reads, removes nor writes the marks.
type withoutMarks struct{ vfs.FS }

func (w withoutMarks) Open(path string, options ...vfs.OpenOption) (vfs.File, error) {
	if filepath.Base(path) == stopmark.Name {
		return nil, os.ErrNotExist
	}
	return w.FS.Open(path, options...)
}

func (w withoutMarks) Stat(path string) (vfs.FileInfo, error) {
	if filepath.Base(path) == stopmark.Name {
		return nil, os.ErrNotExist
	}
	return w.FS.Stat(path)
}

func (w withoutMarks) Create(path string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if filepath.Base(path) == stopmark.Name {
		return nil, os.ErrPermission
	}
	return w.FS.Create(path, category)
}

// outage picks the moment of a power loss among the writes and syncs of one start, each with a chance by
// its weight, and keeps the disk of that moment.
type outage struct {
	disk *crashfs.FS

	mu     sync.Mutex // guards the fields below
	rng    *rand.Rand
	weight int            // of all moments so far
	synced map[string]int // by store: the last key whose sync has returned

	left       *crashfs.FS
	leftSynced map[string]int
}

func (o *outage) observe(op errorfs.Op) error {
	if op.Kind.ReadOrWrite() != errorfs.OpIsWrite {
		return nil
	}
	weight := 1
	if isSync(op) && isLog(op.Path) { // the log has its longest unsynced tail
		weight = 10
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.weight += weight; o.rng.IntN(o.weight) < weight {
		keep := []int{0, 30, 60, 90, 100}[o.rng.IntN(5)]
		o.left = o.disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: keep, RNG: o.rng})
		o.leftSynced = maps.Clone(o.synced)
	}
	return nil
}

func (o *outage) noteSynced(store string, key int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.synced[store] = key
}

// writeAtRandom writes records of all sizes, mostly without a sync, and has logs recycled. The values
// imitate chunks.
func (o *outage) writeAtRandom(t *testing.T, e *Engine, rng *rand.Rand, firstKey int, checkpoints bool) {
	for key := firstKey; key < firstKey+40; key++ {
		s := e.stores()[min(rng.IntN(5), 2)]
		size := []int{100, 5000, 25_000}[rng.IntN(3)]
		synced := rng.IntN(5) == 0
		succeed(t, s.db.Set(storeKey(key), imitate.Value(1, rng.IntN(size)), &pebble.WriteOptions{Sync: synced}))
		if synced {
			o.noteSynced(s.name, key)
		}
		switch step := rng.IntN(16); {
		case step == 0:
			succeed(t, s.db.Flush())
		case step == 1:
			commitSynced(t, e)
		case step == 2 && checkpoints:
			succeed(t, e.Meta().SetAfterRows("fence", []byte{1}))
			if s.name == rowsDir {
				o.noteSynced(s.name, key)
			}
		}
	}
}

// Each seed is a chain of starts on one disk. A start ends cleanly, or the power fails at some moment from
// its first write to its last, which leaves torn, reordered and recycled tails. Some starts are those of
// release 0.4. No start may be refused, find lost writes, or lack a synced key.
func TestUnsyncedTailsNeverStopAStart(t *testing.T) {
	seeds := uint64(50)
	if testing.Short() {
		seeds = 3
	}
	cfg := testConfig()
	cfg.Durability, cfg.SyncInterval = Periodic, time.Hour
	for seed := range seeds {
		rng := rand.New(rand.NewPCG(seed, 1))
		disk := crashfs.New()
		succeed(t, mustOpen(t, cfg, withoutRenumbering{disk}).Close())
		synced := map[string]int{}
		for start := range 6 {
			state := fmt.Sprintf("seed %d, start %d", seed, start)
			o := &outage{disk: disk, rng: rand.New(rand.NewPCG(seed, rng.Uint64())), synced: maps.Clone(synced)}
			watched := newFaultyFS(disk, o.observe)
			watched.armed.Store(true)
			var fs FS = watched
			rolledBack := rng.IntN(3) == 0
			if rolledBack {
				fs = withoutMarks{withoutRenumbering{fs}}
			}
			e, err := Open(cfg, testEnv(fs))
			if err != nil {
				t.Fatalf("%s: %v", state, err)
			}
			expectSynced(t, state, e, synced)
			expectNoForgery(t, state, e)
			o.writeAtRandom(t, e, rng, 100*start, !rolledBack)
			succeed(t, e.Close())
			disk, synced = o.left, o.leftSynced
			if rng.IntN(3) == 0 { // the power fails after the stop
				disk, synced = o.disk.CrashClone(vfs.CrashCloneCfg{}), o.synced
			}
		}
	}
}

func expectSynced(t *testing.T, state string, e *Engine, synced map[string]int) {
	t.Helper()
	for store, key := range synced {
		if _, found, err := get(storeOf(e, store), storeKey(key)); err != nil || !found {
			t.Errorf("%s: %s lacks the synced key %d: %v", state, store, key, err)
		}
	}
	if err := e.HandleLostWrites(func() error { return errors.New("the log counts as damaged") }); err != nil {
		t.Errorf("%s: %v", state, err)
	}
}

// Each start switches manifests. The power fails when the creation or removal of a marker is the only
// unsynced change that has reached the disk.
func TestManifestSwitchSurvivesAPowerLoss(t *testing.T) {
	base := stoppedCleanly(t)
	switches := 0
	fs := newFaultyFS(base, func(op errorfs.Op) error {
		isMarker := strings.Contains(op.Path, "marker.manifest")
		if !isMarker || op.Kind != errorfs.OpCreate && op.Kind != errorfs.OpRemove {
			return nil
		}
		left := base.CrashClone(vfs.CrashCloneCfg{})
		var err error
		if op.Kind == errorfs.OpCreate {
			_, err = left.Create(op.Path, vfs.WriteCategoryUnspecified)
			switches++
		} else {
			err = left.Remove(op.Path)
		}
		_, _, missing := readManifest(left, filepath.Dir(op.Path))
		if err := errors.Join(err, missing); err != nil {
			t.Errorf("a power loss at %s leaves no manifest: %v", op.Path, err)
		}
		return nil
	})
	fs.armed.Store(true)
	succeed(t, mustOpen(t, testConfig(), fs).Close())
	if switches < len(storeNames) {
		t.Errorf("only %d switches of manifests were seen", switches)
	}
}
