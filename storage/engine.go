package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/measure/metric"
	"github.com/dunlindb/dunlin/storage/internal/pebblefs"
	"github.com/dunlindb/dunlin/storage/internal/runs"
	"github.com/dunlindb/dunlin/storage/internal/stopmark"
	"github.com/dunlindb/dunlin/token"
)

// The versions of everything under the directory that is not Pebble's; any other is refused.
const (
	formatUnsealed = 3 // a range has several leaves of a table; new directories begin here
	formatSealed   = 4 // the row store may have generations and runs: see StartSealing
	formatExtended = 5 // runs may be extended: see ExtendRuns
	formatSynopses = 6 // runs may have synopses: see KeepSynopses
	formatVersion  = 7 // generations may be logged: see LogRows
)

// The stores' directories.
const (
	metaDir  = "meta"
	rowsDir  = "rows"
	hintsDir = "hints"
)

// Engine is a node's stores. Make it with Open, end it with Close.
type Engine struct {
	cfg     Config
	env     Env
	memory  memory
	metrics *metrics

	meta, rows, hints *pebble.DB
	files             *pebblefs.Stack // nil in a Workspace
	damaged           damagedFiles
	lock              *pebble.Lock // of the directory
	runs              *runs.Store  // all reads and writes of rows go through it
	barrier           runs.Barrier
	format            uint64 // of the directory, at the start
	facts             *Meta
	identity          Identity
	tentative         bool // the boot number is left to CountBoot
	windows           *Windows
	newest            newest
	arrivals          arrivals
	bulkKeys          bulkKeys
	readers           sync.Pool // of *slicer
	committers        []*committer
	syncer            *syncer
	witness           witness
	position          LogPosition
	pressure          pressureGuard
	disk              diskGuard
	reclaimer         *reclaimer
	allowance         allowance
	openedRuns        atomic.Pointer[runs.Store] // runs, for Pebble's goroutines, which start earlier
	lastSurvey        atomic.Pointer[survey]
	hot               *hotKeys
	heads             *headCache
	running           sync.WaitGroup
	gate              *gate                 // around every call into the stores but the committers'
	fault             atomic.Pointer[error] // the fatal error, after which nothing is acknowledged
	closing           sync.Once

	written  atomic.Uint64 // fragments staged since the start
	flushing atomic.Uint64 // written, when the last flush began
	flushed  atomic.Uint64 // flushing, when the last flush ended

	unflushed unflushed
}

// Identity tells this directory from all others, and this start from the last.
type Identity struct {
	Store uuid.UUID // made with the directory
	Boot  uint64    // number of this start, from 1
	New   bool      // the directory was made by this start
}

// Open opens the stores, making them at the very first start. The errors are
// ErrInUse, *FormatError and *PartialError, each one clear line, and others.
func Open(cfg Config, env Env) (*Engine, error) { return open(cfg, env, false) }

func open(cfg Config, env Env, tentative bool) (_ *Engine, err error) {
	defer func() { err = explainPermission(err, cfg.Dir) }()
	if err := errors.Join(cfg.Validate(), env.validate()); err != nil {
		return nil, err
	}
	e := newEngine(cfg, env)
	e.tentative = tentative
	if !offHeap {
		env.Logger.Warn("built without cgo: caches and memtables are halved to keep within the memory budget")
	}
	if err := makeDir(e.env.FS, cfg.Dir); err != nil {
		return nil, fmt.Errorf("storage: make the data directory: %w", err)
	}
	if err := e.openStores(); err != nil {
		return nil, errors.Join(err, e.closeStores())
	}
	if err := e.keepPrivate(); err != nil {
		return nil, errors.Join(err, e.closeStores())
	}
	if err := e.begin(); err != nil {
		return nil, errors.Join(err, e.closeStores())
	}
	return e, nil
}

