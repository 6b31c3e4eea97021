package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

// Mode is what the workers do.
type Mode string

// The modes.
const (
	Write Mode = "write"
	Read  Mode = "read"  // a page: the newest events of a stream
	Get   Mode = "get"   // one event by its id
	Mixed Mode = "mixed" // every second operation reads a page
)

var modes = []Mode{Write, Read, Get, Mixed}

// Config is one run.
type Config struct {
	Mode      Mode
	Clients   int           // workers
	Batch     int           // events a write
	Duration  time.Duration // of the measurement
	Rate      float64       // operations per second in all; 0: as fast as answers come
	ValueSize int           // bytes of an event's data
	Streams   int           // events are spread over so many streams
	ReadLimit int           // events a read asks for
	Seed      uint64
	// CPU tells the CPU time that all servers have taken so far; nil: it is not measured.
	CPU func(context.Context) (time.Duration, error)
}

// DefaultConfig is a write load of 64 clients for 30 seconds.
func DefaultConfig() Config {
	return Config{
		Mode: Write, Clients: 64, Batch: 1, Duration: 30 * time.Second,
		ValueSize: 256, Streams: 1000, ReadLimit: 100, Seed: 1,
	}
}

// Validate names what is wrong with a configuration.
func (c Config) Validate() error {
	switch {
	case !slices.Contains(modes, c.Mode):
		return fmt.Errorf("bench: mode is %q: give write, read, get or mixed", c.Mode)
	case c.Clients < 1 || c.Clients > 100_000:
		return fmt.Errorf("bench: clients is %d: give 1 to 100000", c.Clients)
	case c.Batch < 1 || c.Batch > 10_000:
		return fmt.Errorf("bench: batch is %d: give 1 to 10000", c.Batch)
	case c.Duration <= 0:
		return fmt.Errorf("bench: duration is %s: give more than 0", c.Duration)
	case c.Rate < 0:
		return fmt.Errorf("bench: rate is %g: give operations per second, or 0", c.Rate)
	case c.ValueSize < 2 || c.ValueSize > 1<<20:
		return fmt.Errorf("bench: value size is %d: give 2 to 1048576 bytes", c.ValueSize)
	case c.Streams < 1:
		return fmt.Errorf("bench: streams is %d: give at least 1", c.Streams)
	case c.ReadLimit < 1:
		return fmt.Errorf("bench: read limit is %d: give at least 1", c.ReadLimit)
	}
	return nil
}

// Target is the system under load. Its methods are called concurrently.
type Target interface {
	// Append writes the events' data to a stream in one request and returns
	// how many were acknowledged.
	Append(ctx context.Context, stream string, data [][]byte) (acknowledged int, err error)
	// Read reads the newest events of a stream and returns how many there were.
	Read(ctx context.Context, stream string, limit int) (events int, err error)
	// IDs returns the ids of some events of a stream.
	IDs(ctx context.Context, stream string) ([]string, error)
	// Get reads one event by its id.
	Get(ctx context.Context, stream, id string) error
	// Kind names an error's kind for the report: "503 unavailable", "timeout".
	Kind(err error) string
}

// Progress hears, about twice a second, how far a run is. It may be nil.
type Progress func(elapsed time.Duration, operations int64)

// Run drives the target until the duration has passed or ctx ends.
func Run(ctx context.Context, cfg Config, target Target, progress Progress) (Result, error) {
	if err := cfg.Validate(); err != nil {
		return Result{}, err
	}
	r := &run{cfg: cfg, target: target}
	if cfg.Mode == Get {
		if err := r.findEvents(ctx); err != nil {
			return Result{}, err
		}
	}
	if cfg.CPU == nil {
		cfg.CPU = func(context.Context) (time.Duration, error) { return 0, nil }
	}
	before, err := cfg.CPU(ctx)
	if err != nil {
		return Result{}, err
	}
	workers := r.drive(ctx, progress)
	took := time.Since(r.start)
	after, err := cfg.CPU(context.WithoutCancel(ctx)) // a run that was stopped has a result too
	if err != nil {
		return Result{}, err
	}
	return r.result(workers, took, after-before), nil
}

