package client

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync/atomic"
	"time"
)

// A dead node refuses a connection at once, so callers may try that node again soon. A silent node, as
// after a power cut, would cost a timeout each time. So callers avoid a silent node until it has
// responded, and a probe does the waiting.
const (
	// avoidFor is how long after a failure a node gets no probe, and no request that another node can serve.
	avoidFor = time.Second
	// silentAfter is the wait from which any failure counts as silence. For example, a pulled cable
	// may end a dial with "no route to host" before its timeout.
	silentAfter = time.Second
)

// node is one node of the cluster, as this client sees it.
type node struct {
	url    string
	avoid  atomic.Int64          // Unix nanoseconds until which others are preferred
	silent atomic.Bool           // a request has waited in vain, and no response has come since
	probe  atomic.Pointer[probe] // nil unless one is in flight
	served atomic.Uint64         // requests that have succeeded, without those for the time
	told   told                  // guarded by the client's clock
}

// failed takes the error of a request that has had no whole response.
func (n *node) failed(err error, waited time.Duration) {
	netErr, ok := errors.AsType[net.Error](err)
	timedOut := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, errSilent) || (ok && netErr.Timeout())
	switch {
	case timedOut || waited >= silentAfter:
		n.fellSilent()
	case !errors.Is(err, context.Canceled):
		n.shun()
	}
}

// shun prefers other nodes for a while.
func (n *node) shun() { n.avoid.Store(time.Now().Add(avoidFor).UnixNano()) }

func (n *node) fellSilent() {
	n.shun()
	n.silent.Store(true)
}

func (n *node) responded() {
	n.avoid.Store(0)
	n.silent.Store(false)
}

func (n *node) avoided(now time.Time) bool { return n.silent.Load() || n.avoid.Load() > now.UnixNano() }

// rank orders the nodes for a call's next attempt; 0 is best. A call tries each node once, because an
// avoided node may be back. Further attempts go to the nodes that respond, whose errors say most.
func (n *node) rank(now time.Time, tried bool) int {
	switch avoided := n.avoided(now); {
	case tried && avoided:
		return 4
	case tried:
		return 3
	case n.silent.Load():
		return 2
	case avoided:
		return 1
	}
	return 0
}

// nodeSet is the nodes that a call has tried.
type nodeSet []*node

func (s *nodeSet) add(n *node) {
	if !slices.Contains(*s, n) {
		*s = append(*s, n)
	}
}

// pick returns the next node of the round, of those with the best rank.
func (c *Client) pick(tried ...*node) *node {
	now := time.Now()
	turn := int(c.next.Add(1) % uint32(len(c.nodes)))
	var best *node
	var bestRank, skipped int
	for i := range c.nodes {
		n := c.nodes[(turn+i)%len(c.nodes)]
		rank := n.rank(now, slices.Contains(tried, n))
		if best == nil || rank < bestRank {
			best, bestRank, skipped = n, rank, i
		}
		if rank == 0 {
			break
		}
	}
	c.next.Add(uint32(skipped)) // or the node after an avoided node would get two shares
	return best
}

// probe is a request to a silent node for which no caller waits. Its goroutine ends after askTimeout,
// or with Client.Close.
type probe struct {
	cancel context.CancelFunc
	done   chan struct{}
}

// probeOthers starts the probes that are due while a caller's request goes to the chosen node. So an
// idle client sends nothing.
func (c *Client) probeOthers(ctx context.Context, chosen *node) {
	for _, n := range c.nodes {
		if n != chosen && n.silent.Load() && n.probe.Load() == nil && n.avoid.Load() <= time.Now().UnixNano() {
			c.startProbe(ctx, n)
		}
	}
}

// startProbe keeps the values of the caller's context, from which Config.HTTP may take credentials.
func (c *Client) startProbe(ctx context.Context, n *node) {
	question := clockRequest(n)
	ctx, cancel := c.attemptContext(untraced{context.WithoutCancel(ctx)}, question)
	p := &probe{cancel: cancel, done: make(chan struct{})}
	req, err := c.newRequest(ctx, n, question, http.NoBody)
	if err != nil || !n.probe.CompareAndSwap(nil, p) {
		cancel()
		return
	}
	go func() {
		defer close(p.done)
		defer n.probe.Store(nil)
		defer cancel()
		if resp, err := c.send(n, question, req); err == nil { // send notes the result
			resp.Body.Close()
		}
	}()
}

func (n *node) stopProbe() {
	if p := n.probe.Load(); p != nil {
		p.cancel()
		<-p.done
	}
}

// untraced hides a caller's trace, which would take a probe for the caller's own request.
type untraced struct{ context.Context }

// Value implements context.Context.
func (u untraced) Value(key any) any {
	value := u.Context.Value(key)
	if _, isTrace := value.(*httptrace.ClientTrace); isTrace {
		return nil
	}
	return value
}
