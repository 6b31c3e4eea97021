package report

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/hinted"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/members"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/ring/token"
)

// Local describes this node, which must be a member. It reads no rows, calls no peer, and does not wait
// for a disk that hangs.
func (r *Reporter) Local() *doctor.Report {
	v := r.env.View()
	disk := r.diskReport() // first, so that the facts show it if the disk holds these figures up
	facts := r.env.Facts()
	out := &doctor.Report{
		Version:      facts.Version,
		FeatureLevel: schema.NewestFeatureLevel(),
		Uptime:       time.Since(r.env.Started),
		DataDir:      facts.DataDir,
		Unready:      facts.Unready,
		Insecure:     facts.Insecurity,
		Unreachable:  slices.DeleteFunc(members.Of(v.Ring), r.env.AliveOrSelf),
		Clock:        facts.Clock,
		Disk:         disk,
		DiskSpeed:    facts.DiskSpeed,
		Hints:        r.hintsReport(),
		Repair:       r.repairReport(),
		Discards:     r.discardsReport(),
		Retention:    facts.Retention,
		Certificate:  facts.Certificate,
		MoveIdle:     r.history.moveIdle(v),
		EventsWindow: facts.EventsWindow,
		Future:       futureReport(r.env.Replica.Future.Findings(), v, r.env.Now()),
		Crash:        r.crashReport(facts.LastCrash),
		Panics:       r.panicsReport(),
		Rejections:   r.env.Rejects.Tallies(),
		Settings:     facts.Settings,
	}
	if lost := facts.LostWrites; lost.Count > 0 {
		out.LostWrites = &doctor.LostWrites{Count: lost.Count, Age: max(r.env.Physical().Sub(lost.Last), 0)}
	}
	if facts.Stalled != nil {
		out.Stalled = facts.Stalled.Error()
	}
	return out
}

func (r *Reporter) diskReport() doctor.Disk {
	d := doctor.Disk{Stored: r.env.Disk.Stored()}
	usage, err := r.env.Disk.Usage()
	if err != nil {
		return d
	}
	d.Free = usage.Free
	d.Total = usage.Total
	d.Reserve = usage.Reserve
	d.DeleteReserve = usage.DeleteReserve
	d.Full = usage.Full
	if trend := r.history.disk.Load(); trend != nil && d.Free > d.Reserve {
		d.FullIn = trend.FullIn(d.Free - d.Reserve)
	}
	return d
}

func (r *Reporter) hintsReport() []doctor.Hints {
	if r.env.Hints == nil {
		return nil
	}
	var all []doctor.Hints
	now := r.env.Now()
	for _, t := range r.env.Hints.Status() {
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

func (r *Reporter) repairReport() doctor.Repair {
	out := doctor.Repair{Off: r.env.AntiEntropy == nil, CorruptReads: r.env.Engine.Repairer.CorruptReads()}
	out.UnreadableFiles, out.ReplacedFiles = r.env.Engine.Repairer.UnreadableFiles()
	for _, q := range r.env.Disk.Quarantined() {
		out.Quarantined = append(out.Quarantined, q.Range)
		switch q.Phase {
		case "kept":
			out.Undecodable++
		case admin.PhaseLost:
			out.Unreadable++
		}
	}
	for id := range token.RangeID(token.Ranges) {
		if _, abstains := r.env.Replica.Abstentions.Until(id); abstains {
			out.Nonvoting = append(out.Nonvoting, int(id))
		}
	}
	if out.Off {
		return out
	}
	status := r.env.AntiEntropy.Status()
	out.LostRanges = status.LostRanges
	out.PossiblyLostRanges = status.PossiblyLostRanges
	for _, t := range status.Tables {
		out.Unverified = max(out.Unverified, t.OldestUnverified)
	}
	return out
}

func (r *Reporter) discardsReport() map[string]doctor.Discards {
	all := map[string]doctor.Discards{}
	for table, d := range r.env.Tables.Discards() {
		all[table] = doctor.Discards{Rows: d.Rows, Age: time.Since(d.Last)}
	}
	return all
}

func (r *Reporter) crashReport(last *panics.Crash) *doctor.Crash {
	if last == nil {
		return nil
	}
	// The file system has dated the crash, by the system clock.
	return &doctor.Crash{Age: max(r.env.Physical().Sub(last.Time), 0), Cause: last.Cause, File: last.File}
}

func (r *Reporter) panicsReport() *doctor.Panics {
	last, count := r.env.Panics.Last()
	if last == nil {
		return nil
	}
	return &doctor.Panics{Count: count, Age: time.Since(last.Time), Cause: last.Cause, Place: last.Place}
}

// HistoryEvery is how often SampleHistory is to be called.
const HistoryEvery = 20 * time.Second

// history is what a report needs to know of the past. Only SampleHistory writes it.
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

// SampleHistory notes the free space, the traffic and the progress of a topology change; it is a job.
func (r *Reporter) SampleHistory(context.Context) (idle bool, err error) {
	r.env.Disk.Stored()                                                  // so that a report in a later hang has a recent figure
	if usage, err := r.env.Disk.Usage(); err == nil && usage.Total > 0 { // not every file system can tell
		trend := cmp.Or(r.history.disk.Load(), &doctor.DiskTrend{})
		r.history.disk.Store(new(trend.Add(time.Since(r.env.Started), usage.Free)))
	}
	r.history.move.Store(r.nextMoveProgress(r.history.move.Load()))
	return true, r.env.Traffic.Keep(time.Since(r.env.Started))
}

func (r *Reporter) nextMoveProgress(last *moveProgress) *moveProgress {
	v := r.env.View()
	if r.env.Rebalance == nil || v.Ring.Change() == nil {
		return nil
	}
	change := v.ChangeNumber()
	state := r.env.Rebalance.State()
	switch {
	case state.Done == state.Ranges:
		return nil
	case last != nil && last.change == change && last.done == state.Done && last.bytes == state.Bytes:
		return last
	}
	return &moveProgress{change: change, done: state.Done, bytes: state.Bytes, since: time.Now()}
}
