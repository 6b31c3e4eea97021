package storage

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/dunlindb/dunlin/internal/format/backfill"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// secretOf is the type, and the value of a JSON field, of all events of a stream. It does not compress.
func secretOf(stream int, part string) []byte {
	return fmt.Appendf(nil, "%x", sealedText(1000*len(part) + stream)[:10])
}

// writeEvents is writeSealed for rows that are events, and waits until all are sealed.
func writeEvents(t *testing.T, e *Engine) {
	for from := 0; from < sealedRows; from += 150 {
		stage(t, e, func(b *Batch) {
			for n := from; n < from+150; n++ {
				data := fmt.Appendf(nil, `{"status":"%s","n":"%x"}`, secretOf(n%20, "status"), sealedText(n)[:60])
				row := record.Row{Liveness: record.Live(1, 0, 0), Cells: []record.Cell{
					{Column: runs.TypeColumn, Timestamp: 1, Value: secretOf(n%20, "type")},
					{Column: runs.DataColumn, Timestamp: 1, Value: data},
				}}
				b.Merge(sealedKey(n), row.Append(nil))
			}
		})
		synctest.Wait()
	}
	awaitIdle(t, e)
}

// storedSynopses returns the synopses that have some bytes.
func storedSynopses(t *testing.T, e *Engine, with []byte) (found [][]byte) {
	iter, err := e.rows.NewIter(nil)
	succeed(t, err)
	for ok := iter.First(); ok; ok = iter.Next() {
		if runs.InRun(iter.Key()) && bytes.HasPrefix(runs.Logical(iter.Key()), []byte{0xff, 3}) && bytes.Contains(iter.Value(), with) {
			found = append(found, bytes.Clone(iter.Value()))
		}
	}
	succeed(t, iter.Close())
	return found
}

// TestWipeOfSynopses: however a stream's rows are removed, no file keeps their type, a value of their
// JSON, or a trigram filter that was made of them.
func TestWipeOfSynopses(t *testing.T) {
	const stream = 17
	name := []byte("stream-17")
	for way, remove := range map[string]func(*testing.T, *Engine, []Span){
		"rows": func(t *testing.T, e *Engine, _ []Span) {
			for n := stream; n < sealedRows; n += 20 * 30 {
				stage(t, e, func(b *Batch) {
					for i := range 30 {
						b.Delete(sealedKey(n + 20*i))
					}
				})
			}
		},
		"ranges": func(t *testing.T, e *Engine, spans []Span) {
			for _, s := range spans {
				stage(t, e, func(b *Batch) { b.DeleteRange(s.Lower, s.Upper) })
			}
		},
		"cut": func(t *testing.T, e *Engine, spans []Span) {
			for _, s := range spans {
				succeed(t, e.Quiesce(t.Context(), func() error { return e.Cut(s.Lower, s.Upper) }))
			}
		},
		"retention": func(t *testing.T, e *Engine, _ []Span) {
			succeed(t, e.Between(t.Context(), 0, func() error { return e.Excise(9, e.Windows(9)[1]+1) }))
		},
		"drop": func(t *testing.T, e *Engine, _ []Span) {
			stage(t, e, func(b *Batch) { b.DeleteTable(9) })
		},
	} {
		t.Run(way, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fs := vfs.NewMem()
				e := mustOpen(t, testConfig(), fs)
				defer e.Close()
				succeed(t, e.Format.KeepSynopses([]uint32{9}))
				writeEvents(t, e)
				traces := storedSynopses(t, e, secretOf(stream, "type"))
				if len(traces) == 0 || len(storedSynopses(t, e, secretOf(stream, "status"))) == 0 || len(filesWith(t, fs, e.cfg.Dir, traces[0])) == 0 {
					t.Fatal("no file has a synopsis with the type and the status: the test shows nothing")
				}
				var spans []Span
				for _, w := range e.Windows(9) {
					lower := hourlyShape.AppendPartitionPrefix(nil, w, token.Of(name), name)
					spans = append(spans, Span{Lower: lower, Upper: slices.Concat(lower, []byte{partitionEnd})})
				}
				remove(t, e, spans)
				succeed(t, e.Wipe(t.Context(), spans))
				for _, trace := range append(traces, secretOf(stream, "type"), secretOf(stream, "status")) {
					if files := filesWith(t, fs, e.cfg.Dir, trace); len(files) > 0 {
						t.Fatalf("%.40q is still in %v", trace, files)
					}
				}
			})
		})
	}
}

// TestOldEventsGetSynopses on request, also if the engine has not been told its tables since the start.
// They then count toward the table's size.
func TestOldEventsGetSynopses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		e := mustOpen(t, testConfig(), fs)
		setFormat(t, e, formatExtended)
		writeEvents(t, e)
		if _, err := e.Sealed.BackfillSynopses(1 << 20); err == nil {
			t.Error("a directory of format 5 accepts a backfill")
		}
		succeed(t, e.Format.KeepSynopses([]uint32{9}))
		succeed(t, e.Close())

		e = mustOpen(t, testConfig(), fs)
		defer e.Close()
		awaitIdle(t, e)
		left, err := e.Sealed.BackfillSynopses(0)
		if err != nil || left.Runs == 0 || left.Bytes == 0 || left.Blocked != "" || len(storedSynopses(t, e, nil)) > 0 {
			t.Fatalf("before the request, %+v is left: %v", left, err)
		}
		_, err = e.Sealed.BackfillSynopses(1 << 20)
		succeed(t, err)
		time.Sleep(time.Minute)
		left, err = e.Sealed.BackfillSynopses(0)
		synopses := storedSynopses(t, e, nil)
		if err != nil || left.Runs > 0 || len(synopses) == 0 {
			t.Fatalf("there are %d synopses, and %+v is left: %v", len(synopses), left, err)
		}

		var packs uint64
		for _, part := range e.runs.Parts(runs.Span(tableSpan(9))) {
			size, err := e.rows.EstimateDiskUsage(part.Lower, part.Upper)
			succeed(t, err)
			packs += size
		}
		if all, err := diskUsage(e.rows, e.runs, tableSpan(9)); err != nil || all < packs+uint64(len(slices.Concat(synopses...))) {
			t.Errorf("the table has %d bytes, and its packs alone have %d: %v", all, packs, err)
		}
	})
}

// TestFailingBackfillIsBlocked, or "dunlin synopses build" would wait for ever.
func TestFailingBackfillIsBlocked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var failing atomic.Bool
		quota := errors.New("disk quota exceeded")
		e := mustOpen(t, testConfig(), errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			if failing.Load() && op.Kind == errorfs.OpCreate && strings.HasSuffix(op.Path, ".piece") {
				return quota
			}
			return nil
		})))
		defer e.Close()
		setFormat(t, e, formatExtended)
		writeEvents(t, e)
		succeed(t, e.Format.KeepSynopses([]uint32{9}))
		buildFor := func(seconds int) (left backfill.Member) {
			for range seconds {
				time.Sleep(time.Second)
				synctest.Wait()
				var err error
				left, err = e.Sealed.BackfillSynopses(1 << 20)
				succeed(t, err)
			}
			return left
		}
		failing.Store(true)
		if left := buildFor(20); !strings.Contains(left.Blocked, quota.Error()) {
			t.Errorf("while no file can be written, %+v is left", left)
		}
		time.Sleep(2 * time.Minute)
		failing.Store(false)
		if left := buildFor(1); left.Runs == 0 || left.Blocked != "" {
			t.Errorf("when a later build begins, %+v is left", left)
		}
		if left := buildFor(20); left.Runs > 0 {
			t.Errorf("after that build, %+v is left", left)
		}
	})
}
