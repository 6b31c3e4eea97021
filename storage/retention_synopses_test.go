package storage

import (
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// synopsisBytes estimates what the files of all runs have of the synopses in a span, deleted or not.
func synopsisBytes(t *testing.T, e *Engine, s Span) (sum uint64) {
	for _, part := range e.runs.Parts(runs.Span(s)) {
		for _, synopses := range e.runs.Synopses(part.PhysicalSpan) {
			size, err := e.rows.EstimateDiskUsage(synopses.Lower, synopses.Upper)
			succeed(t, err)
			sum += size
		}
	}
	return sum
}

// TestRetentionExcisesSynopses together with their packs, without the reclaimer. It does so also for a
// window that had lost its rows before the last start, and which the engine therefore does not list.
func TestRetentionExcisesSynopses(t *testing.T) {
	for name, emptied := range map[string]bool{"live": false, "emptied": true} {
		t.Run(name, func(t *testing.T) {
			liveHeap() // Pebble's pools must let go of what belongs to an earlier test's virtual time
			synctest.Test(t, func(t *testing.T) {
				fs := vfs.NewMem()
				open := func() *Engine {
					env := testEnv(fs)
					env.Simulated = false // a simulated store compacts each flush at once
					e, err := Open(testConfig(), env)
					succeed(t, err)
					return e
				}
				newRunsConfig = func(int64, int) runs.Config { return runs.SimulatedConfig() }
				defer func() { newRunsConfig = runs.NewConfig }()
				e := open()
				defer func() { e.Close() }()
				succeed(t, e.Format.KeepSynopses([]uint32{9}))
				writeEvents(t, e)
				floor := e.Windows(9)[1]
				old := Span{Lower: record.AppendSpacePrefix(nil, 9, record.SpaceWindows), Upper: record.AppendWindowPrefix(nil, 9, floor)}
				if emptied {
					stage(t, e, func(b *Batch) { b.DeleteRange(old.Lower, old.Upper) })
					succeed(t, e.Close())
					e = open()
				}
				if synopsisBytes(t, e, old) == 0 || (e.Windows(9)[0] == floor) != emptied {
					t.Fatalf("no file has synopses of the window, or the windows %v are unexpected: the test shows nothing", e.Windows(9))
				}

				succeed(t, e.Between(t.Context(), 0, func() error { return e.Excise(9, floor) }))
				synctest.Wait() // an excise that meets the memtable takes effect with its flush
				if left := synopsisBytes(t, e, old); left > 0 {
					t.Errorf("files still have %d bytes of the window's synopses", left)
				}
				if len(storedSynopses(t, e, nil)) == 0 {
					t.Error("the other windows have lost their synopses")
				}
			})
		})
	}
}
