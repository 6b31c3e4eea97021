// Package crashes keeps the trace of a node's last crash, and reports it until an operator removes it.
//
// A failure to record crashes never keeps the node from serving, and a disk that hangs never holds up
// the report. Package panics writes and parses the trace.
package crashes

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/diagnose/diskwatch"
	"github.com/dunlindb/dunlin/internal/process/metric"
	"github.com/dunlindb/dunlin/internal/process/panics"
)

// Env is what a Record uses of the node around it.
type Env struct {
	// Dir is the absolute path of the data directory.
	Dir string
	// SetOutput is debug.SetCrashOutput. If it is nil, crashes are neither recorded nor read.
	SetOutput  func(*os.File) error
	Disk       *diskwatch.Watch
	Panics     *panics.Guard
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// Record is what a node knows of its last crash. It is safe for concurrent use.
type Record struct {
	disk    *diskwatch.Watch
	last    *panics.Crash // nil: none is known
	removed *diskwatch.Figure[bool]
}

// Open finds out whether an earlier process has crashed, and has the runtime record the crash
// of this one. It follows the opening of the stores, whose lock keeps a second process away from the files.
func Open(env Env) *Record {
	r := &Record{disk: env.Disk, removed: diskwatch.NewFigure[bool](env.Disk, env.Panics)}
	metric.MustSet(env.Registerer, "dunlin_node_").GaugeFunc("last_crash_timestamp_seconds",
		"Unix time of this node's last crash, whose trace is crash.log in its data directory; 0 if there is none.", func() float64 {
			if crash := r.Last(); crash != nil {
				return float64(crash.Time.Unix())
			}
			return 0
		})
	if env.SetOutput == nil {
		return r
	}
	recordErr := panics.RecordCrashes(env.Dir, env.SetOutput)
	crash, readErr := panics.LastCrash(env.Dir)
	if err := errors.Join(recordErr, readErr); err != nil { // a full disk must not keep the node from serving
		env.Logger.Warn("cannot keep the traces of crashes in the data directory: only this log will have them", "error", err)
	}
	if crash == nil {
		return r
	}
	r.last = crash
	env.Logger.Info("an earlier process of this node crashed", "crashed_at", crash.Time, "cause", crash.Cause, "trace", crash.File)
	return r
}

// Last is the last crash, or nil once the operator has acknowledged it by removing its trace.
func (r *Record) Last() *panics.Crash {
	if r.last == nil {
		return nil
	}
	removed, _, _ := r.removed.Get(func() (bool, error) {
		defer r.disk.Begin(&diskwatch.Operation{Kind: "stat", Path: r.last.File}).End()
		_, err := os.Stat(r.last.File)
		return errors.Is(err, fs.ErrNotExist), nil
	})
	if removed {
		return nil
	}
	return r.last
}
