package logfile

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/process/machine"
)

// Keeper is a file system that keeps the logs of one store for as long as rows are read from them.
// It is safe for concurrent use.
//
// Pebble deletes a flushed log, or renames it and writes over it. If that log is held, the Keeper only
// notes that Pebble has abandoned it, and gives Pebble another file. Tidy deals with the log later.
// After a restart Pebble deletes all flushed logs again, so the Keeper stores nothing.
type Keeper struct {
	vfs.FS
	disk vfs.FS // for reading logs as they are
	dir  string

	unrecycled atomic.Int32 // calls of StopRecycling that are in force

	mu        sync.Mutex       // guards the fields below
	oldest    uint64           // the first log of this process; 0: there is none yet
	newest    uint64           // no later log exists
	discarded uint64           // see Discard
	floors    []uint64         // all logs from each of these on are held
	open      map[uint64]int   // how often each of these is open
	abandoned map[uint64]int64 // the disk space of each log that Pebble has given up
	inUse     map[uint64]bool  // the logs of this process that Pebble writes, has not flushed, or has queued for recycling
}

// NewKeeper wraps Pebble's file system for the store in a directory. Logs are read through disk.
// All logs are held until ReleaseFrom(0).
func NewKeeper(below, disk vfs.FS, dir string) *Keeper {
	return &Keeper{
		FS: below, disk: disk, dir: dir, floors: []uint64{0},
		open: map[uint64]int{}, abandoned: map[uint64]int64{}, inUse: map[uint64]bool{},
	}
}

// Name returns the name of a log's file.
func Name(number uint64) string { return fmt.Sprintf("%06d.log", number) }

func (k *Keeper) path(number uint64) string { return k.PathJoin(k.dir, Name(number)) }

// numberOf returns 0 unless a path is that of one of the store's logs.
func (k *Keeper) numberOf(path string) uint64 {
	number := Number(k.PathBase(path))
	if number == 0 || k.path(number) != path {
		return 0
	}
	return number
}

// Unwrap is vfs.FS's.
func (k *Keeper) Unwrap() vfs.FS { return k.FS }

// Create is vfs.FS's.
func (k *Keeper) Create(path string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if k.numberOf(path) == 0 {
		return k.FS.Create(path, category)
	}
	k.noteNew(path)
	return growing(k.FS.Create(path, category))
}

// ReuseForWrite is vfs.FS's.
func (k *Keeper) ReuseForWrite(before, path string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if k.unrecycled.Load() > 0 {
		file, err := k.Create(path, category)
		if err != nil {
			return nil, err
		}
		return unreserved{file}, k.Remove(before)
	}
	if k.numberOf(path) == 0 {
		return k.FS.ReuseForWrite(before, path, category)
	}
	k.noteNew(path)
	if !k.abandon(before) {
		if !k.isDiscarded(before) {
			return growing(k.FS.ReuseForWrite(before, path, category))
		}
		if err := k.FS.Remove(before); err != nil {
			return nil, err
		}
	}
	if spare, ok := k.takeSpare(); ok {
		return growing(k.FS.ReuseForWrite(k.path(spare), path, category))
	}
	return growing(k.FS.Create(path, category))
}

// StopRecycling has the logs of all stores made anew until resume is called. To write over an old log
// is faster, but leaves most of its bytes.
func (k *Keeper) StopRecycling() (resume func()) {
	k.unrecycled.Add(1)
	return func() { k.unrecycled.Add(-1) }
}

// Remove is vfs.FS's.
func (k *Keeper) Remove(path string) error {
	if k.abandon(path) {
		return nil
	}
	return k.FS.Remove(path)
}

func (k *Keeper) noteNew(path string) {
	number := k.numberOf(path)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.newest = number
	k.inUse[number] = true
	if k.oldest == 0 {
		k.oldest = number
	}
}

// abandon takes a file over from Pebble if it is a log that is held, and reports whether it has.
func (k *Keeper) abandon(path string) bool {
	number := k.numberOf(path)
	if number == 0 {
		return false
	}
	size := k.allocated(number)
	k.mu.Lock()
	defer k.mu.Unlock()
	delete(k.inUse, number)
	if !k.isHeld(number) {
		return false
	}
	k.abandoned[number] = size
	return true
}

// allocated returns the disk space of a log, or 0 if that cannot be measured: it is only an estimate.
func (k *Keeper) allocated(number uint64) int64 {
	info, err := k.FS.Stat(k.path(number))
	if err != nil {
		return 0
	}
	return machine.Allocated(info)
}

// isHeld needs mu.
func (k *Keeper) isHeld(number uint64) bool {
	return k.open[number] > 0 || slices.ContainsFunc(k.floors, func(floor uint64) bool { return floor <= number })
}

// unheld returns the abandoned logs that nobody holds, oldest first. mu is held.
func (k *Keeper) unheld() []uint64 {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(k.abandoned)), k.isHeld)
}

// isRecyclable is false for a log of an earlier process, as in Pebble: its format may be another. mu is held.
func (k *Keeper) isRecyclable(number uint64) bool {
	return k.oldest != 0 && number >= k.oldest && number > k.discarded
}

