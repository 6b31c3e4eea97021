package storage

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/growth"
)

// meteredFS counts the bytes that are read from table files.
type meteredFS struct {
	vfs.FS
	read atomic.Int64
}

func (m *meteredFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	file, err := m.FS.Open(name, options...)
	if err != nil || filepath.Ext(name) != ".sst" {
		return file, err
	}
	return meteredFile{file, m}, nil
}

type meteredFile struct {
	vfs.File
	fs *meteredFS
}

func (f meteredFile) ReadAt(p []byte, offset int64) (int, error) {
	f.fs.read.Add(int64(len(p)))
	return f.File.ReadAt(p, offset)
}

// shelf is a store whose last level has many files of one table, with as many rows in each.
type shelf struct {
	t    testing.TB
	cfg  Config
	fs   *meteredFS
	e    *Engine
	rows int
}

const shelfValue = 4 << 10

func newShelf(t testing.TB, fs vfs.FS, cfg Config, files, rows int) *shelf {
	s := &shelf{t: t, cfg: cfg, fs: &meteredFS{FS: fs}, rows: rows}
	liveHeap() // Pebble's pools must let go of what belongs to an earlier test's virtual time
	s.open()
	t.Cleanup(func() { succeed(t, s.e.Close()) })
	options := &pebble.Options{Merger: s.e.merger()}
	options.EnsureDefaults()
	var paths []string
	for file := range files {
		path := filepath.Join(cfg.Dir, fmt.Sprint("shelf-", file))
		f, err := fs.Create(path, vfs.WriteCategoryUnspecified)
		succeed(t, err)
		w := sstable.NewWriter(objstorageprovider.NewFileWritable(f), options.MakeWriterOptions(6, s.e.rows.TableFormat()))
		for row := range rows {
			succeed(t, w.Set(s.key(file, row), s.value(file, row)))
		}
		succeed(t, w.Close())
		paths = append(paths, path)
	}
	succeed(t, s.e.rows.Ingest(t.Context(), paths))
	return s
}

func (s *shelf) key(file, row int) []byte {
	return binary.BigEndian.AppendUint64(record.AppendSpacePrefix(nil, filledTable, record.SpaceRows), uint64(file)<<32|uint64(row))
}

func (s *shelf) text(file, row int) []byte {
	text := make([]byte, shelfValue)
	_, _ = rand.NewChaCha8([32]byte{byte(file), byte(file >> 8), byte(row), byte(row >> 8)}).Read(text) // never fails
	return text
}

func (s *shelf) value(file, row int) []byte {
	r := record.Row{Cells: []record.Cell{{Column: 1, Timestamp: 1, Value: s.text(file, row)}}}
	return r.Append(nil)
}

// remove deletes the first rows of some files.
func (s *shelf) remove(rows int, files ...int) {
	succeed(s.t, s.e.Rewrite(s.t.Context(), 0, func(b *Batch) error {
		for _, file := range files {
			for row := range rows {
				b.Delete(s.key(file, row))
			}
		}
		return nil
	}))
}

func (s *shelf) restart() {
	succeed(s.t, s.e.Close())
	s.open()
}

// open opens the store with real sizes: a simulated one compacts each flush at once.
func (s *shelf) open() {
	env := testEnv(s.fs)
	env.Simulated = false
	var err error
	s.e, err = Open(s.cfg, env)
	succeed(s.t, err)
}

func (s *shelf) stored() int64 { return s.e.rows.Metrics().Total().TablesSize }

func upTo(n int) (all []int) {
	for i := range n {
		all = append(all, i)
	}
	return all
}

