package report

import (
	"context"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/diagnose/rejects"
)

const (
	// rejectionsEvery limits how often the members are asked. Dashboards and alert rules have many empty results.
	rejectionsEvery = 5 * time.Second
	// rejectionsTimeout is short, because a query's response waits meanwhile.
	rejectionsTimeout = 500 * time.Millisecond
)

// peerRejections is what the other members said when they were last asked.
type peerRejections struct {
	mu       sync.Mutex // guards the fields below
	asked    time.Time
	received time.Time
	tallies  []rejects.Tally
}

// Rejections returns all members' tallies, since a balancer sends a push and a query to different
// nodes. The result only explains an empty result, so silent and older members are left out.
func (r *Reporter) Rejections(ctx context.Context) []rejects.Tally {
	if r.rejections.claimRefresh() {
		r.rejections.set(r.askRejections(context.WithoutCancel(ctx))) // other queries use the responses too
	}
	return append(r.rejections.get(), r.env.Rejects.Tallies()...)
}

func (r *Reporter) askRejections(ctx context.Context) (all []rejects.Tally) {
	v := r.env.View()
	if v == nil {
		return nil
	}
	for _, reply := range ask[[]rejects.Tally](ctx, r, v, rejectionsTimeout, CallRejections, nil) {
		if tallies, err := reply.Get(); err == nil && reply.Member != r.env.Self {
			all = append(all, tallies...)
		}
	}
	return all
}

// claimRefresh reports whether the caller must ask the members. Other callers do not wait for that.
func (p *peerRejections) claimRefresh() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.asked) < rejectionsEvery {
		return false
	}
	p.asked = time.Now()
	return true
}

func (p *peerRejections) set(tallies []rejects.Tally) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.tallies, p.received = tallies, time.Now()
}

// get returns the tallies with their present ages.
func (p *peerRejections) get() (aged []rejects.Tally) {
	p.mu.Lock()
	defer p.mu.Unlock()
	elapsed := time.Since(p.received)
	for _, t := range p.tallies {
		t.Age += elapsed
		t.FirstAge += elapsed
		aged = append(aged, t)
	}
	return aged
}
