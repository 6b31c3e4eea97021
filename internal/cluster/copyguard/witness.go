package copyguard

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// This file is the side of a member that judges others.

// Control calls. Earlier releases respond that there is no such call, and change nothing.
const (
	// CallInquire asks a member what it holds against the caller: credentials → testimony.
	CallInquire = "admission.inquire"
	// CallStep tells a peer of the caller's latest step: stepRequest → transport.Synced, or nothing before release 0.7.
	CallStep = "admission.step"
)

// Kinds of the errors with which a hello is refused.
const (
	// KindStarting: one of the two ends is not admitted yet. It says nothing against the other.
	KindStarting = "starting"
	// KindOlderDirectory: the catalog's counters, such as the boot number, are lower than in an earlier hello.
	KindOlderDirectory = "older_directory"
	kindCopy           = "copy"
)

// Reasons of refusals, which are labels of a metric.
const (
	reasonHistory   = "boot"
	reasonFence     = "fence"
	reasonDuplicate = "duplicate"
	reasonVersion   = "version"
)

// olderCopy is part of every refusal of an older directory. Releases without kindCopy look for it.
const olderCopy = "older copy of its directory"

// probeTimeout is how long the original has to respond.
const probeTimeout = 1500 * time.Millisecond

// testimony is a member's response to an inquiry.
type testimony struct {
	// Witness lets the caller judge the member in turn: the word of a copy does not count.
	Witness  credentials `json:"witness"`
	Admitted bool        `json:"admitted"`
	// Seen is the latest step that the witness has seen of the caller's node.
	Seen Mark `json:"seen,omitzero"`
	// Synced is what the witness has heard of the caller's earlier start.
	Synced transport.Synced `json:"synced,omitzero"`
	// Horizon is the GC horizon that the caller's fence must have reached.
	Horizon int64 `json:"horizon,omitempty"`
	// Objection is why the caller's boot number or store is refused.
	Objection string `json:"objection,omitempty"`
	// RunningAt is where another process of the caller's node has just responded.
	RunningAt string `json:"running_at,omitempty"`
	// Undecided: such a process is connected and has not responded, or is starting too.
	Undecided bool `json:"undecided,omitempty"`
}

type stepRequest struct {
	Mark    Mark  `json:"mark"`
	Horizon int64 `json:"horizon,omitempty"`
}

// Check refuses the hello of a member's copy, and every hello while this node is not admitted.
// It does no I/O. Whether the sender is a member at all is for the catalog to say.
func (g *Guard) Check(h wire.Hello) error {
	if !g.admitted.Load() && g.env.Catalog.LastDocument() != nil {
		return wire.Refuse(KindStarting, "node %s is starting", g.self.Node)
	}
	m, ok := g.memberOf(h)
	if !ok || m.ID == g.self.Node || h.Start == uuid.Nil {
		return nil
	}
	c := credentialsOf(h)
	refused := g.checkDirectory(m, c)
	if refused == nil && g.displaces(c) {
		refused = refusef(m, reasonDuplicate, "another process of this node is connected")
	}
	if refused == nil {
		return nil
	}
	g.env.Catalog.Admission.CountRefusal(h, refused)
	return wire.Refuse(kindCopy, "%v", refused)
}

// Accept notes the history in a hello that was admitted. The first hello of a start costs a
// synced write.
func (g *Guard) Accept(h wire.Hello) error {
	l, err := decodeLineage(h.Lineage)
	if err != nil {
		return nil // a release without histories: Check has refused all others
	}
	if g.note(h.Node, l.mark()) {
		return g.save(nil)
	}
	return nil
}

// note keeps a peer's mark if it is the latest, and reports whether its start is not on disk yet.
func (g *Guard) note(id ring.NodeID, mark Mark) (newStart bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	p := g.peer(id)
	if mark.Number > p.mark.Number {
		p.mark = mark
	}
	return p.mark.Start != p.saved.Start
}

func (g *Guard) seen(id ring.NodeID) Mark {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.peer(id).mark
}

func refusef(m ring.Member, reason, format string, args ...any) *document.RefusedError {
	return &document.RefusedError{Node: m.ID.String(), Reason: reason, Detail: fmt.Sprintf(format, args...)}
}

// checkDirectory applies the rules of the history and of the fence; nil: both hold.
func (g *Guard) checkDirectory(m ring.Member, c credentials) *document.RefusedError {
	if c.Lineage == "" {
		if g.env.Catalog.LastDocument().CheckLevel() == nil { // in an older cluster, it may run release 0.2
			return refusef(m, reasonVersion, "it runs an earlier release than all members have run, so it was started from an %s", olderCopy)
		}
		return nil
	}
	l, err := decodeLineage(c.Lineage)
	if err != nil {
		return refusef(m, reasonHistory, "%v", err)
	}
	// The process that took a step cannot be behind it; its hello may have been overtaken.
	seen := g.seen(m.ID)
	if seen.Start != c.Start && l.history.relationTo(seen.Step) != contains && seen.signedBy(m.Key) {
		return refusef(m, reasonHistory, "it was started from an %s, which lacks step %d of its history", olderCopy, seen.Number)
	}
	if horizon := g.horizonFor(m); c.Fence.Seconds() < horizon {
		return refusef(m, reasonFence, "it was started from an %s: its write fence is below the GC horizon %s", olderCopy, formatSeconds(horizon))
	}
	return nil
}

