package copyguard

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/members"
	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/ring"
)

const (
	// undecidedMax limits the wait for an original that is connected but silent. The transport
	// gives up such a connection sooner.
	undecidedMax = 20 * time.Second
	retryEvery   = 250 * time.Millisecond
	// watchEvery is how often a running node looks whether peers refuse it.
	watchEvery = time.Second
	// stepEvery is how much older than its node a snapshot must be to be told from it.
	stepEvery = 5 * time.Second
	// stepWitnesses is how many peers, in turns, are told of each step. A node that starts asks
	// all, so the cost need not grow with the cluster.
	stepWitnesses = 3
	stepTimeout   = 500 * time.Millisecond
)

// Admit returns once this node may act as the member, or with a *CopyError. The transport must be
// running, without peers. A node that belongs to no cluster is admitted at once.
func (g *Guard) Admit(ctx context.Context) error {
	var e evidence
	if g.env.Catalog.LastDocument() != nil {
		var err error
		if e, err = g.awaitVerdict(ctx); err != nil {
			return err
		}
	}
	if err := g.env.CountBoot(); err != nil {
		return err
	}
	if e.accepted > 0 {
		err := g.save(func(s *state) {
			s.Refused = nil
			s.History = s.History.advanced(g.self.Start)
		})
		if err != nil {
			return err
		}
	}
	for _, heard := range e.synced {
		g.checkSynced(heard.peer, heard.synced)
	}
	g.admitted.Store(true)
	return nil
}

func (g *Guard) awaitVerdict(ctx context.Context) (evidence, error) {
	g.mu.Lock()
	earlier := g.state.Refused
	g.mu.Unlock()
	addresses := append(slices.Clone(g.env.Seeds), g.recordedAddress())
	for _, m := range g.others() {
		addresses = append(addresses, m.Internode)
	}
	deadline := time.Now().Add(undecidedMax)
	for round := 0; ; round++ {
		e := g.inquire(ctx, addresses)
		if err := ctx.Err(); err != nil {
			return e, err
		}
		if verdict := e.unconfirmedVerdict(); verdict != nil {
			return e, g.refuse(verdict)
		}
		if earlier != nil && (earlier.Permanent || e.accepted == 0) {
			return e, earlier.err()
		}
		if !e.undecided || time.Now().After(deadline) {
			return e, nil
		}
		if round == 0 {
			g.env.Logger.Info("another process of this node may be running: waiting until it responds or is known to be gone")
		}
		if conc.Sleep(ctx, retryEvery) != nil {
			return e, ctx.Err()
		}
	}
}

// refuse records that the directory is an older copy, and returns the verdict. That the original
// runs is not recorded: the copy may take its place once it is gone.
func (g *Guard) refuse(verdict *CopyError) error {
	if !verdict.Older {
		return verdict
	}
	err := g.save(func(s *state) {
		if s.Refused == nil || !s.Refused.Permanent {
			s.Refused = &refusal{Evidence: verdict.Evidence, Permanent: verdict.permanent}
		}
	})
	return errors.Join(verdict, err)
}

// Run takes steps while peers are connected, until ctx ends. It returns a *CopyError if the node
// turns out to be a copy after all: it was cut off when it started, or was replaced meanwhile.
func (g *Guard) Run(ctx context.Context) error {
	var stepped time.Time
	for conc.Sleep(ctx, watchEvery) == nil {
		peers := g.env.Transport.Status()
		connected := connectedOf(peers)
		for _, id := range connected {
			g.met(id)
			g.confirmed = true
		}
		if verdict := g.watch(ctx, peers); verdict != nil && ctx.Err() == nil {
			return g.refuse(verdict)
		}
		if time.Since(stepped) >= stepEvery && len(connected) > 0 {
			stepped = time.Now()
			g.step(ctx, connected)
		}
	}
	// A last step tells every snapshot of this start from the directory that it leaves.
	if connected := connectedOf(g.env.Transport.Status()); len(connected) > 0 {
		g.step(context.WithoutCancel(ctx), connected)
		return nil
	}
	if err := g.save(nil); err != nil {
		g.env.Logger.Warn("could not store the start history of peers", "error", err)
	}
	return nil
}

func connectedOf(peers []transport.PeerStatus) (ids []ring.NodeID) {
	for _, p := range peers {
		if p.Connected {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// watch asks the peers that refuse this node for their evidence.
func (g *Guard) watch(ctx context.Context, peers []transport.PeerStatus) *CopyError {
	var addresses, claims []string
	for _, p := range peers {
		var refused *transport.RefusedError
		switch {
		case p.Connected || !errors.As(p.Err, &refused):
		case refused.Reason.Kind == kindCopy:
			addresses = append(addresses, p.Address)
		case refused.Reason.Kind == KindOlderDirectory:
			claims = append(claims, fmt.Sprintf("node %s at %s has seen a later start of this node", p.ID, p.Address))
		}
	}
	if len(peers) == 0 {
		return nil
	}
	if recorded := g.recordedAddress(); !g.confirmed && recorded != g.self.Addresses.Internode {
		addresses = append(addresses, recorded)
	}
	if len(addresses)+len(claims) == 0 {
		return nil
	}
	e := g.inquire(ctx, addresses)
	e.claims = append(e.claims, claims...)
	e.accepted += len(connectedOf(g.env.Transport.Status()))
	if g.confirmed {
		return e.confirmedVerdict()
	}
	return e.unconfirmedVerdict()
}

// step advances the history, and tells some of the connected peers.
func (g *Guard) step(ctx context.Context, connected []ring.NodeID) {
	horizon := g.horizon()
	var advanced history
	err := g.save(func(s *state) {
		s.History = s.History.advanced(g.self.Start)
		s.Horizon = horizon
		advanced = s.History
	})
	if err != nil {
		g.env.Logger.Warn("could not advance this node's start history", "error", err)
		return
	}
	body, err := json.Marshal(stepRequest{Mark: sign(advanced, g.env.Key).mark(), Horizon: horizon})
	if err != nil {
		g.env.Logger.Warn("could not encode this node's start history", "error", err)
		return
	}
	var witnesses []ring.NodeID
	for range min(stepWitnesses, len(connected)) {
		witnesses = append(witnesses, connected[g.turn%len(connected)])
		g.turn++
	}
	send := func(ctx context.Context, id ring.NodeID) ([]byte, error) {
		return g.env.Transport.ControlTo(ctx, id, CallStep, body)
	}
	for _, r := range members.Ask(ctx, members.Poll{Timeout: stepTimeout}, witnesses, send) {
		response, err := r.Get()
		if err != nil {
			g.env.Logger.Debug("could not send this node's start history to a peer", "peer", r.Member, "error", err)
		}
		// A node may have started before its network did.
		var heard transport.Synced
		if json.Unmarshal(response, &heard) == nil {
			g.checkSynced(r.Member, heard)
		}
	}
}