// drive has the workers at work until the duration has passed or ctx ends.
func (r *run) drive(ctx context.Context, progress Progress) []*worker {
	ctx, cancel := context.WithTimeout(ctx, r.cfg.Duration)
	defer cancel()
	r.start = time.Now()
	workers := make([]*worker, r.cfg.Clients)
	var wg sync.WaitGroup
	for i := range workers {
		w := newWorker(r, i)
		workers[i] = w
		wg.Go(func() { w.work(ctx) })
	}
	wg.Go(func() { r.report(ctx, progress) })
	wg.Wait()
	return workers
}

// run is what the workers of one run share.
type run struct {
	cfg    Config
	target Target
	start  time.Time
	events []stored     // to be read by id
	due    atomic.Int64 // operations handed out, for the open loop
	done   atomic.Int64 // operations finished, for progress
}

// next waits until the worker's next operation is due and returns that moment;
// ok is false when the run is over.
func (r *run) next(ctx context.Context) (due time.Time, ok bool) {
	if r.cfg.Rate == 0 {
		return time.Now(), ctx.Err() == nil
	}
	n := r.due.Add(1) - 1
	due = r.start.Add(time.Duration(float64(n) / r.cfg.Rate * float64(time.Second)))
	return due, conc.Sleep(ctx, time.Until(due)) == nil
}

func (r *run) report(ctx context.Context, progress Progress) {
	ticker := time.NewTicker(500 * time.Millisecond)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			if progress != nil {
				progress(time.Since(r.start), r.done.Load())
			}
		}
	}
}

// worker is one client: it has at most one request in flight.
type worker struct {
	run     *run
	rand    *rand.Rand
	data    [][]byte
	reads   recording
	writes  recording
	errors  map[string]int64
	reasons map[string]string // the first error of each kind
	turn    int
}

func newWorker(r *run, number int) *worker {
	w := &worker{
		run: r, turn: number, errors: map[string]int64{}, reasons: map[string]string{},
		rand:  rand.New(rand.NewPCG(r.cfg.Seed, uint64(number))),
		reads: newRecording(), writes: newRecording(),
	}
	for range r.cfg.Batch {
		w.data = append(w.data, make([]byte, r.cfg.ValueSize))
	}
	return w
}

// fill makes a JSON string of new text. No event's text repeats another's: tables would
// shrink to a tenth of what they are with real events, and make every figure too good.
func fill(data []byte, random *rand.Rand) {
	const letters = "abcdefghijklmnopqrstuvwxyz0123456789 /.:-=ABCDEFGHIJKLMNOPQRSTUV"
	var bits uint64
	for i := range data {
		if i%10 == 0 { // each letter takes 6 bits
			bits = random.Uint64()
		}
		data[i] = letters[bits%64]
		bits /= 64
	}
	data[0], data[len(data)-1] = '"', '"'
}

func (w *worker) work(ctx context.Context) {
	for {
		due, ok := w.run.next(ctx)
		if !ok {
			return
		}
		w.turn++
		stream := streamName(w.rand.IntN(w.run.cfg.Streams))
		switch mode := w.run.cfg.Mode; {
		case mode == Get:
			ev := &w.run.events[w.rand.IntN(len(w.run.events))]
			err := w.run.target.Get(ctx, streamName(ev.stream), ev.id)
			w.record(ctx, &w.reads, due, 1, err)
		case mode == Read || mode == Mixed && w.turn%2 == 0:
			events, err := w.run.target.Read(ctx, stream, w.run.cfg.ReadLimit)
			w.record(ctx, &w.reads, due, events, err)
		default:
			for _, data := range w.data {
				fill(data, w.rand)
			}
			events, err := w.run.target.Append(ctx, stream, w.data)
			w.record(ctx, &w.writes, due, events, err)
		}
	}
}

func streamName(number int) string { return fmt.Sprintf("bench/%d", number) }

// record files one operation. What the end of the run cut off is not counted.
func (w *worker) record(ctx context.Context, into *recording, due time.Time, events int, err error) {
	if err != nil && ctx.Err() != nil && (errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)) {
		return
	}
	w.run.done.Add(1)
	if err != nil { // quick refusals would make a failing cluster look fast
		into.failed++
		kind := w.run.target.Kind(err)
		if w.errors[kind] == 0 {
			w.reasons[kind] = err.Error()
		}
		w.errors[kind]++
		return
	}
	into.add(time.Since(due), events)
}