// TestStartFindsDeletionsWithoutReadingTheStore, though the one file that has them spans all others.
func TestStartFindsDeletionsWithoutReadingTheStore(t *testing.T) {
	const files, rows = 60, 64
	for name, remove := range map[string]func(*shelf, int){
		"deletions": func(s *shelf, file int) { s.remove(rows/2, file) },
		"a range deletion": func(s *shelf, file int) {
			stage(s.t, s.e, func(b *Batch) { b.DeleteRange(s.key(file, 0), s.key(file, rows/2)) })
		},
		"tombstones": func(s *shelf, file int) {
			stage(s.t, s.e, func(b *Batch) {
				for row := range rows / 2 {
					b.Merge(s.key(file, row), rowTombstone.Append(nil))
				}
			})
		},
		"replaced rows": func(s *shelf, file int) {
			stage(s.t, s.e, func(b *Batch) {
				for row := range rows / 2 {
					b.Set(s.key(file, row), liveRow(2))
				}
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newShelf(t, vfs.NewMem(), testConfig(), files, rows)
				time.Sleep(time.Minute)
				before := s.stored()
				remove(s, 0)
				remove(s, files-1)
				synctest.Wait()
				s.restart()
				synctest.Wait()

				sweep := s.e.reclaimer.newSweep(rowStore)
				var found spanSet
				s.fs.read.Store(0)
				succeed(t, sweep.list())
				succeed(t, sweep.search(t.Context(), &found))
				if read := s.fs.read.Load(); read > s.stored()/100 {
					t.Errorf("the search has read %d of %d bytes", read, s.stored())
				}
				if found.empty() && name != "a range deletion" { // which Pebble may have carried out
					t.Error("the search has found nothing")
				}
				for _, span := range found.take() {
					if span.Meets(Span{Lower: s.key(1, 0), Upper: s.key(files-1, 0)}) {
						t.Errorf("nothing was deleted from %x to %x", span.Lower, span.Upper)
					}
				}

				time.Sleep(time.Minute)
				if freed := before - s.stored(); freed < rows*shelfValue*9/10 {
					t.Errorf("%d bytes were freed, of %d", freed, rows*shelfValue)
				}
				// The first compaction joins the small files into two, of which the second is measured too.
				if read := testutil.ToFloat64(s.e.metrics.reclaimRead); read > float64(before)*3/4 {
					t.Errorf("the sweep after the start has measured %.0f of %d bytes", read, before)
				}
				if !s.e.reclaimer.recorded.Load() {
					t.Error("the sweep is not over")
				}
			})
		})
	}
}

// TestSweepListsFilesRarely: ten times the regions do not take ten times the listings.
func TestSweepListsFilesRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const files = 1000
		s := newShelf(t, vfs.NewMem(), testConfig(), files, 2)
		time.Sleep(time.Minute)
		before := s.e.reclaimer.listings.Load()
		s.remove(1, upTo(files)...)
		time.Sleep(time.Minute)
		if read := testutil.ToFloat64(s.e.metrics.reclaimRead); read < files*shelfValue {
			t.Errorf("only %.0f bytes were measured", read)
		}
		if n := s.e.reclaimer.listings.Load() - before; n > 100 {
			t.Errorf("%d listings for %d files", n, files)
		}
	})
}

// TestSweepOutlastsItsListing: a region whose files were compacted since the listing is not lost.
func TestSweepOutlastsItsListing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rows = 64
		s := newShelf(t, vfs.NewMem(), testConfig(), 1, rows)
		time.Sleep(time.Minute)
		sweep := s.e.reclaimer.newSweep(rowStore)
		succeed(t, sweep.list())
		succeed(t, s.e.eraser.rewriteTables(t.Context(), sweep.files.meeting(tableSpan(filledTable))))
		synctest.Wait()
		left, err := sweep.reclaim(t.Context(), []Span{{Lower: s.key(0, 0), Upper: s.key(0, rows)}})
		if err != nil || len(left) != 1 {
			t.Errorf("%d spans wait for the next sweep: %v", len(left), err)
		}
	})
}

// TestFewDeletionsAreMeasuredByChance: a row in each of many files costs a read of some of them, and
// a tenth of each file is never missed.
func TestFewDeletionsAreMeasuredByChance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const files, rows = 40, 512 // a row is 1/512 of a file, so its chance is 1/8 to 1/4
		s := newShelf(t, vfs.NewMem(), testConfig(), files, rows)
		time.Sleep(time.Minute)
		before := s.stored()
		s.remove(1, upTo(files)...)
		time.Sleep(time.Minute)
		if read := testutil.ToFloat64(s.e.metrics.reclaimRead); read > float64(before)*0.7 {
			t.Errorf("%.0f of %d bytes were measured", read, before)
		}
		s.remove(rows/10, 3, 4, 5, 6)
		time.Sleep(time.Minute)
		if freed := before - s.stored(); freed < 4*(rows/10)*shelfValue*9/10 {
			t.Errorf("%d bytes were freed", freed)
		}
	})
}

