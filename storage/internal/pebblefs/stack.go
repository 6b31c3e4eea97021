package pebblefs

import (
	"io"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/storage/internal/logfile"
	"github.com/dunlindb/dunlin/storage/internal/sectors"
	"github.com/dunlindb/dunlin/storage/internal/stopmark"
)

// slowAfter is how long one disk operation may take before it is reported.
const slowAfter = 2 * time.Second

// Env is what a Stack uses of the engine. Every field is needed.
type Env struct {
	FS        vfs.FS
	Dir       string // the data directory
	RowStore  string // the row store's directory in Dir
	Logger    *slog.Logger
	Slow      func(vfs.DiskSlowInfo)
	Fatal     func(error) // ends the node
	Simulated bool        // virtual time: no ticker runs, and no flush pauses
}

// Stack is the layers of one data directory. The fields are the places at which the engine enters it.
type Stack struct {
	Meta, Hints, Rows *Pacer // the top, for each store

	Logs     *logfile.Keeper
	Recorder *stopmark.Recorder
	Replay   *logfile.Replay
	Tables   vfs.FS // for reading table files beside Pebble
	Sectors  *sectors.Watch
	Disk     vfs.FS // shows the files as they are

	health io.Closer // nil in virtual time
}

// New builds the stack, from the bottom up. Close must follow.
func New(env Env) *Stack {
	s := &Stack{Disk: env.FS}
	if !env.Simulated {
		s.Disk, s.health = vfs.WithDiskHealthChecks(env.FS, slowAfter, nil, env.Slow)
	}
	s.Sectors = sectors.New(sectors.Env{FS: s.Disk, Dir: env.Dir, Repaired: env.RowStore, Logger: env.Logger})
	s.Tables = &checkedReads{FS: s.Disk, sectors: s.Sectors, fatal: env.Fatal}
	s.Replay = &logfile.Replay{FS: orderedMarkers{s.Tables}}
	s.Recorder = stopmark.NewRecorder(s.Replay)
	s.Logs = logfile.NewKeeper(s.Recorder, s.Tables, filepath.Join(env.Dir, env.RowStore))
	s.Meta = newPacer(s.Logs, env.Simulated)
	s.Hints = newPacer(s.Logs, env.Simulated)
	s.Rows = newPacer(s.Logs, env.Simulated)
	return s
}

// Close ends the watch over slow operations. The stores must be closed.
func (s *Stack) Close() error {
	if s.health == nil {
		return nil
	}
	return s.health.Close()
}

// ForLinks returns the file system for a directory of links to a stopped node's files. Its log may
// have an excise, whose failed read is reported to fatal.
func ForLinks(fatal func(error)) vfs.FS {
	return &logfile.Replay{FS: Links{&checkedReads{FS: vfs.Default, fatal: fatal}}}
}
