// Package disk is the simulator's in-memory file system. It injects I/O errors, unreadable sectors,
// and crashes that lose unsynced data.
//
// Invariants:
//
//   - What was synced survives every Crash; of the rest, each block and each
//     directory entry survives with the chance that Crash is given.
//   - A boot that has ended may go on writing: it has its own copy, and nothing
//     of it reaches the next boot.
//   - Every operation of a boot passes its injector, recycled files included.
//
// The package starts no goroutines and never sleeps: a sleep below the storage
// engine, with one of its mutexes held, would stop virtual time.
package disk

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/dunlindb/dunlin/internal/test/crashfs"
)

// Op is an operation that an injector may fail.
type Op = errorfs.Op

// Injector decides, on the goroutine that does the operation, whether it fails.
// It must not block, but for a read of a table that is to hang.
type Injector func(Op) error

// Disk is one node's disk. Make it with New.
type Disk struct {
	rand *rand.Rand
	slow atomic.Int64 // the least time between two syncs of a log, in nanoseconds
	hang atomic.Int64 // until when logs are not synced, in Unix nanoseconds
	lazy atomic.Bool  // see DeferCompactions

	mu       sync.Mutex // guards the fields below
	mem      *crashfs.FS
	injector Injector
	room     uint64 // bytes that are free, whatever is written; 0: capacity decides
	capacity uint64 // 0: plenty
	foreign  uint64 // bytes of the capacity that another program has taken
	least    uint64 // the fewest free bytes that were reported since TakeLeastFree
	failing  bool
	boot     int
	unsynced map[string]bool // logs with writes that no sync has followed
	left     int             // writes until strike is called
	strike   func()          // nil: none
	lossy    int

	badSectors    []sector
	allSectorsBad bool
	failedReads   int
}

// New makes an empty disk.
func New(seed uint64) *Disk {
	return &Disk{rand: rand.New(rand.NewPCG(seed, 0xd15c)), mem: crashfs.New(), least: plenty, unsynced: map[string]bool{}}
}

// FS returns the file system as this boot sees it. After a Crash, a new boot
// needs a new one.
func (d *Disk) FS() vfs.FS {
	d.mu.Lock()
	defer d.mu.Unlock()
	boot := d.boot
	check := errorfs.InjectorFunc(func(op Op) error { return d.inject(boot, op) })
	return fileSystem{FS: errorfs.Wrap(d.mem, check), check: check, disk: d}
}

// Inject fails operations of the present boot from now on; nil ends it. A Crash
// ends it too.
func (d *Disk) Inject(f Injector) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.injector = f
}

func (d *Disk) inject(boot int, op Op) error {
	if strike := d.struck(boot, op); strike != nil {
		strike()
	}
	d.mu.Lock()
	f := d.injector
	current := boot == d.boot
	if current {
		d.note(op)
	}
	d.mu.Unlock()
	if f == nil || !current {
		return nil
	}
	return f(op)
}

// AtWrite calls f once, before the n-th write to a log or sync of one from now on, of
// the present boot: what was written before and not synced is still to be lost then. f
// must not block. A Crash ends it.
func (d *Disk) AtWrite(n int, f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.left, d.strike = n, f
}

// struck counts an operation, and returns what AtWrite was given if its moment has come.
func (d *Disk) struck(boot int, op Op) (strike func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.strike == nil || boot != d.boot || !writes(op) && !syncs(op) {
		return nil
	}
	if d.left--; d.left > 0 {
		return nil
	}
	strike, d.strike = d.strike, nil
	return strike
}

// note remembers which logs have something to lose.
func (d *Disk) note(op Op) {
	switch {
	case writes(op):
		d.unsynced[op.Path] = true
	case syncs(op):
		delete(d.unsynced, op.Path)
	}
}

func isLog(op Op) bool { return strings.HasSuffix(op.Path, ".log") }

func writes(op Op) bool { return op.Kind == errorfs.OpFileWrite && isLog(op) }

func syncs(op Op) bool {
	return (op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData || op.Kind == errorfs.OpFileSyncTo) && isLog(op)
}

// Slow makes syncs of a log take so long, about, from now on. Nothing here sleeps: who
// writes logs asks for the time (SyncInterval) and waits where no mutex is held.
func (d *Disk) Slow(sync time.Duration) { d.slow.Store(int64(sync)) }

// Hang lets each log sync once more, and then not for some time. Reads go on, and so does the last
// sync of a log that is closed. Nothing ends a hang early.
func (d *Disk) Hang(duration time.Duration) { d.hang.Store(time.Now().Add(duration).UnixNano()) }

// ErrDevice is what operations on a failing disk end with.
var ErrDevice = errors.New("input/output error")

// tableErrors is which part of the operations on tables fails, and logErrors of
// the writes to everything else.
const tableErrors, logErrors = 0.02, 0.005

