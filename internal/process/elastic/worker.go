package elastic

import "time"

// rowsPerLook is how much work is done between two looks at the clock. A look costs a tenth of a
// small row.
const rowsPerLook = 32

// Worker cuts the work of one goroutine into slices. A nil Worker never waits.
//
// The goroutine must hold no lock that requests need, since requests would then wait for each other.
type Worker struct {
	backlog func() float64
	busy    func() bool // requestsArrive, or a test's
	wait    func()      // awaitIdle, or a test's
	quota   *quota      // nil: the process has none

	rows   int           // since the last look at the clock
	slice  time.Duration // the length of the present slice
	ends   time.Time     // of the present slice; zero before the first look
	waited time.Duration // in all
}

// NewWorker returns a Worker for one goroutine at a time. backlog says how far its work is behind,
// from 0 to 1, and must not block. At 1, the Worker no longer gives way. nil is always 0.
func NewWorker(backlog func() float64) *Worker {
	return &Worker{backlog: backlog, busy: requestsArrive, wait: awaitIdle, quota: processQuota.Load(), slice: sliceMin}
}

// Did counts work that is worth so many small rows. If the slice is over and requests are arriving,
// Did gives way before it returns. Work that ends within its first slice never waits.
func (w *Worker) Did(rows int) {
	if w == nil {
		return
	}
	w.rows += rows
	if w.rows >= rowsPerLook {
		w.look()
	}
}

// DidBlock is Did for a block of a file, or another piece of work that is worth a look at the clock.
func (w *Worker) DidBlock() { w.Did(rowsPerLook) }

// Waited is how long the Worker has given way so far. Whoever measures work by its duration takes
// that time out.
func (w *Worker) Waited() time.Duration {
	if w == nil {
		return 0
	}
	return w.waited
}

func (w *Worker) look() {
	w.rows = 0
	if w.ends.IsZero() {
		w.ends = time.Now().Add(w.slice)
		return
	}
	if time.Until(w.ends) > 0 {
		return
	}
	backlog := 0.0
	if w.backlog != nil {
		backlog = w.backlog()
	}
	began := time.Now()
	if backlog >= 1 || !w.busy() {
		w.ends = began.Add(sliceIdle)
		return
	}
	if w.quota != nil {
		overrun := min(began.Sub(w.ends), waitMax) // beyond that, the goroutine has rather waited than worked
		time.Sleep(w.quota.charge(w.slice+overrun, backlog))
		w.waited += time.Since(began)
		began = time.Now() // nextSlice must not pay this pause back
	}
	w.wait()
	now := time.Now()
	w.waited += now.Sub(began)
	w.slice = nextSlice(w.slice, now.Sub(began), backlog)
	w.ends = now.Add(w.slice)
}
