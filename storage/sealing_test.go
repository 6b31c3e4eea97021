package storage

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage/internal/pebblefs"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

func succeed(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// funcItem is an Item that runs a function.
type funcItem struct {
	run  func(*Batch)
	done chan error
}

func (s funcItem) Bytes() int     { return 1 }
func (s funcItem) Stage(b *Batch) { s.run(b) }
func (s funcItem) Done(err error) { s.done <- err }

func tryStage(e *Engine, run func(*Batch)) error {
	item := funcItem{run, make(chan error, 1)}
	if err := e.Submit(0, item); err != nil {
		return err
	}
	return <-item.done
}

func stage(t testing.TB, e *Engine, run func(*Batch)) {
	t.Helper()
	succeed(t, tryStage(e, run))
}

var hourlyShape = record.Shape{Table: 9, Window: time.Hour, Clustering: []record.Component{{Type: types.Timestamp}}}

// sealedRows is how many rows fillSealed writes: 20 streams, a row a minute in each for two hours.
const sealedRows = 20 * 120

func sealedKey(n int) []byte {
	stream := fmt.Appendf(nil, "stream-%d", n%20)
	const epoch = modelEpoch / 3600 * 3600
	suffix, _ := hourlyShape.AppendSuffix(nil, binary.BigEndian.AppendUint64(nil, uint64(epoch+n/20*60)*1000))
	key, _ := hourlyShape.AppendRowKey(nil, token.Of(stream), stream, suffix)
	return key
}

// sealedText does not compress, so it can be found in files.
func sealedText(n int) []byte {
	text := make([]byte, 150)
	_, _ = rand.NewChaCha8([32]byte{byte(n), byte(n >> 8)}).Read(text) // never fails
	return text
}

func sealedValue(n int) []byte {
	at := int64(n + 1)
	row := record.Row{Liveness: record.Liveness{Timestamp: at}, Cells: []record.Cell{{Column: 1, Timestamp: at, Value: sealedText(n)}}}
	return row.Append(nil)
}

func writeSealed(t *testing.T, e *Engine, from, to int) {
	stage(t, e, func(b *Batch) {
		for n := from; n < to; n++ {
			b.Merge(sealedKey(n), sealedValue(n))
		}
	})
}

// awaitIdle lets virtual time pass until all is sealed.
func awaitIdle(t *testing.T, e *Engine) {
	t.Helper()
	time.Sleep(time.Minute)
	if s := e.runs.Stats(); s.Pending != 0 || s.Unsealed != 0 {
		t.Fatalf("an idle store has work left: %+v", s)
	}
}

// setFormat raises an engine to a format that only older releases store, unless its runs are extended.
func setFormat(t testing.TB, e *Engine, version uint64) {
	t.Helper()
	if !e.runs.Extended() {
		succeed(t, e.Meta().Set(keyFormat, binary.AppendUvarint(nil, version)))
		succeed(t, e.Format.resume(version))
	}
}

// logRows gives an engine the newest format.
func logRows(t testing.TB, e *Engine) {
	t.Helper()
	succeed(t, e.Format.KeepSynopses([]uint32{hourlyShape.Table}))
	succeed(t, e.Format.LogRows())
}

func fillSealed(t *testing.T, fs FS) *Engine {
	e := mustOpen(t, testConfig(), fs)
	logRows(t, e)
	for n := 0; n < sealedRows; n += 150 {
		writeSealed(t, e, n, n+150)
		synctest.Wait()
	}
	awaitIdle(t, e)
	if s := e.runs.Stats(); s.Runs < 2 || s.MergedRows == 0 {
		t.Fatalf("the test shows too little: %+v", s)
	}
	return e
}

// expectSealed requires the rows of fillSealed, apart from those that are gone.
func expectSealed(t *testing.T, r RowReader, gone func(n int) bool) {
	t.Helper()
	want := map[string][]byte{}
	for n := range sealedRows {
		if gone == nil || !gone(n) {
			want[string(sealedKey(n))] = sealedValue(n)
		}
	}
	all := tableSpan(hourlyShape.Table)
	c, err := r.Cursor(all.Lower, nil)
	succeed(t, err)
	defer c.Close()
	for ok := c.Seek(all.Lower); ok; ok = c.Next() {
		if value, err := c.Value(); err != nil || !bytes.Equal(value, want[string(c.Key())]) {
			t.Fatalf("key %x has %.20x (%v), want %.20x", c.Key(), value, err, want[string(c.Key())])
		}
		delete(want, string(c.Key()))
	}
	if c.Err() != nil || len(want) > 0 {
		t.Fatalf("%d rows are missing: %v", len(want), c.Err())
	}
}

// TestSealingRaisesTheFormat only when it starts, and then for good. Earlier rows stay readable.
func TestSealingRaisesTheFormat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		for _, want := range []uint64{formatUnsealed, formatUnsealed, formatSealed, formatExtended, formatSynopses, formatVersion} {
			e := mustOpen(t, testConfig(), fs)
			from := int(e.Identity().Boot-1) * sealedRows / 6
			writeSealed(t, e, from, from+sealedRows/6)
			awaitIdle(t, e)
			format, err := e.storedFormat()
			if sealed := e.runs.Stats().SealedRows; err != nil || format != want || sealed > 0 != (want >= formatSealed) {
				t.Errorf("format %d (%v) with %d sealed rows, want format %d", format, err, sealed, want)
			}
			expectSealed(t, RowReader{e}, func(n int) bool { return n >= from+sealedRows/6 })
			if e.runs.Extended() != (want >= formatExtended) {
				t.Errorf("format %d: runs are extended: %v", format, e.runs.Extended())
			}
			if e.runs.KeepsSynopses() != (want >= formatSynopses) {
				t.Errorf("format %d: runs get synopses: %v", format, e.runs.KeepsSynopses())
			}
			if e.runs.LogsRows() != (want == formatVersion) {
				t.Errorf("format %d: rows are logged: %v", format, e.runs.LogsRows())
			}
			switch e.Identity().Boot {
			case 2:
				setFormat(t, e, formatSealed)
			case 3:
				setFormat(t, e, formatExtended)
			case 4:
				succeed(t, e.Format.KeepSynopses(nil))
			case 5:
				succeed(t, e.Format.LogRows())
				succeed(t, e.Format.KeepSynopses([]uint32{9}))
			}
			succeed(t, e.Close())
		}
	})
}

