package bounds

import (
	"context"
	"sync"
	"time"
)

// Turns holds costly work to a quarter of the cores: what anybody can ask for before it is
// known who that is, such as handshakes. Parties take turns, however many of each wait.
type Turns struct {
	what    string
	stretch float64        // how many times its length a piece of work keeps its worker
	workers chan time.Time // each: from when on it is free

	mu      sync.Mutex // guards the fields below
	parties map[string]*line
	waiting int
}

// line is those of a party that wait. One of them at a time waits for a worker.
type line struct {
	first   chan struct{} // one slot
	waiting int
}

const (
	turnsWaiting  = 4096
	turnsPatience = 9 * time.Second
)

// NewTurns makes them for a machine of so many cores; what is done is for errors.
func NewTurns(what string, cores int) *Turns {
	workers := max(1, cores/4)
	t := &Turns{what: what, stretch: 4 * float64(workers) / float64(cores), workers: make(chan time.Time, workers), parties: map[string]*line{}}
	for range workers {
		t.workers <- time.Time{}
	}
	return t
}

// Do waits for a party's turn, and calls work, which returns what it costs. The error is a
// *FullError, or why ctx ended.
func (t *Turns) Do(ctx context.Context, name string, work func() time.Duration) error {
	full := &FullError{What: t.what, Size: int64(cap(t.workers))}
	p := t.enter(name)
	if p == nil {
		return full
	}
	defer t.leave(name, p)
	ctx, cancel := context.WithTimeoutCause(ctx, turnsPatience, full)
	defer cancel()
	select {
	case p.first <- struct{}{}:
		defer func() { <-p.first }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	select {
	case free := <-t.workers:
		time.Sleep(time.Until(free))
		began := time.Now()
		t.workers <- began.Add(time.Duration(float64(work()) * t.stretch))
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// enter counts one more who waits; nil: there is no room. A party leaves as much as it takes.
func (t *Turns) enter(name string) *line {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.parties[name]
	if p == nil {
		p = &line{first: make(chan struct{}, 1)}
	}
	if p.waiting >= turnsWaiting-t.waiting {
		return nil
	}
	t.parties[name] = p
	t.waiting++
	p.waiting++
	return p
}

func (t *Turns) leave(name string, p *line) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.waiting--
	if p.waiting--; p.waiting == 0 {
		delete(t.parties, name)
	}
}
