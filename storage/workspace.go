package storage

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/storage/internal/pebblefs"
)

// What a Workspace uses, however many directories are open in it and however large they are. In addition,
// a directory that was not stopped cleanly keeps the buffers of its unsealed rows in memory.
const (
	workspaceCacheBytes = 32 << 20
	workspaceMemtable   = 4 << 20
	workspaceOpenFiles  = 512
	spoolBatchBytes     = 1 << 20
)

// Workspace reads the data directories of stopped nodes without changing them. Whatever has to be
// written for that goes into a temporary directory. It belongs to one goroutine.
type Workspace struct {
	dir     string
	cache   *pebble.Cache
	files   *pebble.FileCache
	metrics *metrics
	closers []func() error

	failing sync.Once
	failed  chan struct{} // closed at Pebble's first failure in the background
	failure error
}

// NewWorkspace makes a workspace in the system's temporary directory. Close removes it.
func NewWorkspace() (*Workspace, error) {
	dir, err := os.MkdirTemp("", "dunlin-")
	if err != nil {
		return nil, temporaryError(err)
	}
	return &Workspace{
		dir:     dir,
		cache:   pebble.NewCache(workspaceCacheBytes),
		files:   pebble.NewFileCache(1, min(OpenFiles(), workspaceOpenFiles)),
		metrics: newMetrics(prometheus.NewRegistry()),
		failed:  make(chan struct{}),
	}, nil
}

func temporaryError(err error) error {
	return fmt.Errorf("storage: cannot write temporary files: %w: set TMPDIR to a directory with free space", err)
}

// Close closes all that was opened in the workspace, whose cursors must be closed, and removes
// the temporary directory.
func (w *Workspace) Close() error {
	select {
	case <-w.failed:
		return os.RemoveAll(w.dir) // a store that has failed cannot be closed
	default:
	}
	var errs []error
	for _, closer := range w.closers {
		errs = append(errs, closer())
	}
	w.files.Unref()
	w.cache.Unref()
	return errors.Join(append(errs, os.RemoveAll(w.dir))...)
}

// write runs an operation that may wait for a flush. Pebble retries a failed flush for ever and
// has no way to cancel it, so a full temporary directory would hang the caller. Instead, the first
// failure ends the goroutine that met it, and the operation is abandoned.
func (w *Workspace) write(operation func() error) error {
	done := make(chan error, 1)
	go func() { done <- operation() }()
	select {
	case err := <-done:
		return err
	case <-w.failed:
		return w.failure
	}
}

// fail is called on Pebble's goroutines, and does not return.
func (w *Workspace) fail(err error) {
	w.failing.Do(func() {
		w.failure = temporaryError(err)
		if pebble.IsCorruptionError(err) {
			w.failure = corrupted("storage: recover the log", err)
		}
		close(w.failed)
	})
	runtime.Goexit()
}

// workspaceLogger drops Pebble's messages: readers get its errors.
type workspaceLogger struct{ w *Workspace }

func (workspaceLogger) Infof(string, ...any)  {}
func (workspaceLogger) Errorf(string, ...any) {}
func (l workspaceLogger) Fatalf(format string, args ...any) {
	l.w.fail(fmt.Errorf(format, args...))
}

func (w *Workspace) options(merger *pebble.Merger) *pebble.Options {
	return &pebble.Options{
		FS:                pebblefs.ForLinks(w.fail),
		Cache:             w.cache,
		FileCache:         w.files,
		Merger:            merger,
		MemTableSize:      workspaceMemtable,
		DisableTableStats: true,
		Logger:            workspaceLogger{w},
		EventListener: &pebble.EventListener{
			BackgroundError: w.fail,
			DataCorruption:  func(pebble.DataCorruptionInfo) {}, // left nil, it would end the process
		},
	}
}

// newEngine makes an engine that only reads: it has no committers and no goroutines.
func (w *Workspace) newEngine(dir string) *Engine {
	e := &Engine{cfg: Config{Dir: dir}, env: Env{FS: vfs.Default}, gate: newGate(), metrics: w.metrics}
	e.dir = &dataDir{fs: vfs.Default, path: dir}
	e.metadata = newMeta(e.gate, &e.fault)
	w.closers = append(w.closers, e.closeStores)
	return e
}

// Spool sorts and merges fragments of rows on disk.
type Spool struct {
	RowReader
	w     *Workspace
	batch *pebble.Batch
}

// NewSpool makes the workspace's spool.
func (w *Workspace) NewSpool() (*Spool, error) {
	e := w.newEngine(filepath.Join(w.dir, "spool"))
	options := w.options(e.merger())
	options.DisableWAL = true
	options.FormatMajorVersion = formatMajorVersion
	err := w.write(func() (err error) {
		e.rows, err = pebble.Open(e.cfg.Dir, options)
		if err != nil {
			return temporaryError(err)
		}
		return e.openRunsToRead(false)
	})
	if err != nil {
		return nil, err
	}
	return &Spool{RowReader: RowReader{e}, w: w, batch: e.rows.NewBatch()}, nil
}

// Add adds a fragment. Cursors show it after Flush.
func (s *Spool) Add(key, fragment []byte) error {
	_ = s.batch.Merge(key, fragment, nil) // a batch that is open takes everything
	if s.batch.Len() < spoolBatchBytes {
		return nil
	}
	return s.Flush()
}

// Flush makes all fragments readable.
func (s *Spool) Flush() error {
	if err := s.w.write(func() error { return s.batch.Commit(pebble.NoSync) }); err != nil {
		return err
	}
	s.batch = s.engine.rows.NewBatch()
	return nil
}