func newEngine(cfg Config, env Env) *Engine {
	memory := cfg.memoryOn(env.FS)
	cfg.DiskReserve = cfg.leastReserve(memory)
	e := &Engine{
		cfg: cfg, env: env, gate: newGate(),
		memory: memory, metrics: newMetrics(env.Registerer),
	}
	e.pressure.measure, e.pressure.wake = e.measureStrain, make(chan struct{}, 1)
	e.pressure.tell = func(shedding bool, sublevels int) {
		env.Logger.Warn("storage: compactions or sealing are behind", "writes_refused", shedding, "sublevels", sublevels)
	}
	e.disk.engine = e
	e.witness.fs = env.FS
	e.reclaimer = newReclaimer(e)
	e.hot = newHotKeys(e)
	e.heads = newHeadCache(e)
	e.facts = &Meta{engine: e, turn: make(chan struct{}, 1), checkpointing: make(chan struct{}, 1)}
	e.files = pebblefs.New(pebblefs.Env{
		FS: env.FS, Dir: cfg.Dir, RowStore: rowsDir, Logger: env.Logger,
		Slow: e.diskSlow, Fatal: e.fatal, Simulated: env.Simulated,
	})
	e.env.FS = e.files.Disk
	metric.Add(metric.MustSet(env.Registerer, "dunlin_storage_"), readErrorCollector{e.files.Sectors})
	if !env.Simulated {
		return e
	}
	for range 2 { // until Pebble's pools have let go of what belongs to an earlier test's virtual time
		runtime.GC()
	}
	return e
}

// openStores opens meta first, which has the format of the others.
func (e *Engine) openStores() error {
	existing, err := e.existing()
	if err != nil {
		return err
	}
	if err := e.lockDirectory(); err != nil {
		return err
	}
	accepted, err := e.checkLastStop()
	if err != nil {
		return err
	}
	cache := pebble.NewCache(e.memory.total)
	defer cache.Unref()
	small := max(OpenFiles()/8, 64)
	rowOptions := e.rowOptions(cache, e.memory.openFiles(fileLimit())-2*small)
	e.openAllowance(cache, rowOptions.MaxOpenFiles)
	for _, s := range []struct {
		dir     string
		db      **pebble.DB
		options *pebble.Options
	}{
		{metaDir, &e.meta, e.smallOptions(e.files.Meta, cache, small)},
		{hintsDir, &e.hints, e.smallOptions(e.files.Hints, cache, small)},
		{rowsDir, &e.rows, e.withYields(rowOptions)},
	} {
		s.options.ErrorIfNotExists = existing
		if s.dir == metaDir {
			s.options.Lock = e.lock
		}
		db, err := e.openPebble(s.dir, s.options)
		if err != nil {
			return e.openError(s.dir, err)
		}
		*s.db = db
		if s.dir == metaDir {
			if err := errors.Join(e.checkFormat(), e.newest.load(e.meta), e.arrivals.load(e.facts)); err != nil {
				return err
			}
			if err := e.acceptLogs(accepted); err != nil {
				return err
			}
			if err := e.syncLiveLogs(); err != nil {
				return e.openError(rowsDir, err)
			}
		}
	}
	e.position.open(e.rows, len(e.files.Replay.Damaged) > 0)
	if err := errors.Join(e.restoreOwnKeys(), e.bulkKeys.load(e.rows), e.openRuns(rowOptions)); err != nil {
		return err
	}
	return e.checkBufferedLogs()
}

// complete is a file that exists once all three stores were made, so that a
// first start that was cut short is not taken for a damaged directory.
const complete = "COMPLETE"

// existing reports whether the directory was made whole by an earlier start.
func (e *Engine) existing() (bool, error) {
	names, err := e.env.FS.List(e.cfg.Dir)
	if err != nil {
		return false, fmt.Errorf("storage: list the data directory: %w", err)
	}
	found := map[string]bool{}
	for _, n := range names {
		found[strings.TrimSuffix(n, "/")] = true
	}
	if !found[complete] {
		return false, nil
	}
	for _, dir := range []string{metaDir, rowsDir, hintsDir} {
		if !found[dir] {
			return false, &PartialError{Dir: e.cfg.Dir, Reason: "the store " + dir + " is missing"}
		}
	}
	return true, nil
}

