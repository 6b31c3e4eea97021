package pebblefs

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// Each test here shows a fault of Pebble alone, without any layer. If one fails after an upgrade, the
// fault may be mended, and its workaround can go.

const dir = "store"

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type silent struct{ pebble.Logger }

func (silent) Infof(string, ...any)  {}
func (silent) Errorf(string, ...any) {}

// plain returns the options of a store in the engine's format, without background work but flushes.
func plain(fs vfs.FS) *pebble.Options {
	return &pebble.Options{
		FS: fs, FormatMajorVersion: pebble.FormatValueSeparation, Logger: silent{pebble.DefaultLogger},
		DisableAutomaticCompactions: true, DisableTableStats: true, EventListener: &pebble.EventListener{},
	}
}

func open(t *testing.T, o *pebble.Options) *pebble.DB {
	t.Helper()
	db, err := pebble.Open(dir, o)
	succeed(t, err)
	return db
}

func flushKeys(t *testing.T, db *pebble.DB, keys ...string) {
	t.Helper()
	for _, key := range keys {
		succeed(t, db.Set([]byte(key), []byte("value"), pebble.NoSync))
	}
	succeed(t, db.Flush())
}

func has(t *testing.T, db *pebble.DB, key string) bool {
	t.Helper()
	_, closer, err := db.Get([]byte(key))
	if errors.Is(err, pebble.ErrNotFound) {
		return false
	}
	succeed(t, err)
	succeed(t, closer.Close())
	return true
}

// newest returns the path and the bytes of the last file with some text in its name.
func newest(t *testing.T, fs vfs.FS, text string) (path string, data []byte) {
	t.Helper()
	names, err := fs.List(dir)
	succeed(t, err)
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.Contains(name, text) || strings.HasPrefix(name, "marker") })
	path = fs.PathJoin(dir, slices.Max(names))
	file, err := fs.Open(path)
	succeed(t, err)
	data, err = io.ReadAll(file)
	succeed(t, errors.Join(err, file.Close()))
	return path, data
}

func rewrite(t *testing.T, fs vfs.FS, path string, data []byte) {
	t.Helper()
	file, err := fs.Create(path, vfs.WriteCategoryUnspecified)
	succeed(t, err)
	_, err = file.Write(data)
	succeed(t, errors.Join(err, file.Close()))
}

func TestPebbleExcisesWhatItCannotRead(t *testing.T) {
	var failed atomic.Int64
	o := plain(errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind != errorfs.OpFileReadAt || !excising() {
			return nil
		}
		failed.Add(1)
		return syscall.EIO
	})))
	db := open(t, o)
	defer db.Close()
	flushKeys(t, db, "a", "m", "z")
	err := db.Excise(t.Context(), pebble.KeyRange{Start: []byte("l"), End: []byte("n")})
	if failed.Load() == 0 {
		t.Fatal("excising has recognized no read: Pebble has renamed its functions, and the guard is blind")
	}
	if err != nil || has(t, db, "a") || has(t, db, "z") {
		t.Errorf("the excise no longer loses the rows beside its span (%v): excising can go", err)
	}
}

func TestPebbleSearchesADamagedBlockForItsBit(t *testing.T) {
	b := make([]byte, 100)
	handle := block.Handle{Length: uint64(len(b) - 1)}
	sum := crc32.Checksum(b, castagnoli)
	b = binary.LittleEndian.AppendUint32(b, (sum>>15|sum<<17)+0xa282ead8)
	if err := block.ValidateChecksum(block.ChecksumTypeCRC32c, b, handle); err != nil || !hasValidChecksum(b) {
		t.Fatalf("Pebble and hasValidChecksum disagree about a block: %v", err)
	}
	b[50] ^= 1
	if err := block.ValidateChecksum(block.ChecksumTypeCRC32c, b, handle); !strings.Contains(fmt.Sprintf("%+v", err), "bit flip found") {
		t.Errorf("Pebble no longer searches for the bit (%v): the second checksum can go", err)
	}
}

func TestPebbleSwitchesManifestsWithoutOrder(t *testing.T) {
	disk := vfs.NewMem()
	succeed(t, open(t, plain(disk)).Close())
	var steps []string
	watched := errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		isMarker := strings.Contains(op.Path, "marker.manifest.")
		switch {
		case op.Kind == errorfs.OpFileSync && op.Path == dir:
			steps = append(steps, "sync")
		case op.Kind == errorfs.OpCreate && strings.HasPrefix(disk.PathBase(op.Path), "MANIFEST"):
			steps = append(steps, "manifest")
		case op.Kind == errorfs.OpCreate && isMarker:
			steps = append(steps, "marker")
		case op.Kind == errorfs.OpRemove && isMarker:
			steps = append(steps, "removal")
		}
		return nil
	}))
	succeed(t, open(t, plain(watched)).Close())
	if all := strings.Join(steps, " "); !strings.Contains(all, "manifest marker removal sync") {
		t.Errorf("the steps are now %q: orderedMarkers can go if a sync precedes both the marker and the removal", all)
	}
}

