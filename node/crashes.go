package node

import (
	"errors"
	"io/fs"
	"os"

	"github.com/dunlindb/dunlin/internal/diagnose/diskwatch"
	"github.com/dunlindb/dunlin/internal/measure/metric"
	"github.com/dunlindb/dunlin/internal/panics"
)

// recordCrashes finds out whether an earlier process has crashed, and has the runtime record the crash
// of this one. It follows the opening of the stores, whose lock keeps a second process away from the files.
func (n *Node) recordCrashes() {
	metric.MustSet(n.env.Registry, "dunlin_node_").GaugeFunc("last_crash_timestamp_seconds",
		"Unix time of this node's last crash, whose trace is crash.log in its data directory; 0 if there is none.", func() float64 {
			if crash := n.reportedCrash(); crash != nil {
				return float64(crash.Time.Unix())
			}
			return 0
		})
	if n.env.SetCrashOutput == nil {
		return
	}
	dir := absolute(n.cfg.DataDir)
	recordErr := panics.RecordCrashes(dir, n.env.SetCrashOutput)
	crash, readErr := panics.LastCrash(dir)
	if err := errors.Join(recordErr, readErr); err != nil { // a full disk must not keep the node from serving
		n.log.Warn("cannot keep the traces of crashes in the data directory: only this log will have them", "error", err)
	}
	if crash == nil {
		return
	}
	n.lastCrash = crash
	n.log.Info("an earlier process of this node crashed", "crashed_at", crash.Time, "cause", crash.Cause, "trace", crash.File)
}

// reportedCrash is the last crash, or nil once the operator has acknowledged it by removing its trace.
func (n *Node) reportedCrash() *panics.Crash {
	if n.lastCrash == nil {
		return nil
	}
	removed, _, _ := n.figures.crashRemoved.Get(func() (bool, error) {
		defer n.diskWatch.Begin(&diskwatch.Operation{Kind: "stat", Path: n.lastCrash.File}).End()
		_, err := os.Stat(n.lastCrash.File)
		return errors.Is(err, fs.ErrNotExist), nil
	})
	if removed {
		return nil
	}
	return n.lastCrash
}