// TestSealedRowsAreCounted, also after a restart, and leave with their window or table.
func TestSealedRowsAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		succeed(t, fillSealed(t, fs).Close())
		e := mustOpen(t, testConfig(), fs)
		defer e.Close()
		about := func(what string, got uint64, err error, want uint64) {
			t.Helper()
			if err != nil || got < want*2/3 || got > want*3/2 {
				t.Errorf("%s: %d (%v), want about %d", what, got, err, want)
			}
		}
		windows := e.Windows(9)
		if len(windows) != 2 {
			t.Fatalf("windows %v", windows)
		}
		stats, err := e.Estimator.Stats([]uint32{9})
		about("bytes of the table", stats.Tables[9].Bytes, err, sealedRows*170)
		sizes, err := e.Estimator.WindowSizes(t.Context(), 9, windows[1])
		about("bytes of a window", sizes[windows[0]], err, sealedRows*170/2)
		rows, err := e.Estimator.RowsEstimate()
		about("rows", rows, err, sealedRows)
		about("uncompressed bytes", e.Sealed.Bytes(), nil, sealedRows*200)
		var sum uint64
		for i := range 20 {
			stream := fmt.Appendf(nil, "stream-%d", i)
			rows, err = e.Estimator.RowsOf(&SliceRequest{Shape: &hourlyShape, Token: token.Of(stream), Partition: stream})
			sum += rows
		}
		about("rows of all streams", sum, err, sealedRows)

		succeed(t, e.Between(t.Context(), 0, func() error { return e.Excise(9, windows[1]) }))
		expectSealed(t, RowReader{e}, func(n int) bool { return n < sealedRows/2 })
		stage(t, e, func(b *Batch) { b.DeleteTable(9) })
		awaitIdle(t, e)
		expectSealed(t, RowReader{e}, func(int) bool { return true })
		if s := e.runs.Stats(); s.Runs > 0 || e.rows.Metrics().Total().TablesSize > 20<<10 {
			t.Errorf("%d runs and %d bytes are left", s.Runs, e.rows.Metrics().Total().TablesSize)
		}
	})
}

