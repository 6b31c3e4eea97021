package storage

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/storage/internal/runs"
	"github.com/dunlindb/dunlin/token"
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
		e.freshLogs.begin()
		defer e.freshLogs.end()
		succeed(t, e.awaitGone(ctx, store{name: rowsDir, db: e.rows}))
	})
}

// TestWipeAmidMerges erases streams while merges are between two pieces. Their inputs are then trimmed
// in part and share rows with their outputs, some in packs that were copied.
func TestWipeAmidMerges(t *testing.T) {
	const rounds, streams, burst = 60, 12, 100
	key := func(stream, row int) []byte {
		name := fmt.Append(nil, "stream-", stream)
		suffix, _ := hourlyShape.AppendSuffix(nil, binary.BigEndian.AppendUint64(nil, uint64(modelEpoch/3600*3600*1000+row)))
		key, _ := hourlyShape.AppendRowKey(nil, token.Of(name), name, suffix)
		return key
	}
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		e := mustOpen(t, testConfig(), creating{fs, func(name string) {
			if runs.IsPiece(name) {
				time.Sleep(time.Second)
			}
		}})
		defer e.Close()
		succeed(t, e.ExtendRuns())
		random := rand.New(rand.NewPCG(1, 2))
		var live [streams][]int // the rows of each stream
		amid := 0
		for round := range rounds {
			stream := random.IntN(streams)
			stage(t, e, func(b *Batch) {
				for row := round * burst; row < (round+1)*burst; row++ {
					b.Merge(key(stream, row), sealedValue(row))
					live[stream] = append(live[stream], row)
				}
			})
			time.Sleep(700 * time.Millisecond)
			if round%4 < 3 {
				continue
			}

			// A quarter of the stream goes, so that packs are rewritten as well as deleted.
			erased := live[stream][:len(live[stream])/4]
			live[stream] = live[stream][len(erased):]
			span := Span{Lower: key(stream, 0), Upper: key(stream, live[stream][0])}
			stage(t, e, func(b *Batch) { b.DeleteRange(span.Lower, span.Upper) })
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			succeed(t, e.Wipe(ctx, []Span{span}))
			cancel()
			if e.runs.Stats().Pending > 0 {
				amid++
			}
			for _, row := range []int{erased[0], erased[len(erased)/2], erased[len(erased)-1]} {
				if files := filesWith(t, fs, e.cfg.Dir, sealedText(row)[50:70]); len(files) > 0 {
					t.Fatalf("round %d: row %d is still in %v", round, row, files)
				}
			}
		}
		if amid == 0 || e.runs.CopiedRows() == 0 {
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
