package catalog

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// joinQueueMax limits the join requests that a member holds open. Each has one of the
// transport's connections for unauthenticated peers, which closes the oldest when they run out.
const joinQueueMax = 64

// joinQueue holds the requests of nodes that have proven a token and wait to become members.
//
// Planning a join is expensive, and it is done inside a proposal, of which a node makes one at a
// time. If each request proposed for itself, the plans of those that cannot join yet would keep
// the current change from being advanced. So only the request that has the turn proposes, and
// it takes along as many of the others as one change allows.
type joinQueue struct {
	turn slot

	mu       sync.Mutex // guards requests
	requests []*joinRequest
}

// add queues a request, unless the queue is full.
func (q *joinQueue) add(req *joinRequest) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.requests) >= joinQueueMax {
		return false
	}
	q.requests = append(q.requests, req)
	return true
}

func (q *joinQueue) remove(req *joinRequest) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.requests = slices.DeleteFunc(q.requests, func(r *joinRequest) bool { return r == req })
}

func (q *joinQueue) list() []*joinRequest {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.Clone(q.requests)
}

// enqueue returns once a node is a member. If its turn does not come within the time of a call,
// the error is of kindWait, and the node asks again.
func (js *joinServer) enqueue(ctx context.Context, req *joinRequest) error {
	if !js.queue.add(req) {
		return js.errWait()
	}
	defer js.queue.remove(req)
	queued, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	for {
		changed := js.local.nextVersion() // before the look, so that no version is missed
		if js.hasJoined(req) {
			return nil
		}
		select {
		case <-changed: // it may be in another request's batch
		case <-queued.Done():
			return js.errWait()
		case js.queue.turn <- struct{}{}:
			defer js.queue.turn.release()
			return js.proposeJoin(ctx, queued, req)
		}
	}
}

func (js *joinServer) hasJoined(req *joinRequest) bool {
	m, ok := js.local.current().doc.Member(req.Member.ID)
	return ok && m.Key == req.Member.Key
}

// proposeJoin proposes the request that has the turn. Until queued ends it waits for the end of
// a change that the node cannot join.
func (js *joinServer) proposeJoin(ctx, queued context.Context, req *joinRequest) error {
	for {
		var added atomic.Pointer[[]ring.Member] // another proposal of this node may call the change
		err := js.proposer.Propose(ctx, func(d document.Document) (document.Document, error) {
			members := len(d.Layout.Members)
			next, err := js.withJoiners(d, req)
			if err == nil {
				added.Store(new(next.Layout.Members[members:]))
			}
			return next, err
		})
		if batch := added.Load(); batch != nil {
			js.reportJoined(*batch)
		}
		if !errors.Is(err, ring.ErrChanging) {
			return err
		}
		if !js.local.awaitStableLayout(queued) {
			return js.errWait()
		}
	}
}

// withJoiners is the change that adds the node of a request, and queued ones with it.
func (js *joinServer) withJoiners(d document.Document, req *joinRequest) (document.Document, error) {
	if err := d.CheckReader(req.Member.ID, req.Format); err != nil { // the cluster may be upgraded by now
		return d, err
	}
	var waiting []ring.Member
	for _, r := range js.queue.list() {
		if (r.Together > 1) == (req.Together > 1) && d.CheckReader(r.Member.ID, r.Format) == nil {
			waiting = append(waiting, r.Member)
		}
	}
	return document.WithMembers(d, req.Member, req.Together, waiting)
}

// reportJoined audits and logs those nodes of a proposed batch that are members now. Their own
// requests cannot: they may have ended while the batch was decided.
func (js *joinServer) reportJoined(batch []ring.Member) {
	d := js.local.current().doc
	for _, m := range batch {
		if _, ok := d.Member(m.ID); ok {
			js.onJoin(m, nil)
			js.log.Info("member joined", "member", m.ID, "address", m.Internode, "zone", m.Zone, "version", d.Number)
		}
	}
}

// errWait tells a joiner what it is waiting for.
func (js *joinServer) errWait() error {
	d, waiting := js.local.current().doc, len(js.queue.list())
	const advice = "this node keeps retrying; dunlin layout status shows the progress"
	if change := d.Layout.Change; change != nil {
		return wire.Refuse(kindWait, "topology change %d (%s, %s) has to finish first; the cluster has %d members, and %d nodes are queued here; %s",
			change.ID, change.Kind, change.Phase, len(d.Layout.Members), waiting, advice)
	}
	return wire.Refuse(kindWait, "other nodes join first; the cluster has %d members, and %d nodes are queued here; %s",
		len(d.Layout.Members), waiting, advice)
}