// TestWipeOfSealedRows leaves neither the rows of a stream nor its name in a file, and all others.
// The manifest is exempt: it has the bounds of old files.
func TestWipeOfSealedRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		e := fillSealed(t, fs)
		defer e.Close()
		const stream = 17
		writeSealed(t, e, stream, stream+1) // a generation has it too
		name := []byte("stream-17")
		traces := func(texts ...[]byte) (files []string) {
			for _, text := range texts {
				files = append(files, filesWith(t, fs, e.cfg.Dir, text)...)
			}
			return slices.DeleteFunc(files, func(name string) bool { return strings.Contains(name, "MANIFEST") })
		}
		// Window by window, so that the compaction of one does not reach the other by chance.
		for i, w := range slices.Backward(e.Windows(9)) {
			var texts [][]byte
			succeed(t, e.Rewrite(t.Context(), 0, func(b *Batch) error {
				for n := i*sealedRows/2 + stream; n < (i+1)*sealedRows/2; n += 20 {
					b.Delete(sealedKey(n))
					texts = append(texts, sealedText(n)[50:70])
				}
				return nil
			}))
			if len(traces(texts...)) < len(texts) {
				t.Fatal("the rows are not found in files: the test shows nothing")
			}
			lower := hourlyShape.AppendPartitionPrefix(nil, w, token.Of(name), name)
			succeed(t, e.Wipe(t.Context(), []Span{{Lower: lower, Upper: slices.Concat(lower, []byte{partitionEnd})}}))
			if files := traces(texts...); len(files) > 0 {
				t.Errorf("rows of window %d are still in %v", i, slices.Compact(files))
			}
		}
		if files := traces(name); len(files) > 0 {
			t.Errorf("the name is still in %v", files)
		}
		expectSealed(t, RowReader{e}, func(n int) bool { return n%20 == stream })
	})
}

// rot flips a bit of a text in the table files that have it.
func rot(t *testing.T, fs FS, text []byte) {
	t.Helper()
	files := slices.DeleteFunc(filesWith(t, fs, "data", text), func(name string) bool { return !strings.HasSuffix(name, ".sst") })
	if len(files) == 0 {
		t.Fatal("no table file has the text")
	}
	for _, name := range files {
		f, err := fs.OpenReadWrite(filepath.Join("data", name), vfs.WriteCategoryUnspecified)
		succeed(t, err)
		info, err := f.Stat()
		succeed(t, err)
		content := make([]byte, info.Size())
		_, err = f.ReadAt(content, 0)
		succeed(t, err)
		_, err = f.WriteAt([]byte{text[0] ^ 4}, int64(bytes.Index(content, text)))
		succeed(t, errors.Join(err, f.Close()))
	}
}

// readSpan returns the error of a walk through a span.
func readSpan(e *Engine, s Span) error {
	c, err := e.Cursor(s.Lower, s.Upper)
	if err != nil {
		return err
	}
	for ok := c.Seek(s.Lower); ok && err == nil; ok = c.Next() {
		_, err = c.Value()
	}
	return errors.Join(err, c.Err(), c.Close())
}

// leastSealedRow is the row with the least key.
func leastSealedRow() (least int) {
	for n := range 20 {
		if bytes.Compare(sealedKey(n), sealedKey(least)) < 0 {
			least = n
		}
	}
	return least
}

// TestRetentionBesideDamage removes its windows. A node that could not would not start, and so
// never repair the damage.
func TestRetentionBesideDamage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		succeed(t, fillSealed(t, fs).Close())
		damaged := sealedRows/2 + leastSealedRow() // the first of the second window
		rot(t, fs, sealedText(damaged)[50:70])
		e := mustOpen(t, testConfig(), fs)
		defer e.Close()
		floor := e.Windows(9)[1]
		succeed(t, e.Between(t.Context(), 0, func() error { return e.Excise(9, floor) }))

		kept := Span{Lower: record.AppendWindowPrefix(nil, 9, floor), Upper: tableSpan(9).Upper}
		corrupt, ok := errors.AsType[*CorruptError](readSpan(e, kept))
		if !ok {
			t.Fatal("the damaged rows have gone in silence")
		}
		span, _, err := e.DamageAround(corrupt.At)
		succeed(t, err)
		succeed(t, e.Quiesce(t.Context(), func() error { return e.Cut(span.Lower, span.Upper) }))
		expectSealed(t, RowReader{e}, func(n int) bool { return n < sealedRows/2 || Gaps{span}.Has(sealedKey(n)) })
	})
}

