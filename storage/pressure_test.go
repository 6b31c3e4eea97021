package storage

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// TestWritesAreShedBeforePebbleStops: from the upper bound to the lower one, measured
// for commits, and by the guard itself while there are none.
func TestWritesAreShedBeforePebbleStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var sublevels, measured, told atomic.Int64
		g := pressureGuard{
			measure: func() strain { measured.Add(1); return strain{sublevels: int(sublevels.Load())} },
			tell:    func(bool, int) { told.Add(1) },
			wake:    make(chan struct{}, 1),
		}
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go g.run(ctx)
		for _, step := range []struct {
			sublevels int64
			want      bool
		}{{0, false}, {shedFrom - 1, false}, {shedFrom, true}, {shedUntil + 1, true}, {shedUntil, false}, {shedFrom - 1, false}, {39, true}} {
			sublevels.Store(step.sublevels)
			if !g.high.Load() {
				g.ask() // a commit
			}
			time.Sleep(pressureEvery)
			synctest.Wait()
			if got := g.high.Load(); got != step.want {
				t.Errorf("%d sublevels: %v", step.sublevels, got)
			}
		}
		if told.Load() != 3 {
			t.Errorf("told %d times", told.Load())
		}
		before := measured.Load()
		for range 1000 {
			g.ask()
			synctest.Wait()
		}
		if times := measured.Load() - before; times > 1 {
			t.Errorf("measured %d times in no time", times)
		}
	})
}

// TestWorkStopsGivingWayBeforeWritesAreRefused, whichever work is behind.
func TestWorkStopsGivingWayBeforeWritesAreRefused(t *testing.T) {
	for s, want := range map[strain]float64{
		{sublevels: l0CompactionThreshold, memtables: 2}: 0,
		{sublevels: 12, memtables: 2, runs: 0.25}:        0.5,
		{sublevels: shedFrom / 2}:                        1,
		{memtables: memtableStop - 1}:                    0.5,
		{memtables: memtableStop}:                        1,
		{runs: 0.25}:                                     0.25,
		{cramped: true}:                                  1,
	} {
		if got := s.backlog(); got != want {
			t.Errorf("%+v: the backlog is %g, want %g", s, got, want)
		}
	}
}

// TestCommitsDoNotWaitForTheManifest holds up the sync that ends a flush. Pebble's Metrics waits for
// that sync, and both the pressure guard and Disk need its figures.
func TestCommitsDoNotWaitForTheManifest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		held, release := make(chan struct{}), make(chan struct{})
		hold := sync.OnceFunc(func() { close(held) })
		fs := newFaultyFS(vfs.NewMem(), func(op errorfs.Op) error {
			if isSync(op) && strings.Contains(op.Path, rowsDir+"/MANIFEST") {
				hold()
				<-release
			}
			return nil
		})
		fs.free.Store(1 << 39)
		e := mustOpen(t, testConfig(), fs)
		defer e.Close()
		defer close(release)
		put(t, e, rowKey(t, &plainShape, []byte("p"), 0), liveRow(1))
		fs.armed.Store(true)
		if _, err := e.rows.AsyncFlush(); err != nil {
			t.Fatal(err)
		}
		<-held
		for i := range 3 {
			time.Sleep(diskCheckEvery) // both guards are due
			key, done := rowKey(t, &plainShape, []byte("p"), i), make(chan error, 1)
			go func() { done <- submit(e, key, liveRow(2)) }()
			select {
			case err := <-done:
				if err != nil {
					t.Fatal(err)
				}
			case <-time.After(time.Minute):
				t.Fatal("a commit waits for the manifest")
			}
		}
	})
}
