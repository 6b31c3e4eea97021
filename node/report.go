package node

import (
	"cmp"
	"context"
	"encoding/json"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/admin"
	"github.com/dunlindb/dunlin/hinted"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/schema"
	"github.com/dunlindb/dunlin/token"
	"github.com/dunlindb/dunlin/wire"
)

// callReport asks a member for its doctor.Report. It needs no feature level: release 0.2 refuses it.
const callReport = "doctor.report"

// answerReport serves callReport.
func (n *Node) answerReport(from wire.Hello) ([]byte, error) {
	v := n.View()
	if v == nil {
		return nil, wire.Refuse("refused", "this node is not a member yet")
	}
	if err := onlyMembers(v, from); err != nil {
		return nil, err
	}
	return json.Marshal(n.report(v))
}

// report describes this node. It reads no rows, and calls no peer.
func (n *Node) report(v *schema.View) *doctor.Report {
	r := &doctor.Report{
		Version:      n.cfg.Version,
		FeatureLevel: schema.NewestFeatureLevel(),
		Uptime:       time.Since(n.started),
		DataDir:      absolute(n.cfg.DataDir),
		Unready:      n.Unready(),
		Insecure:     n.insecurity(),
		Disk:         n.diskReport(),
		Hints:        n.hintsReport(),
		Repair:       n.repairReport(),
		Certificate:  n.certificateReport(),
		MoveIdle:     n.history.moveIdle(v),
		Crash:        n.crashReport(),
		Panics:       n.panicsReport(),
	}
	for i, alive := range n.aliveMembers(v) {
		if !alive {
			r.Unreachable = append(r.Unreachable, v.Ring.Member(uint16(i)).ID)
		}
	}
	r.Clock = doctor.Clock{Machine: n.env.Physical(), MaxSkew: n.cfg.Clock.MaxSkew}
	if err := n.clockFault(); err != nil {
		r.Clock.Fault = err.Error()
	}
	return r
}

// absolute makes a path usable in a command that runs in another directory.
func absolute(path string) string {
	if whole, err := filepath.Abs(path); err == nil {
		return whole
	}
	return path
}

func (n *Node) diskReport() doctor.Disk {
	d := doctor.Disk{Stored: n.rowBytes()}
	usage, err := n.engine.DiskUsage()
	if err != nil {
		return d
	}
	d.Free = usage.Free
	d.Total = usage.Total
	d.Reserve = usage.Reserve
	d.Full = usage.Full
	if trend := n.history.disk.Load(); trend != nil && d.Free > d.Reserve {
		d.FullIn = trend.FullIn(d.Free - d.Reserve)
	}
	return d
}

func (n *Node) hintsReport() []doctor.Hints {
	if n.hints == nil {
		return nil
	}
	var all []doctor.Hints
	now := n.wall.Now()
	for _, t := range n.hints.Status() {
		h := doctor.Hints{Target: t.Target}
		for _, q := range []hinted.QueueStatus{t.Counted, t.Plain} {
			h.Count += q.Hints
			h.Damaged += q.Damaged
			h.Bytes += q.Bytes
			h.LastError = cmp.Or(h.LastError, q.LastError)
			if q.Hints > 0 && !q.Oldest.IsZero() {
				h.Age = max(h.Age, now.Sub(q.Oldest))
			}
		}
		if h.Count > 0 {
			all = append(all, h)
		}
	}
	return all
}

func (n *Node) repairReport() doctor.Repair {
	r := doctor.Repair{Off: n.antientropy == nil, CorruptReads: n.engine.CorruptReads()}
	for _, q := range n.quarantined() {
		r.Quarantined = append(r.Quarantined, q.Range)
		switch q.Phase {
		case "kept":
			r.Undecodable++
		case admin.PhaseLost:
			r.Unreadable++
		}
	}
	for id := range token.RangeID(token.Ranges) {
		if _, abstains := n.replica.Abstains(id); abstains {
			r.Nonvoting = append(r.Nonvoting, int(id))
		}
	}
	if r.Off {
		return r
	}
	status := n.antientropy.Status()
	r.LostRanges = status.LostRanges
	r.PossiblyLostRanges = status.PossiblyLostRanges
	for _, t := range status.Tables {
		r.Unverified = max(r.Unverified, t.OldestUnverified)
	}
	return r
}

func (n *Node) certificateReport() *doctor.Certificate {
	if n.cfg.TLS.CertFile == "" {
		return nil
	}
	c, err := n.doors.keeper.Certificate()
	if err != nil {
		return nil // the node would not have started, and keeps the last good files
	}
	return &doctor.Certificate{File: absolute(n.cfg.TLS.CertFile), Left: c.Leaf.NotAfter.Sub(n.wall.Now())}
}

// historyEvery is how often the history is sampled.
const historyEvery = 20 * time.Second

// history is what a report needs to know of the past. Only sampleHistory writes it.
type history struct {
	disk atomic.Pointer[doctor.DiskTrend]
	move atomic.Pointer[moveProgress] // nil: this node has nothing to take over
}

// moveProgress is how far this node is with a topology change, and since when.
type moveProgress struct {
	change uint64
	done   int
	bytes  uint64
	since  time.Time
}

func (h *history) moveIdle(v *schema.View) time.Duration {
	p := h.move.Load()
	if p == nil || p.change != v.ChangeNumber() {
		return 0
	}
	return time.Since(p.since)
}

// sampleHistory is a job.
func (n *Node) sampleHistory(context.Context) (idle bool, err error) {
	if usage, err := n.engine.DiskUsage(); err == nil { // not every file system can tell
		trend := cmp.Or(n.history.disk.Load(), &doctor.DiskTrend{})
		n.history.disk.Store(new(trend.Add(time.Since(n.started), usage.Free)))
	}
	n.history.move.Store(n.nextMoveProgress(n.history.move.Load()))
	return true, nil
}

func (n *Node) nextMoveProgress(last *moveProgress) *moveProgress {
	if n.rebalance == nil || !n.moving() {
		return nil
	}
	change := n.View().ChangeNumber()
	state := n.rebalance.State()
	switch {
	case state.Done == state.Ranges:
		return nil
	case last != nil && last.change == change && last.done == state.Done && last.bytes == state.Bytes:
		return last
	}
	return &moveProgress{change: change, done: state.Done, bytes: state.Bytes, since: time.Now()}
}
