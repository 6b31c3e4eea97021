package bounds

import (
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Holder is what holds parts of bounds: a request, or a connection. At any time
// the node is at work for it, or it waits for its client.
type Holder struct {
	address string
	party   string        // whose share it counts in: its address, or its user
	place   *Bound        // of a connection; its mutex guards party
	named   atomic.Bool   // a connection's party is a user
	endless atomic.Bool   // it may be ended while the node is at work for it
	request bool          // and no connection
	conn    *Holder       // of a request: its connection; nil: unknown
	asked   atomic.Bool   // a request came
	shard   atomic.Uint32 // selects its shard of each bound; 0: not chosen yet
	central atomic.Bool   // some bound has counted it outside the shards

	mu     sync.Mutex // guards the fields below
	stop   func()
	work   int           // what the node does for it; 0: it waits for its client
	since  time.Time     // when that began
	waited time.Duration // before that, in all; of a request
	why    error         // it was ended
	ended  chan struct{} // closed when stop has returned
	taken  []*Bound      // that Close has to leave
	over   bool          // closed
	two    [2]*Bound     // where taken begins
}

// NewHolder makes a request's holder; the node is at work for it. If it is ended,
// stop must interrupt what waits for the client. Close must follow.
func NewHolder(r *http.Request, stop func()) *Holder {
	h := &Holder{stop: stop, request: true, since: time.Now()}
	h.asked.Store(true)
	if c, ok := r.Context().Value(connKey{}).(*Holder); ok {
		h.conn, h.address = c, c.address
		c.asked.Store(true)
	} else {
		h.address = hostOf(r.RemoteAddr)
	}
	h.party = h.address
	_ = h.Work() // it cannot have been ended yet
	return h
}

// For counts a request that holds nothing yet in the share of a user, and its connection too if
// this is the first user on it.
func (h *Holder) For(user string) {
	h.party = user
	if c := h.conn; c != nil && !c.named.Load() && c.named.CompareAndSwap(false, true) {
		c.place.move(c, h.party)
	}
}

// Endless says that a request never ends by itself, and loses nothing if it is ended. That may
// then happen at any time, while its party has more than half and others wait.
func (h *Holder) Endless() { h.endless.Store(true) }

func hostOf(address string) string {
	if host, _, err := net.SplitHostPort(address); err == nil {
		return host
	}
	return address
}

// OnEnd replaces the function that interrupts what waits for the client.
func (h *Holder) OnEnd(stop func()) {
	h.mu.Lock()
	h.stop = stop
	h.mu.Unlock()
}

// Work says that the node does something more for the holder. The error says that
// it was ended: the client should be told.
func (h *Holder) Work() error {
	h.mu.Lock()
	h.work++
	begins, why, ended := h.work == 1, h.why, h.ended
	if begins && h.request {
		h.waited += time.Since(h.since)
	}
	h.mu.Unlock()
	if begins && h.conn != nil {
		_ = h.conn.Work() // the connection itself will fail if it was ended
	}
	if why != nil {
		<-ended // what stop does must not hit what comes next
	}
	return why
}

// Wait says that the node is done with something, and waits for the client if there
// is nothing else to do.
func (h *Holder) Wait() {
	h.mu.Lock()
	h.work--
	ends := h.work == 0
	if ends {
		h.since = time.Now()
	}
	h.mu.Unlock()
	if ends && h.conn != nil {
		h.conn.Wait()
	}
}

// Waited returns how long a request has waited for its client, in the waits that have ended.
func (h *Holder) Waited() time.Duration {
	_, before, _ := h.waits()
	return before
}

// waits tells since when the holder has waited for its client, if it does, and how long a
// request had waited before.
func (h *Holder) waits() (since time.Time, before time.Duration, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.since, h.waited, h.work <= 0 && h.why == nil && !h.over
}

// running reports whether the holder is neither ended nor closed.
func (h *Holder) running() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.why == nil && !h.over
}

// end marks a holder that still waits for its client, or is endless; then halt must follow.
func (h *Holder) end(why error) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.work > 0 && !h.endless.Load() || h.why != nil || h.over {
		return false
	}
	h.why, h.ended = why, make(chan struct{})
	return true
}

// halt interrupts what waits for the client of a holder that was ended.
func (h *Holder) halt() {
	h.mu.Lock()
	stop := h.stop
	h.mu.Unlock()
	if stop != nil {
		stop()
	}
	close(h.ended)
}

// Close gives back all that is held, and what is taken later.
func (h *Holder) Close() {
	h.mu.Lock()
	working, ended, taken := h.work > 0, h.ended, h.taken
	h.work, h.over = 0, true
	h.mu.Unlock()
	if working && h.conn != nil {
		h.conn.Wait()
	}
	if ended != nil {
		<-ended
	}
	for _, b := range taken {
		b.leave(h)
	}
}

// took notes that Close has to leave a bound.
func (h *Holder) took(b *Bound) {
	h.mu.Lock()
	over := h.over
	if h.taken == nil {
		h.taken = h.two[:0]
	}
	if !over && !slices.Contains(h.taken, b) {
		h.taken = append(h.taken, b)
	}
	h.mu.Unlock()
	if over {
		b.leave(h)
	}
}

// Body returns a request's body whose reads are waits for the client. Nothing else
// may be done for the request meanwhile.
func (h *Holder) Body(body io.ReadCloser) io.ReadCloser { return &awaited{body, h} }

type awaited struct {
	io.ReadCloser
	holder *Holder
}

func (a *awaited) Read(p []byte) (int, error) {
	a.holder.Wait()
	n, err := a.ReadCloser.Read(p)
	if ended := a.holder.Work(); ended != nil {
		return 0, ended
	}
	return n, err
}