func (e *Engine) openError(dir string, err error) error {
	switch {
	case errors.Is(err, pebble.ErrDBDoesNotExist):
		return &PartialError{Dir: e.cfg.Dir, Reason: "the store " + dir + " is empty"}
	case errors.Is(err, fs.ErrNotExist):
		line, _, _ := strings.Cut(err.Error(), "\n")
		return &PartialError{Dir: e.cfg.Dir, Reason: "a file of the store " + dir + " is missing: " + line}
	case isLocked(err):
		return fmt.Errorf("%w (%s)", ErrInUse, e.cfg.Dir)
	}
	if _, version, ok := strings.Cut(err.Error(), "unknown format major version "); ok {
		found, _ := strconv.ParseUint(version, 10, 64)
		return &FormatError{Dir: filepath.Join(e.cfg.Dir, dir), Found: found, Known: uint64(formatMajorVersion)}
	}
	return corrupted("storage: open "+filepath.Join(e.cfg.Dir, dir), err)
}

// isLocked recognises the lock of another process, or of this one, for which
// Pebble has no type.
func isLocked(err error) bool {
	return isLock(err) || strings.Contains(err.Error(), "lock held by current process")
}

// Keys of the meta store that the engine keeps for itself.
const (
	keyFormat = "storage/format"
	keyStore  = "storage/store"
	keyBoot   = "storage/boot"

	keyRowStore = "\x00\x00\x00\x00" + keyStore // below all tables, whose ids begin at 1; Cut relies on it being the last key there
)

func (e *Engine) checkFormat() error {
	value, ok, err := e.facts.Get(keyFormat)
	if err != nil || !ok {
		return err
	}
	found, n := binary.Uvarint(value)
	if n <= 0 || found < formatUnsealed || found > formatVersion {
		return &FormatError{Dir: e.cfg.Dir, Found: found, Known: formatVersion}
	}
	e.format = found
	return nil
}

// begin settles identity and starts the goroutines.
func (e *Engine) begin() error {
	if err := e.identify(); err != nil {
		return err
	}
	if err := e.facts.loadCheckpoint(); err != nil {
		return fmt.Errorf("storage: open %s: %w", e.cfg.Dir, err)
	}
	if err := e.openWitness(); err != nil {
		return fmt.Errorf("storage: check the log against %s: %w", witnessFile, err)
	}
	for number := range e.cfg.committers() {
		syncs, err := e.syncCount(number)
		if err != nil && !errors.Is(err, ErrCorrupt) { // openWitness has recorded that, and the count begins again
			return err
		}
		e.committers = append(e.committers, newCommitter(e, number, syncs))
	}
	var err error
	if e.windows, err = findWindows(e.rows); err != nil {
		return err
	}
	for _, prefix := range e.runs.Windows() {
		e.windows.note(prefix)
	}
	if err := e.reclaimer.load(); err != nil {
		return err
	}
	e.disk.stored.Store(e.storedBytes(e.rows.Metrics()))
	e.disk.look() // now, so that no write passes while another goroutine takes the first measurement
	if err := e.startRuns(); err != nil {
		return err
	}
	e.metrics.watch(e)
	e.startPressure()
	e.syncer = newSyncer(func() error { return e.rows.LogData(nil, pebble.Sync) }, e.cfg.SyncInterval)
	e.running.Go(e.syncer.run)
	e.witness.syncer = newSyncer(e.syncWitness, witnessInterval)
	e.running.Go(e.witness.syncer.run)
	for _, c := range e.committers {
		e.running.Go(c.run)
	}
	e.reclaimer.start()
	e.hot.start()
	return nil
}

// stores lists the stores in the order in which they get the store id.
func (e *Engine) stores() []store {
	return []store{{metaDir, keyStore, e.meta}, {hintsDir, keyStore, e.hints}, {rowsDir, keyRowStore, e.rows}}
}

// store is one of the three, with the key of the store id.
type store struct {
	name, key string
	db        *pebble.DB
}

