package client

import (
	"context"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/client/nodehttp"
)

// clockFor is how long a node's word on the time is relied on. It is well below the skew
// that nodes accept, should their clock stand still meanwhile (it was set back).
const clockFor = 2 * time.Second

// askTimeout bounds one question for the time: a node that hangs is left for another.
const askTimeout = 5 * time.Second

// askQuick is how soon an answer is to be there, else the question is put again, up to
// askTries times in all.
const (
	askQuick = 250 * time.Millisecond
	askTries = 3
)

// clock is the cluster's clock as far as this client knows it, in microseconds. The
// client's own wall clock says nothing about it: a write stamped by one that is slow
// would be acknowledged and hidden by what was there before.
type clock struct {
	mu   sync.Mutex // guards the fields below, and what nodes have told
	seen int64      // the largest Dunlin-Clock of any answer
	last int64      // the last timestamp that was given to a write
}

// told is what a node has said of its clock. Nodes' clocks differ, so a write goes first to
// the node by whose clock it is stamped: that one tells the others how late it is. Through
// another one whose clock is behind, what is written next, by whomever, could be hidden.
type told struct {
	value int64
	heard time.Time // when that was
	wall  time.Time // the same without the monotonic reading
	renew time.Time // one of the writes from here on asks again
	until time.Time // value is relied on; from here on all writes ask
}

// readClock takes the clock that an answer carries; 0: it has none.
func readClock(h http.Header) int64 {
	value, err := strconv.ParseInt(h.Get("Dunlin-Clock"), 10, 64)
	if err != nil {
		return 0
	}
	return value
}

// observe keeps the largest value that any node has told.
func (c *clock) observe(value int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen = max(c.seen, value)
}

// session is what the next request brings; 0: nothing.
func (c *clock) session() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.seen
}

// hear takes the answer to a question for the time. Only this sets the clock: other
// answers also show what clients have stamped. The error is that the node does not tell.
func (c *clock) hear(n *node, resp *http.Response) error {
	value := readClock(resp.Header)
	switch {
	case value == 0 && resp.StatusCode >= 400:
		return newProblem(resp.StatusCode, resp.Header, nil)
	case value == 0:
		return &Problem{Status: http.StatusServiceUnavailable, Title: "The node did not report its clock",
			Detail: "the node cannot timestamp writes: it has not joined a cluster yet, or its clock is skewed"}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	n.told = told{value: value, heard: now, wall: now.Round(0), renew: now.Add(clockFor / 2), until: now.Add(clockFor)}
	return nil
}

// stamp gives a write its timestamp: the time of a node, and above everything that this
// client has seen or stamped. false: the node must be asked first.
func (c *clock) stamp(n *node, now time.Time) (ts int64, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := &n.told
	age := now.Sub(t.heard)
	slept := (now.Round(0).Sub(t.wall) - age).Abs() > clockFor/2 // the monotonic clock stands still meanwhile
	if slept || !now.Before(t.renew) {
		t.renew = t.until // the others do not wait for this one
		return 0, false
	}
	c.last = max(t.value+age.Microseconds(), c.seen+1, c.last+1)
	return c.last, true
}

// forgetSession drops what is sent with requests, and reports whether there was any.
func (c *clock) forgetSession() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := c.seen != 0
	c.seen = 0
	return known
}

// forget drops everything.
func (c *clock) forget(nodes []*node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen, c.last = 0, 0
	for _, n := range nodes {
		n.told = told{}
	}
}

// at returns what a node's clock showed at a moment of this process; false: the node has not told.
func (c *clock) at(n *node, moment time.Time) (time.Time, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.UnixMicro(n.told.value).Add(moment.Sub(n.told.heard)), n.told.value != 0
}

func clockRequest(first *node) *request {
	return &request{method: http.MethodHead, path: "/v1/openapi.yaml", clock: true, first: first}
}

// ask asks a node for the time. It counts from when the answer is there, however long the
// node took: a clock that is ahead hides what others write later. One that came late may
// have waited for this process, and be old.
func (c *Client) ask(n *node, r *request, req *http.Request) error {
	for try := 1; ; try++ {
		sent := time.Now()
		resp, err := c.send(n, r, req)
		if err != nil {
			return err
		}
		resp.Body.Close()
		if time.Since(sent) < askQuick || try == askTries {
			return c.clock.hear(n, resp)
		}
	}
}

// timestamp is for a write that may be tried several times, first at the node that is
// returned. It asks that for the time if it was not asked lately. It begins with a preferred node,
// unless that is nil.
func (c *Client) timestamp(ctx context.Context, preferred *node) (int64, *node, error) {
	if preferred == nil {
		preferred = c.pick()
	}
	question := clockRequest(preferred)
	for {
		n := question.first
		if ts, ok := c.clock.stamp(n, time.Now()); ok {
			return ts, n, nil
		}
		c.awaitLookup(ctx, n)
		if _, err := c.do(ctx, question); err != nil {
			return 0, nil, err
		}
	}
}

// awaitLookup gives the first lookup of a node's name the time of an ordinary attempt. With a dead
// name server, it takes longer than askTimeout.
func (c *Client) awaitLookup(ctx context.Context, n *node) {
	t, ok := c.cfg.HTTP.Transport.(*nodehttp.Transport)
	if !ok { // a program's own transport may leave names to a proxy
		return
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.Timeout)
	defer cancel()
	t.Resolver.Await(ctx, n.url)
}