// TestFullDiskFreesSmallRuns: a stream's rows go although no file has 64 KiB of them. Those that
// were deleted before the disk was full go too, also if their deletions were never flushed.
func TestFullDiskFreesSmallRuns(t *testing.T) {
	for name, fullFirst := range map[string]bool{"deleted when full": true, "deleted before": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				disk := &shrinking{FS: vfs.NewMem()}
				e := fillSealed(t, disk)
				defer e.Close()
				fill := func() {
					disk.full.Store(true)
					time.Sleep(2 * diskCheckEvery)
					if e.Disk.check() == nil {
						t.Fatal("the disk is not full")
					}
					time.Sleep(time.Minute)
				}
				if fullFirst {
					fill()
				}
				const stream = 17
				succeed(t, e.Rewrite(t.Context(), 0, func(b *Batch) error {
					for n := stream; n < sealedRows; n += 20 {
						b.Delete(sealedKey(n))
					}
					return nil
				}))
				time.Sleep(time.Minute)
				if !fullFirst {
					fill()
				}
				left := 0
				for n := stream; n < sealedRows; n += 20 {
					for _, file := range filesWith(t, disk, e.cfg.Dir, sealedText(n)[50:70]) {
						if filepath.Ext(file) == ".sst" {
							left++
						}
					}
				}
				if left > sealedRows/20/10 {
					t.Errorf("%d of %d deleted rows are still in table files", left, sealedRows/20)
				}
				expectSealed(t, RowReader{e}, func(n int) bool { return n%20 == stream })
			})
		})
	}
}

// shrinking is a file system that has a little less than the reserve free once it is full.
type shrinking struct {
	vfs.FS
	full atomic.Bool
}

func (s *shrinking) GetDiskUsage(string) (vfs.DiskUsage, error) {
	if s.full.Load() {
		return vfs.DiskUsage{TotalBytes: 1 << 30, AvailBytes: defaultReserve * 3 / 4}, nil
	}
	return vfs.DiskUsage{TotalBytes: 1 << 30, AvailBytes: 1 << 30}, nil
}

// TestWipeRewritesOnlyWhatWasErased, not all files between two erased rows of its span.
func TestWipeRewritesOnlyWhatWasErased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const files = 50
		s := newShelf(t, vfs.NewMem(), testConfig(), files, 4)
		erased := []int{0, files / 2, files - 1}
		for i, file := range erased {
			s.remove(1, file)
			if i < len(erased)-1 { // the last deletion is in the memtable
				succeed(t, s.e.rows.Flush())
			}
		}
		succeed(t, s.e.Wipe(t.Context(), []Span{tableSpan(filledTable)}))
		for _, file := range erased {
			if left := filesWith(t, s.fs, s.cfg.Dir, s.text(file, 0)[:100]); len(left) > 0 {
				t.Errorf("the row of file %d is still in %v", file, left)
			}
		}
		if rewritten := compacted(s.e.rows.Metrics()); rewritten > float64(s.stored())/10 {
			t.Errorf("%.0f of %d bytes were rewritten", rewritten, s.stored())
		}
	})
}

// TestEstimatesOfALargeStoreShareAListing, so that a list of streams does not make one for each.
func TestEstimatesOfALargeStoreShareAListing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const files = summaryFilesMin + 1
		s := newShelf(t, vfs.NewMem(), testConfig(), files, 2)
		synctest.Wait()
		first, err := s.e.Estimator.files()
		succeed(t, err)
		if first.rows < 2*files || first.rows > 2*files+10 {
			t.Errorf("%d rows, want about %d", first.rows, 2*files)
		}
		if again, _ := s.e.Estimator.files(); again != first {
			t.Error("the files were listed again at once")
		}
		time.Sleep(time.Second)
		if again, _ := s.e.Estimator.files(); again == first {
			t.Error("the files are never listed again")
		}
	})
}

// liveHeap is the bytes that are reachable.
func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // for pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// BenchmarkGrowthFiles measures a store of n small files.
func BenchmarkGrowthFiles(b *testing.B) {
	open := func(b *testing.B, n int) *shelf {
		s := newShelf(b, vfs.NewMem(), testConfig(), n, 2)
		s.e.reclaimer.stop() // the benchmark sweeps, without the delay
		return s
	}
	sweep := func(b *testing.B, e *Engine) {
		e.reclaimer.stop()
		e.reclaimer.active = time.Time{} // idle, for short rests
		e.reclaimer.activity = e.unflushed.written.Load() + e.reclaimer.notes.Load()
		succeed(b, e.reclaimer.sweep(b.Context(), rowStore))
	}
	growth.Run(b, "start-with-a-waiting-deletion", 900, func(b *testing.B, n int) func() {
		s := open(b, n)
		s.remove(1, 0, n/2, n-1)
		return func() {
			s.restart()
			sweep(b, s.e)
		}
	})
	growth.Run(b, "sweep-of-all", 300, func(b *testing.B, n int) func() {
		s := open(b, n)
		return func() {
			s.e.reclaimer.deleted(rowStore, tableSpan(filledTable))
			sweep(b, s.e)
		}
	})
	growth.Run(b, "wipe", 900, func(b *testing.B, n int) func() {
		s := open(b, n)
		return func() {
			s.remove(1, n/2)
			succeed(b, s.e.Wipe(b.Context(), []Span{tableSpan(filledTable)}))
		}
	})
}
