package storage

import (
	"context"
	"encoding/binary"
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// creating is a file system that calls a function after it has created a file.
type creating struct {
	vfs.FS
	created func(name string)
}

func (c creating) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := c.FS.Create(name, category)
	c.created(name)
	return file, err
}

// TestWipeOutlastsATableBeingWritten: such a table looks unused, but then stays for good.
func TestWipeOutlastsATableBeingWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var armed atomic.Bool
		proceed := make(chan struct{})
		e := mustOpen(t, testConfig(), creating{vfs.NewMem(), func(name string) {
			if filepath.Ext(name) == ".sst" && armed.Swap(false) {
				<-proceed
			}
		}})
		defer e.Close()
		succeed(t, e.rows.Set(sealedKey(0), sealedValue(0), pebble.NoSync))
		armed.Store(true)
		_, err := e.rows.AsyncFlush()
		succeed(t, err)
		synctest.Wait()
		if armed.Load() {
			t.Fatal("no table is being written: the test shows nothing")
		}

		time.AfterFunc(time.Second, func() { close(proceed) })
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		resume := e.files.Logs.StopRecycling()
		defer resume()
		succeed(t, e.eraser.awaitGone(ctx, store{name: rowsDir, db: e.rows}))
	})
}

// TestWipeAmidMerges erases streams while merges are between two pieces. Their inputs are then trimmed
// in part and share rows with their outputs, some in packs that were copied.
func TestWipeAmidMerges(t *testing.T) {
	const streams, burst = 8, 100
	const longMerge = 600 << 10 // bytes, of about ten pieces
	key := func(stream, row int) []byte {
		name := fmt.Append(nil, "stream-", stream)
		suffix, _ := hourlyShape.AppendSuffix(nil, binary.BigEndian.AppendUint64(nil, uint64(modelEpoch/3600*3600*1000+row)))
		key, _ := hourlyShape.AppendRowKey(nil, token.Of(name), name, suffix)
		return key
	}
	newRunsConfig = func(int64, int) runs.Config { return runs.SimulatedConfig() }
	t.Cleanup(func() { newRunsConfig = runs.NewConfig })
	liveHeap() // Pebble's pools must let go of what belongs to an earlier test's virtual time
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		env := testEnv(creating{fs, func(name string) {
			if runs.IsPiece(name) {
				time.Sleep(time.Second)
			}
		}})
		env.Simulated = false // a simulated store compacts each flush at once, and so erases by itself
		e, err := Open(testConfig(), env)
		succeed(t, err)
		defer e.Close()
		succeed(t, e.Format.KeepSynopses([]uint32{9}))
		var live [streams][]int // the rows of each stream
		for round := 0; e.runs.Stats().Pending < longMerge; round++ {
			if round == 100 {
				t.Fatal("no long merge has begun")
			}
			stream := round % streams
			stage(t, e, func(b *Batch) {
				for row := round * burst; row < (round+1)*burst; row++ {
					b.Merge(key(stream, row), sealedValue(row))
					live[stream] = append(live[stream], row)
				}
			})
			synctest.Wait()
			for p := e.runs.Stats().Pending; p > 0 && p < longMerge; p = e.runs.Stats().Pending {
				time.Sleep(time.Second)
			}
		}

		amid := 0
		for stream := range streams {
			// The first pack goes whole, and the second is rewritten. Keys are deleted one by one, as
			// tombstone GC does.
			erased := live[stream][:burst*3/2]
			live[stream] = live[stream][len(erased):]
			span := Span{Lower: key(stream, 0), Upper: key(stream, live[stream][0])}
			stage(t, e, func(b *Batch) {
				for _, row := range erased {
					b.Delete(key(stream, row))
				}
			})
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			succeed(t, e.Wipe(ctx, []Span{span}))
			cancel()
			if e.runs.Stats().Pending > 0 {
				amid++
			}
			for _, row := range []int{erased[0], erased[len(erased)-1]} {
				if files := filesWith(t, fs, e.cfg.Dir, sealedText(row)[50:70]); len(files) > 0 {
					t.Fatalf("row %d of stream %d is still in %v", row, stream, files)
				}
			}
		}
		if amid < 2 || e.runs.CopiedRows() == 0 {
			t.Errorf("the test shows too little: %d erasures amid jobs, %d copied rows", amid, e.runs.CopiedRows())
		}
		for stream, rows := range live {
			for _, row := range rows {
				if value, err := e.Get(key(stream, row)); err != nil || !slices.Equal(value, sealedValue(row)) {
					t.Fatalf("row %d is lost: %v", row, err)
				}
			}
		}
	})
}
