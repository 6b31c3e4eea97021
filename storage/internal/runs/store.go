package runs

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/process/elastic"
	"github.com/dunlindb/dunlin/storage/internal/logfile"
	"github.com/dunlindb/dunlin/storage/internal/runs/rowlog"
	"github.com/dunlindb/dunlin/storage/internal/runs/shapes"
)

// Env is what a Store uses of the engine around it. One that only reads needs Logs and Charge.
type Env struct {
	FS      vfs.FS
	Dir     string                // of the database; files wait there to be ingested
	Table   sstable.WriterOptions // that the database can ingest
	Reader  sstable.ReaderOptions // for the database's files
	Merger  *pebble.Merger        // of the database
	Logger  *slog.Logger
	Barrier *Barrier // that hears of the compactions of the database
	// Logs is the file system of the database. The Store ends the Keeper's first hold.
	Logs *logfile.Keeper
	// Salvaged says that damaged blocks of the database were left out, which may have had the keys of commits.
	Salvaged bool
	// Charge accounts for the memory of buffers.
	Charge rowlog.Charge
	// Shapes limits the memory of the shapes that searches find.
	Shapes shapes.Config
	// Damaged hears of each read of a logged row that has met damage. It must not block, and may be nil.
	Damaged func(error)
	// Flushed hears that a log and all before it are flushed, although they may be kept. It may be nil.
	Flushed func(log uint64) error
	// Arrival returns a mark at or after the arrival of all committed rows.
	Arrival func() uint64
	// Stopped returns the fatal error after which nothing may be written.
	Stopped func() error
	// DiskFull returns an error while jobs must not take more space.
	DiskFull func() error
	// NoRoomToFree is DiskFull for an eviction, which leads to a seal, but begins with a flush and a new log.
	NoRoomToFree func() error
	// NoRoomToSeal is DiskFull for the seal of one logged generation, which frees more than it writes.
	// It allows for the bytes that Wrote has just heard of.
	NoRoomToSeal func() error
	// Room returns how many bytes can be written before the disk is full.
	Room func() int64
	// Wrote hears of the bytes that jobs write.
	Wrote func(bytes int)
	// Worker returns the Worker with which a job gives way to requests; nil: jobs do not.
	Worker func() *elastic.Worker
	// EvictionWorker is the same for an eviction, which has a backlog of its own.
	EvictionWorker func(backlog func() float64) *elastic.Worker
}

// Store is the sources in a database. It is safe for concurrent use. The package's comment lists its parts.
type Store struct {
	Features
	sourceList
	OpenRuns OpenRuns
	Shapes   shapes.Cache

	db   *pebble.DB
	cfg  Config
	env  Env
	wake wakeups

	tables     tableDir
	moments    moments
	loader     loader
	gens       generations
	jobs       scheduler
	evictor    evictor
	spareSpace spareSpace   // of searches
	copied     atomic.Int64 // see CopiedRows
	stop       context.CancelFunc
	workers    sync.WaitGroup

	// editLock has one slot. It is held while keys of sources are removed or replaced, and while a
	// piece is installed. It is no mutex, since its holder does I/O.
	editLock chan struct{}
	editor   packBuilder // belongs to the holder of editLock
}

// wakeups tell a worker, the evictor or the closer of open runs that it may have work. Each has one slot.
type wakeups struct{ worker, evictor, closer chan struct{} }

