package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/process/metric"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage/internal/pebblefs"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// The stores' directories.
const (
	metaDir  = "meta"
	rowsDir  = "rows"
	hintsDir = "hints"
)

// Engine is a node's stores. Make it with Open, end it with Close.
type Engine struct {
	Disk      *Disk       // free space, and the reserve
	Allowance *Allowance  // memory that the block cache gives up
	Estimator *Estimator  // sizes of tables, windows and partitions
	Repairer  *Repairer   // finds and removes damage
	Sealed    *SealedRuns // sums and packs
	Format    Format      // the directory's version

	cfg     Config
	env     Env
	memory  memory
	metrics *metrics

	meta, rows, hints *pebble.DB
	dir               *dataDir
	files             *pebblefs.Stack // nil in a Workspace
	recovery          *recovery       // nil in a Workspace
	eraser            *eraser         // nil in a Workspace
	damaged           damageReports
	runs              *runs.Store // all reads and writes of rows go through it
	barrier           runs.Barrier
	formatAtStart     uint64
	metadata          *Meta
	windows           *Windows
	newest            newest
	arrivals          arrivals
	bulkKeys          bulkKeys
	readers           sync.Pool // of *slicer
	committers        []*committer
	syncer            *syncer
	counts            *syncedFile // nil in a Workspace
	countSyncer       *syncer
	position          LogPosition
	pressure          pressureGuard
	reclaimer         *reclaimer
	openedRuns        atomic.Pointer[runs.Store] // runs, for Pebble's goroutines, which start earlier
	hot               *hotKeys
	earlyFlush        *earlyFlush // nil if the engine only reads
	heads             *headCache
	running           sync.WaitGroup
	gate              *gate // around every call into the stores but the committers'
	fault             fault
	closing           sync.Once
	unflushed         unflushed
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
	if !offHeap {
		env.Logger.Warn("built without cgo: caches and memtables are halved to keep within the memory budget")
	}
	if err := makeDir(e.env.FS, cfg.Dir); err != nil {
		return nil, fmt.Errorf("storage: make the data directory: %w", err)
	}
	if err := e.openStores(); err != nil {
		return nil, errors.Join(err, e.closeStores())
	}
	if !env.Simulated {
		if err := e.dir.keepPrivate(); err != nil {
			return nil, errors.Join(err, e.closeStores())
		}
	}
	if err := e.begin(tentative); err != nil {
		return nil, errors.Join(err, e.closeStores())
	}
	return e, nil
}

func newEngine(cfg Config, env Env) *Engine {
	memory := cfg.memoryOn(env.FS)
	cfg.DiskReserve = cfg.leastReserve(memory)
	e := &Engine{
		cfg: cfg, env: env, gate: newGate(), fault: fault{fatal: env.Fatal},
		memory: memory, metrics: newMetrics(env.Registerer),
	}
	e.pressure.measure, e.pressure.wake = e.measureStrain, make(chan struct{}, 1)
	e.pressure.tell = func(shedding bool, sublevels int) {
		env.Logger.Warn("storage: compactions or sealing are behind", "writes_refused", shedding, "sublevels", sublevels)
	}
	e.damaged.logger, e.damaged.corruption = env.Logger, e.metrics.corruption
	e.counts = newSyncedFile(env.FS, filepath.Join(cfg.Dir, metaDir), e.fault.raise)
	e.reclaimer = newReclaimer(e)
	e.hot = newHotKeys(e)
	e.earlyFlush = newEarlyFlush(e)
	e.heads = newHeadCache(e)
	e.metadata = newMeta(e.gate, &e.fault)
	e.files = pebblefs.New(pebblefs.Env{
		FS: env.FS, Dir: cfg.Dir, RowStore: rowsDir, Logger: env.Logger,
		Slow: e.diskSlow, Fatal: e.fault.raise, Simulated: env.Simulated,
	})
	e.env.FS = e.files.Disk
	e.Disk = &Disk{
		cfg: cfg, fs: e.files.Disk, logger: env.Logger, gate: e.gate, logs: e.files.Logs,
		emptyReserve: uint64(memory.scaled(defaultReserve)), refreshStored: e.pressure.ask, filled: e.reclaimer.diskFilled,
	}
	e.dir = &dataDir{fs: e.files.Disk, path: cfg.Dir}
	e.recovery = &recovery{
		dir: e.dir, replay: e.files.Replay, meta: e.metadata,
		logger: env.Logger, corruption: e.metrics.corruption, flags: env.AcceptDamagedLogs,
	}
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
	existing, err := e.dir.existing()
	if err != nil {
		return err
	}
	if err := e.dir.lockStores(); err != nil {
		return err
	}
	accepted, err := e.recovery.checkLastStop()
	if err != nil {
		return err
	}
	cache := pebble.NewCache(e.memory.total)
	defer cache.Unref()
	small := max(OpenFiles()/8, 64)
	rowOptions := e.rowOptions(cache, e.memory.openFiles(fileLimit())-2*small)
	e.Allowance = &Allowance{
		gate: e.gate, outgrown: e.env.Outgrown, cache: cache, memory: e.cfg.Memory, openMax: int64(rowOptions.MaxOpenFiles),
	}
	e.Allowance.registerMetrics(e.env.Registerer)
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
			s.options.Lock = e.dir.lock
		}
		db, err := e.recovery.openPebble(s.dir, s.options)
		if err != nil {
			return e.dir.openError(s.dir, err)
		}
		*s.db = db
		e.metadata.db, e.metadata.rows = e.meta, e.rows
		if s.dir != metaDir {
			continue
		}
		if err := errors.Join(e.checkFormat(), e.newest.load(e.meta), e.arrivals.load(e.metadata)); err != nil {
			return err
		}
		if err := e.recovery.acceptLogs(accepted); err != nil {
			return err
		}
		if e.formatAtStart >= formatVersion {
			if err := e.recovery.syncLiveLogs(); err != nil {
				return e.dir.openError(rowsDir, err)
			}
		}
	}
	e.Disk.rows, e.Disk.hints = e.rows, e.hints
	e.position.open(e.rows, e.recovery.hasAccepted())
	if err := errors.Join(e.recovery.restoreOwnKeys(e.stores()), e.bulkKeys.load(e.rows), e.openRuns(rowOptions)); err != nil {
		return err
	}
	e.eraser = &eraser{dir: e.dir, rows: e.rows, hints: e.hints, runs: e.runs, logs: e.files.Logs, quiesce: e.Quiesce}
	return e.recovery.checkBufferedLogs(e.runs.LostLogs())
}