// horizonFor is what a member's fence must have reached. A node that joins is given its fence
// only when data begins to move.
func (g *Guard) horizonFor(m ring.Member) int64 {
	if m.State == ring.Joining {
		return 0
	}
	return g.horizon()
}

func formatSeconds(unix int64) string { return time.Unix(unix, 0).UTC().Format(time.RFC3339) }

// displaces reports whether another process of the same node is connected. That connection may be
// half open, so this is a reason to try again, and no proof.
func (g *Guard) displaces(c credentials) bool {
	last, ok := g.env.Catalog.Identities.LastSeen(c.Node)
	if !ok || last.Start == c.Start || !g.env.Reachable(c.Node) {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.peer(c.Node).cleared != c.Start
}

// Handle responds to CallInquire and CallStep of a member.
func (g *Guard) Handle(ctx context.Context, from wire.Hello, kind string, body []byte) ([]byte, error) {
	m, ok := g.memberOf(from)
	if !ok {
		return nil, wire.Refuse("refused", "node %s is not a member of this cluster", from.Node)
	}
	if kind == CallStep {
		if err := g.handleStep(from, body); err != nil {
			return nil, err
		}
		return json.Marshal(g.env.Transport.SyncedBefore(m.ID, from.Start))
	}
	var c credentials
	if err := json.Unmarshal(body, &c); err != nil || c.Node != m.ID {
		return nil, wire.Refuse("invalid", "%s: the request does not come from node %s", kind, m.ID)
	}
	return json.Marshal(g.testify(ctx, from, m, c))
}

func (g *Guard) handleStep(from wire.Hello, body []byte) error {
	var req stepRequest
	if err := json.Unmarshal(body, &req); err != nil {
		return wire.Refuse("invalid", "%s: %v", CallStep, err)
	}
	last, _ := g.env.Catalog.Identities.LastSeen(from.Node)
	if from.Purpose != wire.Calls || last.Start != from.Start || req.Mark.Start != from.Start {
		return wire.Refuse("refused", "%s: this process of node %s is not the admitted one", CallStep, from.Node)
	}
	g.inherit(req.Horizon)
	if g.note(from.Node, req.Mark) {
		return g.save(nil)
	}
	return nil
}

// testify says what this node holds against a process of a member. Nothing durable changes.
func (g *Guard) testify(ctx context.Context, from wire.Hello, m ring.Member, c credentials) testimony {
	t := testimony{Witness: g.credentials(), Admitted: g.admitted.Load()}
	if m.ID == g.self.Node {
		return t
	}
	t.Seen = g.seen(m.ID)
	t.Synced = g.env.Transport.SyncedBefore(m.ID, c.Start)
	t.Horizon = g.horizonFor(m)
	refused := g.checkDirectory(m, c)
	if boot, ok := errors.AsType[*document.RefusedError](g.env.Catalog.Identities.Check(c.Identity)); ok {
		t.Objection = boot.Detail
		if refused == nil {
			refused = boot
		}
	}
	t.RunningAt, t.Undecided = g.findOriginal(ctx, m, c)
	if t.RunningAt != "" {
		refused = refusef(m, reasonDuplicate, "the process at %s is a copy: the node is running at %s", c.Address, t.RunningAt)
	}
	switch {
	case refused != nil:
		g.env.Catalog.Admission.CountRefusal(from, refused)
	case !t.Undecided:
		t.Undecided = !g.clear(m, c)
	}
	return t
}

// clear lets a process take the member's place here, unless another one is about to.
func (g *Guard) clear(m ring.Member, c credentials) bool {
	last, _ := g.env.Catalog.Identities.LastSeen(m.ID)
	g.mu.Lock()
	defer g.mu.Unlock()
	p := g.peer(m.ID)
	if p.starting.holder.start == last.Start {
		p.starting = reservation{}
	}
	if !p.starting.claim(candidate{start: c.Start, address: c.Address, home: c.Address == m.Internode}, time.Now()) {
		return false
	}
	p.cleared = c.Start
	return true
}

// findOriginal looks for the process of a member that was admitted last, if that is not the caller.
func (g *Guard) findOriginal(ctx context.Context, m ring.Member, c credentials) (runningAt string, undecided bool) {
	last, ok := g.env.Catalog.Identities.LastSeen(m.ID)
	address := g.where(m)
	if !ok || last.Start == c.Start || address == c.Address && !g.env.Reachable(m.ID) {
		return "", false
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	h, err := g.env.Transport.Probe(ctx, address)
	switch {
	case err != nil:
		return "", g.env.Reachable(m.ID)
	case h.Key == m.Key && h.Start == last.Start:
		return address, false
	}
	return "", false
}
