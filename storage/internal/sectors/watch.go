package sectors

import (
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

const (
	// filesMax limits the list, and with it the series of a metric. More files say nothing new of a disk.
	filesMax = 16
	// The pause between two retries of a file grows from the first of these to the second.
	retryMin, retryMax = 2 * time.Second, 30 * time.Second
)

// State is what has become of a file's read error.
type State int

// The states.
const (
	Unreadable State = iota // the store needs a part of the file that cannot be read
	Replaced                // the store no longer needs that part
	Passed                  // the part can be read again
)

// File is a table file of which a read has failed since the start.
type File struct {
	Store, Name string
	State       State
	Failed      time.Time // when a read last failed

	offset  int64 // of that read
	length  int
	retries int
	due     time.Time // of the next retry
	resume  []byte    // the key at which the last search has failed
}

// Path is relative to the data directory.
func (f *File) Path() string { return f.Store + "/" + f.Name }

// Env is what a Watch uses of the engine. Every field is needed.
type Env struct {
	FS       vfs.FS
	Dir      string // the data directory, in which each store has a directory
	Repaired string // the store whose blocks other replicas can restore
	Logger   *slog.Logger
}

// Watch knows the read errors of one data directory. It is safe for concurrent use.
type Watch struct {
	env          Env
	failingUntil atomic.Pointer[time.Time] // see failingFor

	mu    sync.Mutex // guards files
	files []File
}

// New makes a Watch.
func New(env Env) *Watch { return &Watch{env: env} }

// Files lists the files in the order of their first errors. It does no I/O.
func (w *Watch) Files() []File {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.files)
}

// note records a failed read, and logs the first one of a file.
func (w *Watch) note(f File) {
	if w.record(f) {
		w.env.Logger.Error("storage: the disk cannot read part of a file; check the disk", "file", f.Path(), "offset", f.offset, "length", f.length)
	}
}

// record reports whether the file has entered the list, or has become Unreadable again.
func (w *Watch) record(f File) (news bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f.Failed = time.Now()
	at := w.index(&f)
	if at >= 0 && w.files[at].State == Unreadable {
		known := &w.files[at]
		known.Failed, known.offset, known.length = f.Failed, f.offset, f.length
		return false
	}
	if at < 0 && len(w.files) == filesMax {
		at = slices.IndexFunc(w.files, func(o File) bool { return o.State != Unreadable })
		if at < 0 {
			return false
		}
	}
	if at >= 0 {
		w.files = slices.Delete(w.files, at, at+1)
	}
	w.files = append(w.files, f)
	return true
}

// index finds a file in the list. mu is held.
func (w *Watch) index(f *File) int {
	return slices.IndexFunc(w.files, func(o File) bool { return o.Store == f.Store && o.Name == f.Name })
}

// A Search reads the parts of a file that its store needs, from a key on; nil is the beginning. If a read
// fails, the Search returns the error, and the key after the last one that it could read.
type Search func(f *File, from []byte) (failedAt []byte, err error)

// Retry reads the Unreadable files again whose pause is over, and updates their states. Only one
// goroutine may call it.
func (w *Watch) Retry(search Search) {
	for _, f := range w.Files() {
		if f.State != Unreadable || time.Now().Before(f.due) {
			continue
		}
		state, resume := w.examine(&f, search)
		w.settle(&f, state, resume)
		switch state {
		case Passed:
			w.env.Logger.Warn("storage: the disk can read the file again", "file", f.Path())
		case Replaced:
			w.env.Logger.Warn("storage: the unreadable part of the file is no longer needed", "file", f.Path())
		}
	}
}

func (w *Watch) examine(f *File, search Search) (_ State, resume []byte) {
	switch err := w.readFromDisk(filepath.Join(w.env.Dir, f.Store, f.Name), f.offset, f.length); {
	case err == nil:
		return Passed, nil
	case errors.Is(err, fs.ErrNotExist):
		return Replaced, nil
	}
	// A repair leaves the file on the disk, and takes only the block out of the store. So the error alone
	// does not tell whether the store needs the block. The search resumes where it has failed, which
	// spares reading the file up to there for as long as the error lasts.
	failedAt, err := search(f, f.resume)
	if err == nil && f.resume != nil {
		failedAt, err = search(f, nil)
	}
	if err != nil {
		return Unreadable, failedAt
	}
	return Replaced, nil
}

func (w *Watch) settle(f *File, state State, resume []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	known := &w.files[w.index(f)] // an Unreadable file never leaves the list
	known.State, known.resume = state, resume
	known.due = time.Now().Add(conc.Backoff(retryMin, retryMax, known.retries))
	known.retries++
}
