package httpapi

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/process/watchdog"
	"github.com/dunlindb/dunlin/internal/process/workers"
)

// This file runs the point reads of one request, within limits of memory and time. The reads of a table
// first go to the replicas together. Those that this leaves out then run at the same time, each by itself.
//
// These reads run on other goroutines than the request's. So one that only this node must answer can run
// inline (ADR 66): if the disk holds it up, another goroutine takes its place, and the request goes on.
//
// Goroutines: readRunner.Run starts them, and they have finished their work when it returns. One that is stuck in
// the disk ends when the disk responds, and changes nothing.

// The errors of reads that a limit has left out.
var (
	errResultsFull = errors.New("the results have reached their limit")
	errReadLate    = errors.New("the read did not start in time")
)

// pointRead is one read, and afterwards its result. Run skips a read that has an error already.
type pointRead struct {
	Request coordinator.ReadRequest
	// Encode makes the result, which must not refer to the rows.
	Encode func([]coordinator.Row) ([]byte, error)

	Result []byte
	Err    error
	clock  hlc.Timestamp
	rows   int // that it has found
}

// countServed counts the reads that have a result, and their rows and bytes.
func countServed(reads []pointRead) (count, rows, bytes int) {
	for i := range reads {
		read := &reads[i]
		if read.Err == nil {
			count++
		}
		if read.rows > 0 {
			rows += read.rows
			bytes += len(read.Result)
		}
	}
	return count, rows, bytes
}

// pointReader serves reads.
type pointReader interface {
	Read(context.Context, *coordinator.ReadRequest) (*coordinator.ReadResult, error)
	ReadMany(ctx context.Context, requests []*coordinator.ReadRequest, bytesEach int) []*coordinator.ReadResult
}

// readRunner has the limits of one request.
type readRunner struct {
	Coordinator pointReader
	Workers     *workers.Pool
	Panics      *panics.Guard

	SharedBytes int           // of the rows that are read together; 0: none are
	AtOnce      int           // reads that run by themselves at the same time
	Bytes       int           // of results; the result that exceeds it is the last
	BeginWithin time.Duration // no read begins later
}

// readRun is one call of Run.
type readRun struct {
	*readRunner
	ctx   context.Context
	reads []*pointRead // that run by themselves
	began time.Time

	taken atomic.Int64 // reads
	bytes atomic.Int64 // of results, with those that found no room
	lanes sync.WaitGroup
}

// Run gives each read its result or its error. It returns the latest clock value that a read has
// reported, and the bytes of the results.
func (r *readRunner) Run(ctx context.Context, reads []pointRead) (clock hlc.Timestamp, bytes int) {
	all := &readRun{readRunner: r, ctx: ctx, began: time.Now()}
	for _, ofTable := range groupByTable(reads) {
		all.readTogether(ofTable)
	}
	spent := time.Since(all.began) // each read has also waited for those of the other tables
	for _, read := range all.reads {
		read.Request.Options.Spent = spent
	}
	for range min(r.AtOnce, len(all.reads)) {
		all.lanes.Add(1)
		l := &readLane{readRun: all}
		r.Workers.Go(l.work)
	}
	all.lanes.Wait()
	for i := range reads {
		clock = max(clock, reads[i].clock)
		bytes += len(reads[i].Result)
	}
	return clock, bytes
}

// groupByTable leaves out the reads that have an error.
func groupByTable(reads []pointRead) (groups [][]*pointRead) {
	for i := range reads {
		read := &reads[i]
		if read.Err != nil {
			continue
		}
		at := slices.IndexFunc(groups, func(group []*pointRead) bool { return group[0].Request.Table == read.Request.Table })
		if at < 0 {
			at = len(groups)
			groups = append(groups, make([]*pointRead, 0, len(reads)-i))
		}
		groups[at] = append(groups[at], read)
	}
	return groups
}

// readTogether serves reads of one table, or adds them to those that run by themselves.
func (r *readRun) readTogether(reads []*pointRead) {
	if r.SharedBytes == 0 || r.bytes.Load() >= int64(r.Bytes) {
		r.reads = append(r.reads, reads...)
		return
	}
	requests := make([]*coordinator.ReadRequest, len(reads))
	for i, read := range reads {
		requests[i] = &read.Request
	}
	for i, found := range r.Coordinator.ReadMany(r.ctx, requests, r.SharedBytes/len(reads)) {
		if found == nil {
			r.reads = append(r.reads, reads[i])
			continue
		}
		reads[i].Err = r.Panics.Do(panics.HTTP, func() error { return r.keep(reads[i], found) })
		found.Release()
	}
}

// readLane serves one read after another, on one goroutine at a time.
type readLane struct {
	*readRun
	current *pointRead
}

func (l *readLane) work() {
	for {
		next := int(l.taken.Add(1)) - 1
		if next >= len(l.reads) {
			l.lanes.Done()
			return
		}
		l.current = l.reads[next]
		switch {
		case l.bytes.Load() >= int64(l.Bytes):
			l.current.Err = errResultsFull
		case next >= l.AtOnce && time.Since(l.began) > l.BeginWithin:
			l.current.Err = errReadLate
		case !l.serve(l.ctx, l.current, l):
			return
		}
	}
}

// TakeOver implements watchdog.Standby.
func (l *readLane) TakeOver(deadline time.Time) {
	ctx, cancel := context.WithDeadline(l.ctx, deadline)
	defer cancel()
	l.serve(ctx, l.current, nil)
	l.Workers.Go(l.work) // the stuck read keeps its permit until this call returns
}

// serve reports whether the goroutine still has its lane. If not, it must touch neither the lane nor the read.
func (r *readRun) serve(ctx context.Context, read *pointRead, standby watchdog.Standby) (keepsLane bool) {
	request := read.Request // a stuck goroutine keeps its own
	request.Standby = standby
	err := r.Panics.Do(panics.HTTP, func() error {
		found, err := r.Coordinator.Read(ctx, &request)
		if err != nil {
			return err
		}
		defer found.Release()
		return r.keep(read, found)
	})
	if errors.Is(err, watchdog.ErrTakenOver) {
		return false
	}
	read.Err = err
	return true
}

func (r *readRun) keep(read *pointRead, found *coordinator.ReadResult) error {
	result, err := read.Encode(found.Rows)
	if err != nil {
		return err
	}
	size := int64(len(result))
	before := r.bytes.Add(size) - size
	if before >= int64(r.Bytes) {
		return errResultsFull
	}
	read.Result, read.clock = result, found.Clock
	read.rows = len(found.Rows)
	return nil
}