// TestDamagedSumsBlockNoCompaction: nothing reads the sums of a leaf that is hashed, so a compaction
// may be the only one to meet their damage. The same holds for synopses that nobody searches.
func TestDamagedSumsBlockNoCompaction(t *testing.T) {
	for name, tag := range map[string]byte{"sums": 2, "synopses": 3} {
		t.Run(name+"/data block", func(t *testing.T) { compactDamagedSums(t, tag, func(int64) int64 { return 40 }) })
		t.Run(name+"/properties", func(t *testing.T) { compactDamagedSums(t, tag, func(size int64) int64 { return size - 200 }) })
	}
}

func compactDamagedSums(t *testing.T, tag byte, offset func(fileSize int64) int64) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		e := fillSealed(t, fs)
		levels, err := e.rows.SSTables()
		succeed(t, errors.Join(err, e.Close()))
		damaged := 0
		for _, table := range slices.Concat(levels...) {
			if key := table.Smallest.UserKey; !runs.InRun(key) || !bytes.HasPrefix(runs.Logical(key), []byte{0xff, tag}) {
				continue
			}
			f, err := fs.OpenReadWrite(filepath.Join("data", rowsDir, table.BackingSSTNum.String()+".sst"), vfs.WriteCategoryUnspecified)
			succeed(t, err)
			_, err = f.WriteAt([]byte("damage"), offset(int64(table.Size)))
			succeed(t, errors.Join(err, f.Close()))
			damaged++
		}
		e = mustOpen(t, testConfig(), fs)
		defer e.Close()
		stage(t, e, func(b *Batch) { b.Delete(sealedKey(700)) })
		compact := func() error {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			return e.rows.Compact(ctx, []byte{0}, keysEnd, false)
		}
		_ = compact() // it may fail, or be retried until the file is gone
		if damaged == 0 || e.Repairer.CorruptReads() == 0 {
			t.Fatalf("%d files are damaged, and no compaction has met one", damaged)
		}
		awaitIdle(t, e)
		succeed(t, compact())
		expectSealed(t, RowReader{e}, func(n int) bool { return n == 700 })
	})
}

// TestDamageInSealedRows is reported and bounded in logical keys, leaves all else readable, does
// not stop sealing, and is gone after a cut.
func TestDamageInSealedRows(t *testing.T) {
	rows := []int{leastSealedRow(), 700, sealedRows - 1}
	if testing.Short() {
		rows = rows[:1]
	}
	for _, n := range rows {
		synctest.Test(t, func(t *testing.T) {
			fs := vfs.NewMem()
			succeed(t, fillSealed(t, fs).Close())
			rot(t, fs, sealedText(n)[50:70])
			e := mustOpen(t, testConfig(), fs)
			defer e.Close()
			all := tableSpan(9)
			corrupt, ok := errors.AsType[*CorruptError](readSpan(e, all))
			if !ok {
				t.Fatalf("row %d: the damage is not reported", n)
			}
			for from := 0; from < sealedRows; from += 150 { // merges meet the damage
				writeSealed(t, e, from, from+150)
				synctest.Wait()
			}
			awaitIdle(t, e)
			span, found, err := e.DamageAround(corrupt.At)
			if err != nil || !found || !(Gaps{span}).Has(sealedKey(n)) {
				t.Fatalf("row %d: span %x, found %v, %v", n, span, found, err)
			}
			succeed(t, readSpan(e, Span{Lower: all.Lower, Upper: span.Lower}))
			succeed(t, readSpan(e, Span{Lower: span.Upper, Upper: all.Upper}))
			succeed(t, e.Quiesce(t.Context(), func() error { return e.Cut(span.Lower, span.Upper) }))
			lost := 0
			expectSealed(t, RowReader{e}, func(n int) bool {
				gone := Gaps{span}.Has(sealedKey(n))
				if gone {
					lost++
				}
				return gone
			})
			if lost > sealedRows/2 {
				t.Errorf("row %d: %d rows were cut", n, lost)
			}
			awaitIdle(t, e)
		})
	}
}

