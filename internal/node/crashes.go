package node

import (
	"errors"
	"io/fs"
	"os"

	"github.com/dunlindb/dunlin/internal/diagnose/diskwatch"
	"github.com/dunlindb/dunlin/internal/process/metric"
	"github.com/dunlindb/dunlin/internal/process/panics"
)

// crashRecord reports this node's last crash until an operator removes its trace, which package panics writes
// and parses. A disk that hangs never holds up the report. It is safe for concurrent use.
type crashRecord struct {
	disk    *diskwatch.Watch
	last    *panics.Crash // nil: none is known
	removed *diskwatch.Figure[bool]
}

// openCrashRecord finds out whether an earlier process has crashed, and has the runtime record the crash
// of this one. It follows the opening of the stores, whose lock keeps a second process away from the files.
func (n *Node) openCrashRecord() *crashRecord {
	r := &crashRecord{disk: n.diskWatch, removed: diskwatch.NewFigure[bool](n.diskWatch, n.panics)}
	metric.MustSet(n.env.Registry, "dunlin_node_").GaugeFunc("last_crash_timestamp_seconds",
		"Unix time of this node's last crash, whose trace is crash.log in its data directory; 0 if there is none.", func() float64 {
			if crash := r.Last(); crash != nil {
				return float64(crash.Time.Unix())
			}
			return 0
		})
	if n.env.SetCrashOutput == nil {
		return r
	}
	recordErr := panics.RecordCrashes(n.dataDir, n.env.SetCrashOutput)
	crash, readErr := panics.LastCrash(n.dataDir)
	if err := errors.Join(recordErr, readErr); err != nil { // a full disk must not keep the node from serving
		n.log.Warn("cannot keep the traces of crashes in the data directory: only this log will have them", "error", err)
	}
	if crash == nil {
		return r
	}
	r.last = crash
	n.log.Info("an earlier process of this node crashed", "crashed_at", crash.Time, "cause", crash.Cause, "trace", crash.File)
	return r
}

// Last is the last crash, or nil once the operator has acknowledged it by removing its trace.
func (r *crashRecord) Last() *panics.Crash {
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
