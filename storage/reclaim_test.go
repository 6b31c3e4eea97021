package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/dunlindb/dunlin/internal/model/record"
)

// volume is a file system in memory of a given size.
type volume struct {
	vfs.FS
	size atomic.Uint64 // a test may change it while the engine measures the disk
}

func newVolume(size uint64) *volume {
	v := &volume{FS: vfs.NewMem()}
	v.size.Store(size)
	return v
}

// used is the size of the stores' files with a suffix.
func (v *volume) used(suffix string) (total uint64) {
	for _, store := range []string{metaDir, rowsDir, hintsDir} {
		dir := filepath.Join("data", store)
		names, _ := v.List(dir) // a store that is not made yet uses nothing
		for _, name := range names {
			info, err := v.Stat(filepath.Join(dir, name))
			if err == nil && (suffix == "" || filepath.Ext(name) == suffix) {
				total += uint64(info.Size())
			}
		}
	}
	return total
}

func (v *volume) GetDiskUsage(string) (vfs.DiskUsage, error) {
	size := v.size.Load()
	return vfs.DiskUsage{TotalBytes: size, AvailBytes: size - min(size, v.used(""))}, nil
}

// filled is a store with rows of noise in two windows of one table.
type filled struct {
	t     *testing.T
	cfg   Config
	disk  *volume
	e     *Engine
	noise *rand.ChaCha8
	keys  [][]byte
}

const (
	filledTable = 7
	filledRows  = 256
	filledValue = 8 << 10
)

func newFilled(t *testing.T, size uint64, reserve int64) *filled {
	f := &filled{t: t, cfg: testConfig(), disk: newVolume(size), noise: rand.NewChaCha8([32]byte{1})}
	f.cfg.DiskReserve = reserve
	f.e = mustOpen(t, f.cfg, f.disk)
	t.Cleanup(func() { f.close() })
	return f
}

func (f *filled) close() {
	if err := f.e.Close(); err != nil {
		f.t.Error(err)
	}
}

func (f *filled) restart() {
	f.close()
	f.e = mustOpen(f.t, f.cfg, f.disk)
}

// key lies in window 0 for the first half of filledRows, and in window 1 after that.
func (f *filled) key(n int) []byte {
	key := record.AppendWindowPrefix(nil, filledTable, uint32(min(1, n/(filledRows/2))))
	return binary.BigEndian.AppendUint64(key, uint64(n)<<32)
}

func (f *filled) value(size int) []byte {
	row := record.Row{Cells: []record.Cell{{Column: 1, Timestamp: 1, Value: make([]byte, size)}}}
	_, _ = f.noise.Read(row.Cells[0].Value) // it never fails
	return row.Append(nil)
}

// add writes one more row.
func (f *filled) add(size int) error {
	key := f.key(len(f.keys))
	err := submit(f.e, key, f.value(size))
	if err == nil {
		f.keys = append(f.keys, key)
	}
	return err
}

// fill writes filledRows rows, compacts them into the last level, and lets the reclaimer come to rest.
func (f *filled) fill() {
	for n := range filledRows {
		f.keys = append(f.keys, f.key(n))
	}
	for _, n := range rand.New(f.noise).Perm(filledRows) { // so that flushes overlap, and are merged
		f.must(submit(f.e, f.keys[n], f.value(filledValue)))
	}
	f.compact()
}

func (f *filled) compact() {
	f.must(f.e.rows.Compact(f.t.Context(), []byte{0}, keysEnd, false))
	time.Sleep(time.Minute)
}

func (f *filled) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// purge deletes keys as a purge does.
func (f *filled) purge(keys [][]byte) {
	f.rewrite(func(b *Batch) {
		for _, key := range keys {
			b.Delete(key)
		}
	})
}

func (f *filled) rewrite(stage func(*Batch)) {
	f.must(f.e.Rewrite(f.t.Context(), 0, func(b *Batch) error {
		stage(b)
		return nil
	}))
}