// TestHotSealedKeyIsCollapsed in its generation.
func TestHotSealedKeyIsCollapsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := openTest(t)
		setFormat(t, e, formatExtended)
		for n := range 40 {
			put(t, e, sealedKey(0), liveRow(int64(n+1)))
			synctest.Wait()
		}
		e.runs.Locate(sealedKey(0), func(physical []byte) {
			iter, err := e.rows.NewIter(nil)
			succeed(t, err)
			defer iter.Close()
			if !iter.SeekPrefixGE(physical) || !bytes.Equal(iter.Value(), liveRow(40)) || iter.Stats().InternalStats.PointCount > 20 {
				t.Errorf("the read met %d versions", iter.Stats().InternalStats.PointCount)
			}
		})
	})
}

// TestTailOfSealedRows returns just the rows after a time.
func TestTailOfSealedRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := fillSealed(t, vfs.NewMem())
		defer e.Close()
		for _, recent := range []int{0, 1, 200, sealedRows} {
			out, err := e.Changes(t.Context(), &ChangesRequest{
				Shape: &hourlyShape, Ranges: token.AllRanges(), After: int64(sealedRows - recent), To: record.Never, Appended: true,
				MaxRows: 1 << 20, MaxBytes: 1 << 30, MaxLooked: 1 << 20,
				HasHeads: func(token.RangeID) bool { return false }, Take: func(_, _ []byte, _ int64) {},
			})
			if err != nil || out.Rows != recent || out.Looked > 300*recent {
				t.Errorf("%d rows of %d that were looked at (%v), want %d", out.Rows, out.Looked, err, recent)
			}
		}
	})
}

// unsyncedFS is a real file system that skips syncs.
type unsyncedFS struct{ pebblefs.Links }

func unsyncedDisk() unsyncedFS { return unsyncedFS{pebblefs.Links{FS: vfs.Default}} }

func (u unsyncedFS) OpenReadWrite(name string, category vfs.DiskWriteCategory, _ ...vfs.OpenOption) (vfs.File, error) {
	return pebblefs.Unsynced(u.FS.OpenReadWrite(name, category))
}

// TestReadsWhileJobsRun in real time: no read misses a row that was written before it, or has
// one that was deleted before it. A stopped directory then reads the same.
func TestReadsWhileJobsRun(t *testing.T) {
	cfg := testConfig()
	cfg.Dir, cfg.Durability, cfg.DiskReserve = filepath.Join(t.TempDir(), "data"), Periodic, 0
	e := mustOpen(t, cfg, unsyncedDisk())
	defer e.Close()
	setFormat(t, e, formatExtended)
	deleted := func(n int) bool { return n%7 == 0 }
	var readers sync.WaitGroup
	for n := 0; n < sealedRows; n += 40 {
		writeSealed(t, e, n, n+40)
		stage(t, e, func(b *Batch) {
			for i := max(0, n-200); i < n-160; i++ {
				if deleted(i) {
					b.Delete(sealedKey(i))
				}
			}
		})
		readers.Go(func() {
			for i := max(0, n-300); i < n-160; i++ {
				key := sealedKey(i)
				c, err := e.Cursor(key, append(key, 0))
				if err != nil {
					t.Error(err)
					return
				}
				if found := c.Seek(key); c.Close() != nil || found == deleted(i) {
					t.Errorf("row %d: found is %v", i, found)
				}
			}
		})
	}
	readers.Wait()
	gone := func(n int) bool { return deleted(n) && n < sealedRows-200 }
	expectSealed(t, RowReader{e}, gone)
	succeed(t, e.Close())

	w, err := NewWorkspace()
	succeed(t, err)
	defer w.Close()
	stopped, err := w.Open(cfg.Dir)
	succeed(t, err)
	expectSealed(t, stopped.RowReader, gone)
	if !slices.ContainsFunc(stopped.engine.runs.Parts(runs.Span{}), func(p runs.Part) bool { return p.Packed }) {
		t.Error("nothing was sealed")
	}
}