// identify reads or makes the store id, counts the boot number up, and syncs both.
func (e *Engine) identify() error {
	var ids []uuid.UUID
	for _, s := range e.stores() {
		value, ok, err := get(s.db, []byte(s.key))
		if err != nil {
			return err
		}
		if !ok {
			continue
		}
		id, err := uuid.FromBytes(value)
		if err != nil {
			return &PartialError{Dir: e.cfg.Dir, Reason: "the store id of " + s.name + " is not readable"}
		}
		ids = append(ids, id)
	}
	fresh, err := e.unused()
	switch {
	case err != nil:
		return err
	case fresh:
		return e.create()
	case len(ids) < 3:
		return &PartialError{Dir: e.cfg.Dir, Reason: "one of its stores was recreated or has lost its store id"}
	case ids[0] != ids[1] || ids[0] != ids[2]:
		return &PartialError{Dir: e.cfg.Dir, Reason: "its stores come from different nodes"}
	}
	value, _, err := e.facts.Get(keyBoot)
	if err != nil {
		return err
	}
	boot, n := binary.Uvarint(value)
	if n <= 0 {
		return &PartialError{Dir: e.cfg.Dir, Reason: "its boot number is missing"}
	}
	e.identity = Identity{Store: ids[0], Boot: boot + 1}
	if e.tentative {
		return nil
	}
	return e.CountBoot()
}

// unused reports that nothing but the first steps of a first start was ever
// written: such a directory may be made from the beginning.
func (e *Engine) unused() (bool, error) {
	if e.isComplete() {
		return false, nil
	}
	for _, s := range e.stores() {
		iter, err := s.db.NewIter(nil)
		if err != nil {
			return false, corrupted("storage: look for data", err)
		}
		for ok := iter.First(); ok; ok = iter.Next() {
			if key := string(iter.Key()); key != s.key && key != keyFormat && key != keyBoot {
				return false, iter.Close()
			}
		}
		if err := iter.Close(); err != nil {
			return false, corrupted("storage: look for data", err)
		}
	}
	return true, nil
}

func (e *Engine) isComplete() bool {
	_, err := e.env.FS.Stat(filepath.Join(e.cfg.Dir, complete))
	return err == nil
}

func (e *Engine) create() error {
	e.identity = Identity{Store: uuid.New(), Boot: 1, New: true}
	for _, s := range e.stores() {
		// Only the chunks of a store's first log do not say how far the log is synced. A flush ends that log.
		if err := s.db.Flush(); err != nil {
			return fmt.Errorf("storage: begin the log of %s: %w", s.name, err)
		}
		if err := s.db.Set([]byte(s.key), e.identity.Store[:], pebble.Sync); err != nil {
			return fmt.Errorf("storage: write the store id: %w", err)
		}
	}
	if err := e.facts.Set(keyFormat, binary.AppendUvarint(nil, formatUnsealed)); err != nil {
		return err
	}
	if err := e.facts.Set(keyBoot, binary.AppendUvarint(nil, 1)); err != nil {
		return err
	}
	return e.markComplete()
}

func (e *Engine) markComplete() error {
	f, err := e.env.FS.Create(filepath.Join(e.cfg.Dir, complete), "")
	if err != nil {
		return fmt.Errorf("storage: mark the directory complete: %w", err)
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("storage: mark the directory complete: %w", err)
	}
	if err := stopmark.SyncDir(e.env.FS, e.cfg.Dir); err != nil {
		return fmt.Errorf("storage: sync the data directory: %w", err)
	}
	return nil
}

// Identity returns who this directory is.
func (e *Engine) Identity() Identity { return e.identity }

// CommitterOf is the committer that writes a range.
func (e *Engine) CommitterOf(r token.RangeID) int { return int(r) % len(e.committers) }

// fatal stops all acknowledgements and passes the error on. It may return.
func (e *Engine) fatal(err error) {
	e.fault.CompareAndSwap(nil, &err)
	e.env.Fatal(err)
}

// stopped is the fatal error, if there was one.
func (e *Engine) stopped() error {
	if p := e.fault.Load(); p != nil {
		return *p
	}
	return nil
}

// Close commits what is queued, answers it, waits for reads in progress, and
// closes the stores. Whatever is asked of the engine after it gets ErrClosed.
func (e *Engine) Close() (err error) {
	e.closing.Do(func() {
		e.runs.Stop()
		e.reclaimer.stop()
		e.hot.stop()
		for _, c := range e.committers {
			c.close()
		}
		e.pressure.stop()
		e.syncer.stop()
		e.witness.syncer.stop()
		e.running.Wait()
		e.evictAtStop()
		e.metrics.unwatch()
		e.gate.close()
		err = e.closeStores()
	})
	return err
}