// tombstone deletes rows as a client does.
func (f *filled) tombstone(keys [][]byte, row record.Row) {
	for _, key := range keys {
		item := freeing{newWrite(key, row.Append(nil)), true}
		f.must(f.e.Submit(0, item))
		f.must(<-item.done)
	}
}

func (f *filled) reclaims() float64 { return testutil.ToFloat64(f.e.metrics.reclaims) }

var rowTombstone = record.Row{Deletion: record.Deletion{Timestamp: 2, Seconds: 2}}

// deletions remove the first half of a filled store, in each way that there is.
var deletions = map[string]func(f *filled, half [][]byte){
	"purged rows":    func(f *filled, half [][]byte) { f.purge(half) },
	"row tombstones": func(f *filled, half [][]byte) { f.tombstone(half, rowTombstone) },
	"cell tombstones": func(f *filled, half [][]byte) {
		f.tombstone(half, record.Row{Cells: []record.Cell{{Column: 1, Timestamp: 2, Tombstone: true, Expiry: 2}}})
	},
	"expired values and dropped columns": func(f *filled, half [][]byte) {
		f.rewrite(func(b *Batch) {
			for _, key := range half {
				b.Set(key, liveRow(1))
			}
		})
	},
	"ranges that moved away": func(f *filled, half [][]byte) {
		f.rewrite(func(b *Batch) { b.DeleteRange(half[0], f.key(len(half))) })
	},
	"retention": func(f *filled, _ [][]byte) { f.must(f.e.Excise(filledTable, 1)) },
}

// TestDeletingFreesTheDisk without further writes, also when the node restarts in between, and
// keeps what was not deleted.
func TestDeletingFreesTheDisk(t *testing.T) {
	for name, remove := range deletions {
		for suffix, restart := range map[string]bool{"": false, " and a restart": true} {
			t.Run(name+suffix, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					f := newFilled(t, 1<<40, defaultReserve)
					f.fill()
					before := f.disk.used(".sst")
					remove(f, f.keys[:filledRows/2])
					if restart {
						synctest.Wait()
						f.restart()
					}
					time.Sleep(time.Minute)
					if after := f.disk.used(".sst"); after > before*55/100 {
						t.Errorf("half of %d bytes were deleted, and %d are left", before, after)
					}
					for _, key := range f.keys[filledRows/2:] {
						if value, _, err := get(f.e.rows, key); err != nil || len(value) < filledValue {
							t.Fatalf("a row that was kept has %d bytes: %v", len(value), err)
						}
					}
					if f.e.reclaimer.waiting() {
						t.Error("the reclaimer does not come to rest")
					}
				})
			})
		}
	}
}

// TestFewLargeValuesAreFreed: what counts is bytes, and a tombstone does not tell them.
func TestFewLargeValuesAreFreed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFilled(t, 1<<40, defaultReserve)
		f.must(f.add(1 << 20))
		for range 2000 {
			f.must(f.add(100))
		}
		f.compact()
		f.tombstone(f.keys[:1], rowTombstone)
		time.Sleep(time.Minute)
		if left := f.disk.used(".sst"); left > 1<<19 {
			t.Errorf("%d bytes are left", left)
		}
	})
}

func TestDeletedHintsAreFreed(t *testing.T) {
	for name, remove := range map[string]func(*Hints, [][]byte) error{
		"replayed":         func(h *Hints, _ [][]byte) error { return h.Delete([]byte("h"), []byte("i")) },
		"finished batches": (*Hints).Remove,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFilled(t, 1<<40, defaultReserve)
				hints := f.e.Hints()
				var keys [][]byte
				for n := range filledRows {
					keys = append(keys, binary.BigEndian.AppendUint32([]byte("h"), uint32(n)))
					f.must(hints.Write([]HintPair{{keys[n], f.value(filledValue)}}, false))
				}
				time.Sleep(time.Minute)
				before := f.disk.used(".sst")
				f.must(remove(hints, keys))
				time.Sleep(time.Minute)
				if after := f.disk.used(".sst"); before < 1<<20 || after > before/10 {
					t.Errorf("of %d bytes %d are left", before, after)
				}
			})
		})
	}
}

