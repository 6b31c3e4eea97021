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

	"github.com/dunlindb/dunlin/internal/conc/elastic"
	"github.com/dunlindb/dunlin/internal/panics"
	"github.com/dunlindb/dunlin/storage/internal/logfile"
	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
	"github.com/dunlindb/dunlin/storage/internal/runs/rowlog"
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

// Store is the sources in a database. It is safe for concurrent use.
type Store struct {
	db     *pebble.DB
	cfg    Config
	env    Env
	opened time.Time
	copied atomic.Int64 // see CopiedRows

	sources     atomic.Pointer[[]*source] // replaced under mu; older ones first
	moment      atomic.Pointer[moment]    // replaced under mu
	sealing     atomic.Bool
	logging     atomic.Bool
	extended    atomic.Bool
	eventTables atomic.Pointer[[]uint32] // see KeepSynopses
	temps       atomic.Uint64            // temporary files so far
	flushes     atomic.Uint64            // calls of NoteFlush
	room        atomic.Int64             // Env.Room, when a worker last asked
	full        atomic.Bool              // Env.DiskFull, likewise
	wake        chan struct{}            // one slot: there may be a job
	wakeEvictor chan struct{}            // one slot
	locator     rowlog.Locator           // belongs to the evictor
	lostLogs    []uint64                 // see LostLogs
	spareSpace  spareSpace               // of searches
	stop        context.CancelFunc
	workers     sync.WaitGroup

	// editLock has one slot. It is held while keys of sources are removed or replaced, and while a
	// piece is installed. It is no mutex, since its holder does I/O.
	editLock  chan struct{}
	editor    pack.Writer // belongs to the holder of editLock
	describer describer   // likewise

	mu       panics.Mutex // guards the fields below, and some of each source
	lastID   uint32
	open     *source   // the keyed generation that takes writes; nil until one needs it
	written  time.Time // when rows were last written
	searched int64     // unsealed rows that searches have walked: see noteSearched
	failing  bool      // the last job ended with an error other than damage
	backfill backfill
	stats    Stats // the counters

	openLogged *source        // is to logged generations what open is to keyed ones
	spare      *rowlog.Buffer // that nobody reads any more, for the next one
	epochs     []*epoch       // that are over, and may have readers
	retired    []retired
}

// Open finds the sources of a database. Close must follow.
func Open(db *pebble.DB, cfg Config, env Env) (*Store, error) {
	s := &Store{db: db, cfg: cfg, env: env, opened: time.Now(), wake: make(chan struct{}, 1), editLock: make(chan struct{}, 1), stop: func() {}}
	s.wakeEvictor = make(chan struct{}, 1)
	s.locator = rowlog.Locator{Keeper: env.Logs, LeastBytes: cfg.Buffer / leastLogShare}
	s.moment.Store(&moment{epoch: new(epoch)})
	found, err := s.load()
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

// Seal makes batches write the rows of windowed tables to generations from now on.
func (s *Store) Seal() { s.sealing.Store(true) }

// Sealing reports whether Seal was called.
func (s *Store) Sealing() bool { return s.sealing.Load() }

// Extend is Seal, and also lets new runs have all that directory format 5 adds.
func (s *Store) Extend() {
	s.Seal()
	s.extended.Store(true)
}

// Extended reports whether Extend was called.
func (s *Store) Extended() bool { return s.extended.Load() }

// Exclusively runs f while no key of a source is removed or replaced, and no job adds to ordinary
// keys. Whoever reads a physical key and writes it back must do so inside f.
func (s *Store) Exclusively(f func() error) error {
	s.editLock <- struct{}{}
	defer func() { <-s.editLock }() // also when a fatal error ends the goroutine inside Pebble
	return f()
}

func (s *Store) list() []*source { return *s.sources.Load() }

// create lists a new, empty source. mu is held.
func (s *Store) create(k kind) *source {
	s.lastID++
	src := newSource(k, s.lastID)
	src.created = time.Now()
	src.described = s.synopsisVersion()
	all := append(slices.Clone(s.list()), src)
	s.sources.Store(&all)
	return src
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
	if src.kind == logged {
		s.retireLogs(src)
	}
}

// restartReaders makes each NewIter that is under way begin again.
//
// Pebble gives a new iterator its files first, and its sequence number afterwards. One that is
// held up in between can lack an ingested file, and yet see a deletion that was written later.
func (s *Store) restartReaders() {
	s.mu.Lock()
	defer s.mu.Unlock()
	same := s.list()
	s.sources.Store(&same)
}
