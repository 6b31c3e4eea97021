package storage

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
)

func TestAMemtableThatIsMostlyReadIsFlushedEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := testConfig()
		cfg.Memory = 128 << 20
		env := testEnv(vfs.NewMem())
		env.Simulated = false // its memtables are tiny
		e, err := Open(cfg, env)
		if err != nil {
			t.Fatal(err)
		}
		defer func() {
			if err := e.Close(); err != nil {
				t.Error(err)
			}
		}()
		p := newNumbered(t, e)
		large := record.Row{Cells: []record.Cell{{Column: 1, Timestamp: 1, Value: make([]byte, 4<<10)}}}
		rows := 0
		write := func(bytes int) {
			p.writeEach(bytes>>12, func(int) [2][]byte {
				rows++
				return [2][]byte{p.row(rows, 1)[0], large.Append(nil)}
			})
		}
		// Reports stand in for reads, since the race detector makes a pool lose some of their counts.
		report := func(reads int) {
			for range reads / readsPerReport {
				e.earlyFlush.report(p.shape.Table)
			}
		}
		want := func(when string, flushed bool) {
			t.Helper()
			synctest.Wait()
			time.Sleep(time.Second)
			if left := e.unflushed.of(p.shape.Table); (left == 0) != flushed {
				t.Fatalf("%s, the memtable has %d bytes", when, left)
			}
		}

		write(earlyFlushBytesMin / 2)
		report(2 * earlyFlushReadsMin)
		want("while it is small", false)
		write(earlyFlushBytesMin)
		slices, err := e.Slices()
		if err != nil {
			t.Fatal(err)
		}
		for range readsPerReport {
			if err := slices.Read(t.Context(), p.request(1, 2), new(Slice)); err != nil {
				t.Error(err)
			}
		}
		if err := slices.Close(); err != nil {
			t.Error(err)
		}
		want("after many reads", true)

		write(earlyFlushBytesMin * 2)
		time.Sleep(earlyFlushInterval)
		report(earlyFlushReadsMin / 2)
		want("after few reads", false)
		report(earlyFlushReadsMin)
		want("after more reads", true)
		write(earlyFlushBytesMin * 2)
		report(2 * earlyFlushReadsMin)
		want("just after an early flush", false)
	})
}