// TestFullNodeResumesAfterDeleting, whether tables or logs hold its space.
func TestFullNodeResumesAfterDeleting(t *testing.T) {
	const reserve = 4 << 20
	for name, c := range map[string]struct {
		room    uint64
		restart bool
	}{"tables": {4 << 20, false}, "tables and a restart": {4 << 20, true}, "logs": {700 << 10, false}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFilled(t, reserve+c.room, reserve)
				synctest.Wait()                 // for the pressure guard's first measurement, which reads the size
				f.e.memory.memtable = 256 << 10 // what a simulated store has
				var full *DiskFullError
				for refused := 0; refused < 60; time.Sleep(diskCheckEvery) {
					if err := f.add(filledValue); errors.As(err, &full) {
						refused++
					} else {
						f.must(err)
						refused = 0
					}
				}
				f.purge(f.keys)
				if c.restart {
					synctest.Wait()
					f.restart()
				}
				time.Sleep(time.Minute)
				if used := f.disk.used(""); used > c.room/3 {
					t.Errorf("%d bytes are still used, of %d", used, c.room)
				}
				f.must(f.add(filledValue))
			})
		})
	}
}

// TestBusyStoreIsNotCompactedForLittle: a tenth of garbage waits until the writes pause, and a
// trickle of deletions costs no compaction and no flush.
func TestBusyStoreIsNotCompactedForLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFilled(t, 1<<40, defaultReserve)
		f.fill()
		flushes := f.e.rows.Metrics().Flush.Count
		for n := range 600 {
			f.must(f.add(10))
			if n%20 == 0 {
				f.purge(f.keys[n/20 : n/20+1])
			}
			time.Sleep(time.Second)
		}
		if more := f.e.rows.Metrics().Flush.Count - flushes; f.reclaims() != 0 || more != 0 {
			t.Errorf("while busy: %v compactions and %d flushes", f.reclaims(), more)
		}
		time.Sleep(time.Hour)
		if f.reclaims() != 1 {
			t.Errorf("when idle: %v compactions, want 1", f.reclaims())
		}
	})
}

// TestStartSweepsOnlyAfterDeletions: a large store is not read again at every start.
func TestStartSweepsOnlyAfterDeletions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFilled(t, 1<<40, defaultReserve)
		f.fill()
		f.restart()
		if f.e.reclaimer.waiting() {
			t.Error("a sweep waits although nothing was deleted")
		}
	})
}

// TestSpanSetCoversWhatWasAdded within its limit, and does not reach into a table without deletions.
func TestSpanSetCoversWhatWasAdded(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var set spanSet
	var keys [][]byte
	for range 3 * spanSetMax {
		key := binary.BigEndian.AppendUint64(record.AppendSpacePrefix(nil, 1+2*random.Uint32N(2), record.SpaceHeads), random.Uint64())
		keys = append(keys, key)
		set.add(prefixSpan(key))
	}
	spans := set.take()
	covered := func(key []byte) bool {
		i, found := slices.BinarySearchFunc(spans, key, func(s Span, key []byte) int { return bytes.Compare(s.Lower, key) })
		return found || i > 0 && bytes.Compare(key, spans[i-1].Upper) < 0
	}
	for _, key := range keys {
		if !covered(key) {
			t.Fatalf("%x is not covered", key)
		}
	}
	if len(spans) > spanSetMax || covered(record.AppendSpacePrefix(nil, 2, record.SpaceHeads)) {
		t.Errorf("%d spans, or one covers the table in between", len(spans))
	}
}