// assemble connects the parts of a store that has no sources yet.
func assemble(db *pebble.DB, cfg Config, env Env) *Store {
	wake := wakeups{worker: make(chan struct{}, 1), evictor: make(chan struct{}, 1), closer: make(chan struct{}, 1)}
	s := &Store{db: db, cfg: cfg, env: env, wake: wake, editLock: make(chan struct{}, 1), stop: func() {}}
	s.sourceList = sourceList{features: &s.Features}
	s.Shapes.Config = env.Shapes
	s.tables = tableDir{DB: db, FS: env.FS, Path: env.Dir, Options: env.Table, Wrote: env.Wrote}
	s.moments = moments{wake: wake}
	s.moments.reset()
	s.loader = loader{db: db, env: &s.env, moments: &s.moments}
	s.gens = generations{sourceList: &s.sourceList, cfg: &s.cfg, env: &s.env, moments: &s.moments, wake: wake}
	s.jobs = scheduler{
		sourceList: &s.sourceList, cfg: &s.cfg, env: &s.env, db: db, gens: &s.gens, wake: wake, opened: time.Now(),
		newJob: func() *job { return &job{store: s} },
	}
	s.evictor = evictor{
		sourceList: &s.sourceList, cfg: &s.cfg, env: &s.env, db: db, gens: &s.gens, wake: wake, jobs: &s.jobs,
		tables: &s.tables, moments: &s.moments, spareSpace: &s.spareSpace, exclusively: s.Exclusively,
		locator: rowlog.Locator{Keeper: env.Logs, LeastBytes: cfg.Buffer / leastLogShare},
	}
	s.OpenRuns = OpenRuns{
		sourceList: &s.sourceList, cfg: &s.cfg, env: &s.env, gens: &s.gens, jobs: &s.jobs, wake: wake, closer: make(chan struct{}, 1),
	}
	return s
}

// Open finds the sources of a database. Close must follow.
func Open(db *pebble.DB, cfg Config, env Env) (*Store, error) {
	s := assemble(db, cfg, env)
	found, err := s.loader.load()
	s.sources.Store(&found)
	if err != nil {
		s.Close()
		return nil, err
	}
	for _, src := range found {
		src.inherited = true
	}
	if len(found) > 0 {
		s.lastID = found[len(found)-1].id
	}
	return s, nil
}

// Start removes the temporary files of an earlier process, and starts the workers, the evictor and the closer.
func (s *Store) Start() error {
	if err := s.tables.RemoveTemps(); err != nil {
		return err
	}
	s.env.Logs.ReleaseFrom(0)
	ctx, cancel := context.WithCancel(context.Background())
	s.stop = cancel
	s.workers.Go(func() { s.evictor.run(ctx) })
	s.workers.Go(func() { s.OpenRuns.run(ctx) })
	for range s.cfg.Workers + 1 {
		s.workers.Go(func() { s.jobs.work(ctx) })
	}
	return nil
}

// Stop ends the workers. Jobs keep what they have installed.
func (s *Store) Stop() {
	s.stop()
	s.workers.Wait()
}

// Close frees the buffers and closes the logs. It follows Stop, and the Close of every Iter and Batch.
// The logs stay held, since Pebble may still be deleting files.
func (s *Store) Close() {
	s.env.Logs.HoldFrom(0)
	s.moments.freeRetired()
	s.gens.replaceSpare(nil)
	s.spareSpace.freeAfter(0)
	for _, g := range s.moments.present.Load().buffers {
		g.buffer.Free()
	}
	for _, src := range s.list() {
		if src.kind == logged && !src.isBuffered() {
			src.logged.evicted.Load().close()
		}
	}
	s.moments.reset()
}

// Exclusively runs f while no key of a source is removed or replaced, and no job adds to ordinary
// keys. Whoever reads a physical key and writes it back must do so inside f.
func (s *Store) Exclusively(f func() error) error {
	s.editLock <- struct{}{}
	defer func() { <-s.editLock }() // also when a fatal error ends the goroutine inside Pebble
	return f()
}

// drop removes a source whose rows are all durable elsewhere.
func (s *Store) drop(src *source) error {
	return s.Exclusively(func() error {
		if err := s.db.Excise(context.Background(), pebble.KeyRange{Start: src.prefix, End: nextPrefix(src.prefix)}); err != nil {
			return err
		}
		s.unlist(src)
		return nil
	})
}

// unlist forgets a source that has no keys.
func (s *Store) unlist(src *source) {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := slices.DeleteFunc(slices.Clone(s.list()), func(o *source) bool { return o == src })
	s.sources.Store(&all)
	s.Shapes.Drop(&src.shapes)
	if src.kind == logged {
		s.retireLogs(src)
	}
}