// After a clean stop nothing is torn, so each of these flipped bits costs a synced write.
func TestPebbleTakesDamageForATornEnd(t *testing.T) {
	const key = "synced key"
	for _, kind := range []string{".log", "MANIFEST"} {
		disk := vfs.NewMem()
		db := open(t, plain(disk))
		flushKeys(t, db, "older key")
		succeed(t, db.Set([]byte(key), nil, pebble.Sync))
		if kind == "MANIFEST" {
			succeed(t, db.Flush())
		}
		succeed(t, db.Close())
		if kind == "MANIFEST" { // a flushed log that waits to be recycled would be replayed
			names, err := disk.List(dir)
			succeed(t, err)
			for _, name := range slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".log") }) {
				succeed(t, disk.Remove(disk.PathJoin(dir, name)))
			}
		}
		path, data := newest(t, disk, kind)
		data[bytes.LastIndex(data, []byte(key))] ^= 1
		rewrite(t, disk, path, data)

		db, err := pebble.Open(dir, plain(disk))
		if err != nil {
			t.Errorf("Pebble now refuses the damage in %s (%v): see whether stopmark can go", path, err)
			continue
		}
		if has(t, db, key) {
			t.Errorf("the damage in %s has cost nothing", path)
		}
		succeed(t, db.Close())
	}
}

// A user's value can imitate such a chunk, and a recycled log ends with old values.
func TestPebbleReplaysChunksWithoutANumber(t *testing.T) {
	disk := vfs.NewMem()
	db := open(t, plain(disk))
	flushKeys(t, db, "older key")
	batch := db.NewBatch()
	succeed(t, batch.Set([]byte("imitated"), nil, nil))
	encoded := slices.Clone(batch.Repr())
	binary.LittleEndian.PutUint64(encoded, 1000) // its sequence number
	succeed(t, errors.Join(batch.Close(), db.Close()))
	var log bytes.Buffer
	_, err := record.NewWriter(&log).WriteRecord(encoded)
	succeed(t, err)
	path, _ := newest(t, disk, ".log")
	rewrite(t, disk, path, log.Bytes())

	db = open(t, plain(disk))
	defer db.Close()
	if !has(t, db, "imitated") {
		t.Error("Pebble now ignores a chunk without its log's number: Replay is needed only for accepted damage")
	}
}

func TestPebbleRecyclesLogsWithTheirBytes(t *testing.T) {
	disk := vfs.NewMem()
	db := open(t, plain(disk))
	defer db.Close()
	secret := strings.Repeat("secret", 100)
	flushKeys(t, db, secret)
	for range 3 {
		flushKeys(t, db, "a")
		if _, data := newest(t, disk, ".log"); bytes.Contains(data, []byte(secret[:60])) {
			return
		}
	}
	t.Error("no new log has the bytes of an old one: Keeper.StopRecycling can go")
}

func TestPebbleWidensACompactionOfLevel0(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var widened atomic.Bool
		o := plain(vfs.NewMem())
		o.DisableAutomaticCompactions = false
		o.EventListener.CompactionBegin = func(info pebble.CompactionInfo) {
			tables := info.Input[0].Tables
			if len(tables) > 1 && slices.ContainsFunc(tables, func(f pebble.TableInfo) bool { return string(f.Smallest.UserKey) == "z" }) {
				widened.Store(true)
			}
		}
		db := open(t, o)
		defer db.Close()
		flushKeys(t, db, "a")
		succeed(t, db.Compact(t.Context(), []byte("a"), []byte("b"), false))
		for _, key := range []string{"z", "a", "a"} {
			flushKeys(t, db, key)
		}
		time.Sleep(time.Second)
		if !widened.Load() {
			t.Error("a file that overlaps nothing now stays out of a compaction: runs.Barrier can go")
		}
	})
}

// work is a kind of Pebble's background work, with an operation that fails it.
type work struct {
	name    string
	fails   errorfs.OpKind
	enable  func(*pebble.Options)
	atStart bool
}

var backgroundWork = []work{
	{"flush", errorfs.OpCreate, func(*pebble.Options) {}, false},
	{"compaction", errorfs.OpFileReadAt, func(o *pebble.Options) { o.DisableAutomaticCompactions = false }, true},
	{"statistics", errorfs.OpFileReadAt, func(o *pebble.Options) { o.DisableTableStats = false }, true},
}

// failuresMax ends the failures, or work that spins would stop virtual time.
const failuresMax = 100

// failFor has the work fail for some virtual time, and returns how often it has.
func (w work) failFor(t *testing.T, d time.Duration, install func(*pebble.Options)) int64 {
	disk := vfs.NewMem()
	db := open(t, plain(disk))
	for range 3 {
		flushKeys(t, db, "a", "z")
	}
	succeed(t, db.Close())

	var failures atomic.Int64
	o := plain(errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == w.fails && strings.HasSuffix(op.Path, ".sst") && failures.Load() < failuresMax {
			return fmt.Errorf("%s: %w", op.Path, syscall.EIO)
		}
		return nil
	})))
	o.EventListener.BackgroundError = func(error) { failures.Add(1) }
	w.enable(o)
	install(o)
	db = open(t, o)
	if !w.atStart {
		succeed(t, db.Set([]byte("a"), nil, pebble.NoSync))
		_, err := db.AsyncFlush()
		succeed(t, err)
	}
	time.Sleep(d)
	seen := failures.Swap(failuresMax)
	succeed(t, db.Close())
	return seen
}

func TestPebbleRetriesWithoutAPause(t *testing.T) {
	for _, w := range backgroundWork {
		synctest.Test(t, func(t *testing.T) {
			if n := w.failFor(t, time.Nanosecond, func(*pebble.Options) {}); n < failuresMax {
				t.Errorf("%s: only %d attempts at once: that pause of the Pacer can go", w.name, n)
			}
		})
	}
}
