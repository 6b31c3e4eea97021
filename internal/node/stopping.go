package node

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/diagnose/diskwatch"
)

const (
	// stopMargin is how much longer than stop_timeout a stop may take. With the defaults that makes
	// 45 s after shutdown.delay, which is within the grace periods of all that is in deploy/.
	stopMargin = 30 * time.Second
	// stopLogEvery is how often a stop says what it waits for.
	stopLogEvery = 10 * time.Second
)

// ErrStopOverdue is in the error that Env.Fatal hears when a stop exceeds its limit.
var ErrStopOverdue = errors.New("the node could not finish stopping")

// stopWatch reports a stop that takes long, and ends the process if the stop exceeds its limit.
// Nothing can interrupt a goroutine that waits for a hung disk, so the stop cannot end by itself. To
// the stores that exit is a crash, which loses no acknowledged write.
type stopWatch struct {
	limit time.Duration
	disk  *diskwatch.Watch
	log   *slog.Logger
	fatal func(error)

	awaited atomic.Pointer[string]
	once    sync.Once
	done    chan struct{}
	running sync.WaitGroup
}

func (n *Node) newStopWatch() *stopWatch {
	w := &stopWatch{limit: n.cfg.StopTimeout + stopMargin, disk: n.diskWatch, log: n.log, fatal: n.env.Fatal, done: make(chan struct{})}
	w.await("the start")
	return w
}

// await names the part that the stop now waits for.
func (w *stopWatch) await(part string) { w.awaited.Store(&part) }

// begin starts the clock, unless it is running.
func (w *stopWatch) begin() {
	w.once.Do(func() {
		w.running.Go(w.report)
		w.running.Go(w.enforce) // apart from report, whose log may be on the disk that hangs
	})
}

// end follows begin, once the node has stopped.
func (w *stopWatch) end() {
	close(w.done)
	w.running.Wait()
}

func (w *stopWatch) report() {
	for took := stopLogEvery; took < w.limit && w.outlasts(stopLogEvery); took += stopLogEvery {
		w.log.Warn("still stopping", "waiting_for", w.obstacle(), "took", took, "exits_in", w.limit-took)
	}
}

func (w *stopWatch) enforce() {
	if w.outlasts(w.limit) {
		w.fatal(fmt.Errorf("%w within %s (stop_timeout plus %s): it waits for %s", ErrStopOverdue, w.limit, stopMargin, w.obstacle()))
	}
}

// outlasts reports whether the node is still stopping after d.
func (w *stopWatch) outlasts(d time.Duration) bool {
	select {
	case <-w.done:
		return false
	case <-time.After(d):
		return true
	}
}

// obstacle reads like "storage; the sync of /data/rows/000012.log has been pending for 12s".
func (w *stopWatch) obstacle() string {
	part := *w.awaited.Load()
	oldest := w.disk.Oldest()
	if oldest.Took < diskwatch.SlowAfter {
		return part
	}
	return fmt.Sprintf("%s; the %s has been pending for %s", part, oldest.Operation, oldest.Took.Round(time.Second))
}
