package copyguard

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// This file is the side of a node that finds out whether it is a copy.

// inquiryTimeout leaves a witness the time to probe the original.
const inquiryTimeout = 2 * probeTimeout

// response is what came back from one address.
type response struct {
	address string
	hello   wire.Hello // zero: nobody of this cluster
	// testimony is nil if there is none: the node runs an earlier release, is not a member yet,
	// or does not know this one.
	testimony *testimony
	failed    bool // the call broke off or timed out
}

func (g *Guard) where(m ring.Member) string {
	return g.env.Transport.Where(transport.Peer{ID: m.ID, Address: m.Internode})
}

// recordedAddress is where the catalog in this directory has this node: where its original is.
func (g *Guard) recordedAddress() string {
	me, _ := g.env.Catalog.LastDocument().Member(g.self.Node)
	return me.Internode
}

// inquire asks at some addresses, and then wherever a witness has found the original.
func (g *Guard) inquire(ctx context.Context, addresses []string) evidence {
	responses := g.askAll(ctx, addresses)
	suspect := []string{g.recordedAddress()}
	var further []string
	for _, r := range responses {
		if r.testimony == nil || r.testimony.RunningAt == "" {
			continue
		}
		suspect = append(suspect, r.testimony.RunningAt)
		if !slices.Contains(addresses, r.testimony.RunningAt) {
			further = append(further, r.testimony.RunningAt)
		}
	}
	responses = append(responses, g.askAll(ctx, further)...)

	e := evidence{peers: len(g.others())}
	counted := map[ring.NodeID]bool{}
	for _, r := range responses {
		m, ok := g.memberOf(r.hello)
		switch {
		case !ok:
		case m.ID == g.self.Node:
			g.weighTwin(&e, r, slices.Contains(suspect, r.address))
		case !counted[m.ID]:
			counted[m.ID] = g.weighWitness(&e, m, r)
		}
	}
	return e
}

func (g *Guard) askAll(ctx context.Context, addresses []string) []response {
	addresses = slices.Compact(slices.Sorted(slices.Values(addresses)))
	responses := make([]response, len(addresses))
	var wg sync.WaitGroup
	for i, address := range addresses {
		wg.Go(func() { responses[i] = g.ask(ctx, address) })
	}
	wg.Wait()
	return responses
}

func (g *Guard) ask(ctx context.Context, address string) response {
	ctx, cancel := context.WithTimeout(ctx, inquiryTimeout)
	defer cancel()
	r := response{address: address}
	text, err := g.env.Transport.Knock(ctx, address, CallInquire, func(theirs wire.Hello) ([]byte, error) {
		r.hello = theirs
		return json.Marshal(g.credentials())
	})
	var t testimony
	if err == nil && json.Unmarshal(text, &t) == nil {
		r.testimony = &t
	}
	r.failed = err != nil && wire.RefusalKind(err) == ""
	return r
}

// weighTwin judges a process that has this node's key. suspect: it is where the catalog or a
// witness has the original. Elsewhere it may as well be a copy of this node, which counts only
// if this node is not at its recorded address either.
func (g *Guard) weighTwin(e *evidence, r response, suspect bool) {
	start := r.hello.Start
	admitted := start != uuid.Nil
	if r.testimony != nil {
		start = r.testimony.Witness.Start
		admitted = r.testimony.Admitted
	}
	moved := g.self.Addresses.Internode != g.recordedAddress()
	switch {
	case start == g.self.Start || start == uuid.Nil:
	case !suspect && !moved:
	case admitted:
		e.original = fmt.Sprintf("node %s responds at %s", g.self.Node, r.address)
	case candidate{start: start, home: suspect}.precedes(candidate{start: g.self.Start, home: !moved}):
		e.undecided = true // both are starting, and the other one goes first
	}
}

// weighWitness adds what a member has said, and reports whether it counts.
func (g *Guard) weighWitness(e *evidence, m ring.Member, r response) bool {
	t := r.testimony
	if t == nil {
		if !r.failed {
			g.met(m.ID) // it cannot testify, and judges the hello
		}
		return false
	}
	if g.checkDirectory(m, t.Witness) != nil || g.displaces(t.Witness) {
		return false
	}
	own := g.credentials()
	g.mu.Lock()
	relation := g.state.History.relationTo(t.Seen.Step)
	g.mu.Unlock()
	if relation != contains && !t.Seen.signedBy(g.self.Key) {
		relation = contains
	}
	witness := fmt.Sprintf("node %s at %s", m.ID, r.address)
	switch relation {
	case behind:
		e.behind = append(e.behind, witness+" has seen this node running after the copy was made")
	case forked:
		e.forked = append(e.forked, witness+" has seen a start of this node that this directory has no record of")
	}
	switch {
	case t.RunningAt != "":
		e.running = append(e.running, fmt.Sprintf("%s reaches this node at %q", witness, t.RunningAt))
		e.undecided = true
	case relation != contains:
	case own.Fence.Seconds() < t.Horizon:
		e.claims = append(e.claims, fmt.Sprintf("its write fence (%s) is below the GC horizon (%s) of %s",
			formatSeconds(own.Fence.Seconds()), formatSeconds(t.Horizon), witness))
	case t.Objection != "":
		e.claims = append(e.claims, fmt.Sprintf("%s says %q", witness, t.Objection))
	case t.Undecided:
		e.undecided = true
	default:
		e.accepted++
		e.synced = append(e.synced, heardBy{m.ID, t.Synced})
		g.met(m.ID)
	}
	return true
}
