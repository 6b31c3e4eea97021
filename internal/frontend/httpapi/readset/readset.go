// Package readset runs the point reads of one request at the same time, within limits of memory and time.
//
// The reads run on other goroutines than the request's. So one that only this node must answer can run
// inline (ADR 66): if the disk holds it up, another goroutine takes its place, and the request goes on.
//
// Goroutines: Run starts them, and they have finished their work when it returns. One that is stuck in
// the disk ends when the disk responds, and changes nothing.
package readset

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/process/watchdog"
	"github.com/dunlindb/dunlin/internal/process/workers"
)

// The errors of reads that a limit has left out.
var (
	ErrFull = errors.New("the results have reached their limit")
	ErrLate = errors.New("the read did not start in time")
)

// Read is one read, and afterwards its result. Run skips a read that has an error already.
type Read struct {
	Request coordinator.ReadRequest
	// Encode makes the result, which must not refer to the rows.
	Encode func([]coordinator.Row) ([]byte, error)

	Result []byte
	Err    error
	clock  hlc.Timestamp
}

// Coordinator serves reads.
type Coordinator interface {
	Read(context.Context, *coordinator.ReadRequest) (*coordinator.ReadResult, error)
}

// Runner has the limits of one request.
type Runner struct {
	Coordinator Coordinator
	Workers     *workers.Pool
	Panics      *panics.Guard

	AtOnce      int           // reads that run at the same time
	Bytes       int           // of results; the result that exceeds it is the last
	BeginWithin time.Duration // no read begins later
}

// run is one call of Run.
type run struct {
	*Runner
	ctx   context.Context
	reads []Read
	began time.Time

	taken atomic.Int64 // reads
	bytes atomic.Int64 // of results, with those that found no room
	lanes sync.WaitGroup
}

// Run gives each read its result or its error. It returns the latest clock value that a read has
// reported, and the bytes of the results.
func (r *Runner) Run(ctx context.Context, reads []Read) (clock hlc.Timestamp, bytes int) {
	all := &run{Runner: r, ctx: ctx, reads: reads, began: time.Now()}
	all.lanes.Add(r.AtOnce)
	for range r.AtOnce {
		l := &lane{run: all}
		r.Workers.Go(l.work)
	}
	all.lanes.Wait()
	for i := range reads {
		clock = max(clock, reads[i].clock)
		bytes += len(reads[i].Result)
	}
	return clock, bytes
}

// lane serves one read after another, on one goroutine at a time.
type lane struct {
	*run
	current *Read
}

func (l *lane) work() {
	for {
		next := int(l.taken.Add(1)) - 1
		if next >= len(l.reads) {
			l.lanes.Done()
			return
		}
		l.current = &l.reads[next]
		switch {
		case l.current.Err != nil:
		case l.bytes.Load() >= int64(l.Bytes):
			l.current.Err = ErrFull
		case next >= l.AtOnce && time.Since(l.began) > l.BeginWithin:
			l.current.Err = ErrLate
		case !l.serve(l.ctx, l.current, l):
			return
		}
	}
}

// TakeOver implements watchdog.Standby.
func (l *lane) TakeOver(deadline time.Time) {
	ctx, cancel := context.WithDeadline(l.ctx, deadline)
	defer cancel()
	l.serve(ctx, l.current, nil)
	l.Workers.Go(l.work) // the stuck read keeps its permit until this call returns
}

// serve reports whether the goroutine still has its lane. If not, it must touch neither the lane nor the read.
func (r *run) serve(ctx context.Context, read *Read, standby watchdog.Standby) (keepsLane bool) {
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

func (r *run) keep(read *Read, found *coordinator.ReadResult) error {
	result, err := read.Encode(found.Rows)
	if err != nil {
		return err
	}
	size := int64(len(result))
	before := r.bytes.Add(size) - size
	if before >= int64(r.Bytes) {
		return ErrFull
	}
	read.Result, read.clock = result, found.Clock
	return nil
}