// Keys of the meta store that the engine keeps for itself.
const (
	keyFormat = "storage/format"
	keyStore  = "storage/store"
	keyBoot   = "storage/boot"

	keyRowStore = "\x00\x00\x00\x00" + keyStore // below all tables, whose ids begin at 1; Cut relies on it being the last key there
)

func (e *Engine) checkFormat() error {
	value, ok, err := e.metadata.Get(keyFormat)
	if err != nil || !ok {
		return err
	}
	found, n := binary.Uvarint(value)
	if n <= 0 || found < formatUnsealed || found > formatVersion {
		return &FormatError{Dir: e.cfg.Dir, Found: found, Known: formatVersion}
	}
	e.formatAtStart = found
	return nil
}

// begin settles identity and starts the goroutines. tentative leaves the boot number to CountBoot.
func (e *Engine) begin(tentative bool) error {
	if err := e.dir.identify(e.stores(), e.metadata); err != nil {
		return err
	}
	if !tentative && !e.dir.identity.New {
		if err := e.CountBoot(); err != nil {
			return err
		}
	}
	if err := e.metadata.loadCheckpoint(); err != nil {
		return fmt.Errorf("storage: open %s: %w", e.cfg.Dir, err)
	}
	counts := syncCounts{e.rows}
	if err := e.counts.Open(counts.atStart, e.recovery.recordLostWrites); err != nil {
		return fmt.Errorf("storage: check the log against %s: %w", syncedName, err)
	}
	for number := range e.cfg.committers() {
		syncs, err := counts.atStart(number)
		if err != nil {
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
	e.newParts()
	if err := e.reclaimer.load(); err != nil {
		return err
	}
	e.Disk.stored.Store(e.Disk.storedBytes(e.rows.Metrics()))
	e.Disk.current() // now, so that no write passes while another goroutine takes the first measurement
	if err := e.startRuns(); err != nil {
		return err
	}
	e.metrics.watch(e)
	e.startPressure()
	e.syncer = newSyncer(func() error { return e.rows.LogData(nil, pebble.Sync) }, e.cfg.SyncInterval)
	e.running.Go(e.syncer.run)
	e.countSyncer = newSyncer(e.counts.Sync, syncedInterval)
	e.running.Go(e.countSyncer.run)
	for _, c := range e.committers {
		e.running.Go(c.run)
	}
	e.reclaimer.start()
	e.hot.start()
	return nil
}

// newParts makes the parts that need open stores and known windows.
func (e *Engine) newParts() {
	e.Estimator = &Estimator{
		gate: e.gate, fault: &e.fault, dir: e.dir, stores: e.stores(), meta: e.meta, rows: e.rows, runs: e.runs,
		disk: e.Disk, windows: e.windows, unflushed: &e.unflushed,
	}
	e.Sealed = &SealedRuns{gate: e.gate, runs: e.runs, meta: e.metadata, disk: e.Disk, windows: e.windows, newest: &e.newest}
	e.Repairer = &Repairer{
		gate: e.gate, logger: e.env.Logger, dir: e.dir, files: e.files, stores: e.stores(), rows: e.rows, runs: e.runs,
		merger: e.merger(), windows: e.windows, damaged: &e.damaged, writesRefused: &e.pressure.high,
		quiesce: e.Quiesce, replace: e.replace, replaceLogMarks: e.replaceLogMarks,
	}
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

// Identity returns who this directory is.
func (e *Engine) Identity() Identity { return e.dir.identity }

// CommitterOf is the committer that writes a range.
func (e *Engine) CommitterOf(r token.RangeID) int { return int(r) % len(e.committers) }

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
		e.countSyncer.stop()
		e.running.Wait()
		e.evictAtStop()
		e.metrics.unwatch()
		e.gate.close()
		err = e.closeStores()
	})
	return err
}
