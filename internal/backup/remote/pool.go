package remote

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

const (
	probeInterval = 2 * time.Second
	probeTimeout  = 5 * time.Second
	// A node that has failed a request gets none for a while, which doubles up to a limit.
	firstBackoff = 250 * time.Millisecond
	maxBackoff   = 4 * time.Second
)

// pool picks the node for each request. A node is used only while it passes health checks. That
// keeps requests away from advertised addresses that this client cannot reach, and ends those that
// wait for a node which has stopped responding.
type pool struct {
	stop     context.CancelFunc
	checking sync.WaitGroup

	mu    sync.Mutex // guards the fields below, and those of the nodes
	nodes []*node    // the first is the seed
	turn  int        // where the next search begins
}

type node struct {
	url string
	// up ends, with the reason, when the node fails a health check. It is replaced once it passes one.
	up       context.Context
	markDown context.CancelCauseFunc

	inFlight  int
	reads     int // that it serves at a time; 0: it has not said
	failures  int // in a row
	notBefore time.Time
	failure   error // of the last request
}

var errUnchecked = errors.New("not checked yet")

// newPool starts to check the nodes. The seed is known to be up.
func newPool(seed string, others []string, check func(context.Context, string) error) *pool {
	ctx, stop := context.WithCancel(context.Background())
	p := &pool{stop: stop}
	for _, url := range append([]string{seed}, others...) {
		n := &node{url: url}
		n.up, n.markDown = context.WithCancelCause(ctx)
		if url != seed {
			n.markDown(errUnchecked)
		}
		p.nodes = append(p.nodes, n)
		p.checking.Go(func() { p.watch(ctx, n, check) })
	}
	return p
}

func (p *pool) close() {
	p.stop()
	p.checking.Wait()
}

func (p *pool) watch(ctx context.Context, n *node, check func(context.Context, string) error) {
	for {
		probe, cancel := context.WithTimeout(ctx, probeTimeout)
		err := check(probe, n.url)
		cancel()
		p.noteCheck(ctx, n, err)
		if conc.Sleep(ctx, probeInterval) != nil {
			return
		}
	}
}

func (p *pool) noteCheck(ctx context.Context, n *node, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case err != nil:
		n.markDown(err)
	case n.up.Err() != nil:
		n.up, n.markDown = context.WithCancelCause(ctx)
	}
}

// noteReads records how many reads a node says that it serves at a time; 0: it does not say.
func (p *pool) noteReads(url string, reads int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, n := range p.nodes {
		if n.url == url {
			n.reads = min(max(reads, 0), protocol.MaxReads)
		}
	}
}

// available counts the nodes that can take a request, and the reads that keep those busy which have
// named their number: one more each, since a response has to travel.
func (p *pool) available() (nodes, reads int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	for _, n := range p.nodes {
		if !n.usable(now) {
			continue
		}
		nodes++
		if n.reads > 0 {
			reads += n.reads + 1
		}
	}
	return nodes, reads
}

// load is the share of the node's reads that are in flight.
func (n *node) load() float64 { return float64(n.inFlight) / float64(max(n.reads, 1)) }

func (n *node) usable(now time.Time) bool { return n.up.Err() == nil && !now.Before(n.notBefore) }

// use runs a request on the least busy node. If no node is usable, it pauses and returns why.
func (p *pool) use(ctx context.Context, request func(ctx context.Context, url string) error) error {
	n, up, err := p.acquire()
	if err != nil {
		_ = conc.Sleep(ctx, firstBackoff) // the caller looks at ctx
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := context.AfterFunc(up, func() { cancel(context.Cause(up)) })
	defer stop()
	err = request(ctx, n.url)
	p.release(n, err)
	return err
}

func (p *pool) acquire() (best *node, up context.Context, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	p.turn++
	for i := range p.nodes {
		n := p.nodes[(p.turn+i)%len(p.nodes)]
		if n.usable(now) && (best == nil || n.load() < best.load()) {
			best = n
		}
	}
	if best == nil {
		return nil, nil, p.whyNone()
	}
	best.inFlight++
	return best, best.up, nil
}

// whyNone explains that no node is usable: by the failure of one that is up, or else by the seed's.
func (p *pool) whyNone() error {
	for _, n := range p.nodes {
		if n.up.Err() == nil {
			return n.failure
		}
	}
	return context.Cause(p.nodes[0].up)
}

func (p *pool) release(n *node, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n.inFlight--
	if isFinal(err) || errors.Is(err, context.Canceled) {
		n.failures = 0
		return
	}
	n.failure = err
	n.notBefore = time.Now().Add(conc.Backoff(firstBackoff, maxBackoff, n.failures))
	n.failures++
}