// Discard keeps the logs up to a number from being recycled, so that Tidy deletes each as soon as nobody
// holds it. A recycled log keeps its bytes until they are written over, which takes days at a low rate of
// writes. The call must precede the release of the logs, because Pebble can take a spare at any moment.
func (k *Keeper) Discard(last uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.discarded = max(k.discarded, last)
}

func (k *Keeper) isDiscarded(path string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.numberOf(path) <= k.discarded
}

func (k *Keeper) takeSpare() (number uint64, ok bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	unheld := k.unheld()
	i := slices.IndexFunc(unheld, k.isRecyclable)
	if i < 0 {
		return 0, false
	}
	delete(k.abandoned, unheld[i])
	return unheld[i], true
}

// Tidy deletes the abandoned logs that nobody holds, except up to so many spares for recycling.
func (k *Keeper) Tidy(spares int) (err error) {
	doomed := map[uint64]int64{}
	k.mu.Lock()
	for _, number := range k.unheld() {
		if spares > 0 && k.isRecyclable(number) {
			spares--
			continue
		}
		doomed[number] = k.abandoned[number]
		delete(k.abandoned, number)
	}
	k.mu.Unlock()

	for _, number := range slices.Sorted(maps.Keys(doomed)) {
		failure := k.FS.Remove(k.path(number))
		if failure == nil || errors.Is(failure, fs.ErrNotExist) {
			continue
		}
		err = failure
		k.mu.Lock()
		k.abandoned[number] = doomed[number]
		k.mu.Unlock()
	}
	return err
}

// Abandoned reports whether Pebble has given up a log that still exists.
func (k *Keeper) Abandoned(number uint64) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	_, abandoned := k.abandoned[number]
	return abandoned
}

// Bytes returns the disk space of the logs that Pebble has given up. It does no I/O.
func (k *Keeper) Bytes() (total uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, size := range k.abandoned {
		total += uint64(size)
	}
	return total
}

// AllBytes is Bytes with the few logs that Pebble uses, which it measures.
func (k *Keeper) AllBytes() uint64 {
	k.mu.Lock()
	inUse := slices.Sorted(maps.Keys(k.inUse))
	k.mu.Unlock()
	total := k.Bytes()
	for _, number := range inUse {
		total += uint64(k.allocated(number))
	}
	return total
}

// Newest returns the number of the log that takes writes, or is about to.
func (k *Keeper) Newest() uint64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.newest
}

// HoldNew holds each log that a later write can go to, and returns the first.
func (k *Keeper) HoldNew() (floor uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.floors = append(k.floors, k.newest)
	return k.newest
}

// HoldFrom holds all logs from one on, which the caller must hold already.
func (k *Keeper) HoldFrom(floor uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.floors = append(k.floors, floor)
}

// ReleaseFrom ends one hold of HoldNew or HoldFrom.
func (k *Keeper) ReleaseFrom(floor uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	i := slices.Index(k.floors, floor)
	k.floors = slices.Delete(k.floors, i, i+1)
}

// Numbers returns the numbers of the logs from one on, in order.
func (k *Keeper) Numbers(from uint64) (numbers []uint64, err error) {
	names, err := k.disk.List(k.dir)
	for _, name := range names {
		if number := Number(name); number != 0 && number >= from {
			numbers = append(numbers, number)
		}
	}
	slices.Sort(numbers)
	return numbers, err
}

// Read reads a whole log that the caller holds, and whose records the caller can check for completeness.
// A block that the disk cannot read is returned as zeros.
func (k *Keeper) Read(number uint64) (Log, error) {
	file, err := k.disk.Open(k.path(number))
	if err != nil {
		return Log{}, err
	}
	defer file.Close() // it was only read
	info, err := file.Stat()
	if err != nil {
		return Log{}, err
	}
	log := Log{make([]byte, info.Size()), number}
	for at := 0; at < len(log.Data); at += BlockSize {
		if n, _ := file.ReadAt(log.restOfBlock(at), int64(at)); n < len(log.restOfBlock(at)) {
			clear(log.restOfBlock(at))
		}
	}
	return log, nil
}

// Held is a log that is open for reading, and held until Close.
type Held struct {
	Number uint64
	file   vfs.File
	keeper *Keeper
}

// OpenLog opens a log that the caller holds already.
func (k *Keeper) OpenLog(number uint64) (*Held, error) {
	file, err := k.disk.Open(k.path(number))
	if err != nil {
		return nil, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.open[number]++
	return &Held{Number: number, file: file, keeper: k}, nil
}

// Close ends the hold.
func (l *Held) Close() {
	_ = l.file.Close() // it was only read
	k := l.keeper
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.open[l.Number]--; k.open[l.Number] == 0 {
		delete(k.open, l.Number)
	}
}

// ReadAt is io.ReaderAt's.
func (l *Held) ReadAt(p []byte, offset int64) (int, error) { return l.file.ReadAt(p, offset) }

// prefetchStep is no more than the kernel reads ahead for one call, with its default settings.
const prefetchStep = 128 << 10

// Prefetch has the kernel read the log in order, unless it is cached. Reads of single rows would take
// it from the disk page by page.
func (l *Held) Prefetch() {
	info, err := l.file.Stat()
	for offset := int64(0); err == nil && offset < info.Size(); offset += prefetchStep {
		err = l.file.Prefetch(offset, prefetchStep) // the reads that follow report errors
	}
}