// Fail lets operations of the present boot fail at random until Recover or a Crash.
// Reading and writing tables returns ErrDevice. A storage engine does not survive a
// write to a log that fails: dies is called, and from before that write on the disk
// is one that has crashed. It must not block.
func (d *Disk) Fail(dies func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failing = true
	draw := rand.New(rand.NewPCG(d.rand.Uint64(), 0))
	var turn sync.Mutex // guards draw
	d.injector = func(op Op) error {
		turn.Lock()
		chance := draw.Float64()
		turn.Unlock()
		write := op.Kind.ReadOrWrite() == errorfs.OpIsWrite
		switch table := strings.HasSuffix(op.Path, ".sst"); {
		case op.Kind == errorfs.OpFileClose, op.Kind == errorfs.OpRemove:
		case table && chance < tableErrors:
			return ErrDevice
		case !table && write && chance < logErrors:
			dies()
			d.Crash(0)
		}
		return nil
	}
}

// Recover ends Fail.
func (d *Disk) Recover() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.failing {
		d.injector, d.failing = nil, false
	}
}

// Failing reports whether operations fail at random, or have until a crash, or the
// disk is full.
func (d *Disk) Failing() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.failing || d.room > 0
}

// Crash replaces the content by what a crash at this moment leaves: all that
// was synced, and each unsynced piece with a chance of keep percent.
func (d *Disk) Crash(keep int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	before := d.mem
	d.mem = before.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: keep, RNG: d.rand})
	for path := range d.unsynced {
		if !bytes.Equal(content(before, path), content(d.mem, path)) {
			d.lossy++
			break
		}
	}
	d.reset()
}

// reset begins another boot.
func (d *Disk) reset() {
	d.injector, d.strike = nil, nil
	clear(d.unsynced)
	d.boot++
}

// Lossy is how many crashes have lost something that was written to a log.
func (d *Disk) Lossy() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.lossy
}

// content is what a file holds; nil if it cannot be read.
func content(fs vfs.FS, path string) []byte {
	f, err := fs.Open(path)
	if err != nil {
		return nil
	}
	b, err := io.ReadAll(f)
	if errors.Join(err, f.Close()) != nil {
		return nil
	}
	return b
}

// Rot flips a bit in every table file below a directory that contains a text after so many
// bytes, inside it, and returns how many there were. Caches above do not notice.
func (d *Disk) Rot(dir string, text []byte, after int) (rotten int, err error) {
	d.mu.Lock()
	mem := d.mem
	d.mu.Unlock()
	names, err := mem.List(dir)
	for _, name := range names {
		if !strings.HasSuffix(name, ".sst") {
			continue
		}
		hit, flipErr := flip(mem, mem.PathJoin(dir, name), text, after)
		err = errors.Join(err, flipErr)
		if hit {
			rotten++
		}
	}
	return rotten, err
}

func flip(fs vfs.FS, path string, text []byte, after int) (hit bool, err error) {
	f, err := fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	info, err := f.Stat()
	if err != nil {
		return false, err
	}
	content := make([]byte, info.Size())
	if _, err := f.ReadAt(content, 0); err != nil {
		return false, err
	}
	at := bytes.LastIndex(content, text)
	if at < after {
		return false, nil
	}
	if _, err = f.WriteAt([]byte{content[at] ^ 4}, int64(at)); err == nil {
		err = f.Sync()
	}
	return err == nil, err
}

// Wipe leaves an empty disk.
func (d *Disk) Wipe() { d.Restore(crashfs.New()) }

// Copy returns an image of the disk as it is, to be put back with Restore: a
// backup of the kind that operators make of virtual machines.
func (d *Disk) Copy() *crashfs.FS {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: d.rand})
}

// Restore replaces the content by an image. The node must not be running.
func (d *Disk) Restore(image *crashfs.FS) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mem = image
	d.badSectors, d.allSectorsBad = nil, false
	d.reset()
}

// fileSystem closes a gap of errorfs, whose ReuseForWrite returns a file that
// escapes injection: recycled logs would never fail.
type fileSystem struct {
	vfs.FS
	check errorfs.Injector
	disk  *Disk
}

// ReuseForWrite renames a file and opens it for writing.
func (f fileSystem) ReuseForWrite(oldname, newname string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if err := f.check.MaybeError(Op{Kind: errorfs.OpReuseForWrite, Path: oldname}); err != nil {
		return nil, err
	}
	if err := f.Rename(oldname, newname); err != nil {
		return nil, err
	}
	return f.OpenReadWrite(newname, category)
}

// SyncInterval is the least time between two syncs of a log.
func (f fileSystem) SyncInterval() time.Duration {
	return time.Duration(max(f.disk.slow.Load(), f.disk.hang.Load()-time.Now().UnixNano()))
}

// Unwrap returns the file system below.
func (f fileSystem) Unwrap() vfs.FS { return f.FS }
