package usage

import (
	"context"
	"math"
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

const (
	// maxWaiting is how many requests of one user wait in Admit. Each has a goroutine and a connection.
	maxWaiting = 256
	// minEstimate is about the smallest row.
	minEstimate = 64
	// typicalBatch stands in for a size that is not known, up to a quarter of a second's share.
	typicalBatch = 1 << 20
	// batchesPerSecond keeps the batches of paced streams small. The debt of all streams together then
	// stays within the horizon, and the user's other requests still get their turns.
	batchesPerSecond = 20
	// repayingShare is the part of the limit that streams use while they defer a debt. The rest pays
	// the debt, which an endless stream would otherwise keep, blocking the user's other writes.
	repayingShare = 0.8
)

// Permits are the shared resources that a request holds.
type Permits interface {
	// Suspend makes them available to other users. False: that is not possible, and nothing has changed.
	Suspend() bool
	// Resume takes them again. After an error the request must end.
	Resume() error
}

// Write is the usage of one request that writes. It belongs to one goroutine. The zero value counts
// and limits nothing.
type Write struct {
	account *Account
	prepaid int      // bytes that Admit has reserved, and Charge has not used yet
	paidTo  *limiter // has those bytes

	paced      bool  // counts among the account's streams
	sincePace  int64 // bytes charged since the last Pace
	defersDebt bool
}

// NewWrite begins a request.
func (a *Account) NewWrite() Write { return Write{account: a} }

func (w *Write) currentLimiter() *limiter {
	if w.account == nil {
		return nil
	}
	return w.account.currentLimiter()
}

// Admit waits for the request's turn, for MaxWait at most. The error is a *LimitError, or that of
// Resume. Close must follow in any case. A negative estimate means that the size is unknown.
//
// A request that cannot wait, as with nil permits, runs up to the horizon ahead of its turn. Refusing
// it would let the user's small requests starve the large ones.
func (w *Write) Admit(ctx context.Context, estimate int64, permits Permits) error {
	l := w.currentLimiter()
	if l == nil {
		return nil
	}
	if estimate < 0 {
		estimate = min(typicalBatch, l.perSecond/4)
	}
	// The estimate only spaces out concurrent requests. It is the client's claim, so it is capped.
	bytes := int(min(max(estimate, minEstimate), l.perSecond, math.MaxInt32))
	wait, admitted := w.reserve(l, bytes)
	if admitted && wait == 0 {
		return nil
	}

	waiting := w.account.waiting.Add(1)
	defer w.account.waiting.Add(-1)
	if waiting <= maxWaiting && permits != nil && permits.Suspend() {
		// The pause before the second try also slows down a client that ignores Retry-After.
		if !admitted && w.sleep(ctx, horizon) {
			wait, admitted = w.reserve(l, bytes)
		}
		admitted = admitted && w.sleep(ctx, wait)
		if err := permits.Resume(); err != nil {
			return err
		}
	}
	if !admitted {
		return w.account.refuse(l)
	}
	return nil
}

func (w *Write) reserve(l *limiter, bytes int) (wait time.Duration, ok bool) {
	wait, ok = l.reserve(bytes)
	if ok {
		w.prepaid = bytes
		w.paidTo = l
	}
	return wait, ok
}

// sleep returns false if ctx has ended first.
func (w *Write) sleep(ctx context.Context, d time.Duration) bool {
	began := time.Now()
	err := conc.Sleep(ctx, d)
	w.account.counters[waitSeconds].Add(time.Since(began).Seconds())
	return err == nil
}

// DeferDebt makes Pace wait only for the stream's own bytes since the previous Pace. A stream that has
// run at full speed would otherwise stall for its whole debt at once.
func (w *Write) DeferDebt() { w.defersDebt = true }

// Pace makes an admitted stream wait until the user's present debt is paid, and returns how many bytes
// the next batch may have. A debt of more than patience is a *LimitError.
func (w *Write) Pace(ctx context.Context, patience time.Duration, permits Permits) (batchBytes int64, err error) {
	l := w.currentLimiter()
	if l == nil {
		return math.MaxInt64, nil
	}
	if !w.paced {
		w.paced = true
		w.sincePace = 0
		w.account.streams.Add(1)
	}
	w.refund() // a stream pays as it goes, and must not wait for its own estimate
	owed := l.debt.Owed()
	if w.defersDebt {
		perSecond := repayingShare * float64(l.perSecond) / float64(w.account.streams.Load())
		owed = min(owed, time.Duration(float64(w.sincePace)/perSecond*float64(time.Second)))
	}
	w.sincePace = 0
	if owed > patience {
		return 0, w.account.refuse(l)
	}
	if owed > 0 && permits.Suspend() {
		// Sleeping in steps lets a change of the limit end a long wait.
		for owed > 0 && w.currentLimiter() == l && w.sleep(ctx, min(owed, horizon)) {
			owed -= horizon
		}
		err = permits.Resume()
		if err == nil {
			err = context.Cause(ctx)
		}
	}
	return l.perSecond / batchesPerSecond / w.account.streams.Load(), err
}

// Charge counts rows that the request submits, and adds their bytes to the user's debt. It never waits.
func (w *Write) Charge(rows, bytes int) {
	if w.account == nil {
		return
	}
	w.account.counters[writtenRows].Add(float64(rows))
	w.account.counters[writtenBytes].Add(float64(bytes))
	w.sincePace += int64(bytes)
	covered := min(bytes, w.prepaid)
	w.prepaid -= covered
	if l := w.currentLimiter(); l != nil {
		l.spend(bytes - covered)
	}
}

// Close ends the request.
func (w *Write) Close() {
	w.refund()
	if w.paced {
		w.paced = false
		w.account.streams.Add(-1)
	}
}

// refund returns the part of the estimate that the request has not used.
func (w *Write) refund() {
	if w.prepaid > 0 {
		w.paidTo.spend(-w.prepaid)
		w.prepaid = 0
	}
}
