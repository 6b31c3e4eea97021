package catalog

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/ring"
)

// Identities remembers the highest boot number and clock ceiling that each member has
// shown, so that a member started from an older copy of its directory is noticed.
type Identities struct {
	meta    Meta
	writing slot // one write to Meta at a time, so that an older state never overwrites a newer

	mu    sync.Mutex // guards known
	known map[ring.NodeID]*peer
}

type peer struct {
	shown   Identity // the highest seen
	durable Identity // what of it is in Meta
	written time.Time
}

// load reads what the members of a document, which may be nil, have shown to earlier runs.
func (p *Identities) load(d *document.Document) error {
	if d == nil {
		return nil
	}
	for _, m := range d.Layout.Members {
		text, ok, err := p.meta.Get(peerPrefix + m.ID.String())
		if err != nil {
			return fmt.Errorf("catalog: read the stored identity of node %s: %w", m.ID, err)
		}
		if !ok {
			continue
		}
		var id Identity
		if err := json.Unmarshal(text, &id); err != nil || id.Node != m.ID {
			return fmt.Errorf("catalog: the stored identity of node %s cannot be read (%q)", m.ID, text)
		}
		p.known[m.ID] = &peer{shown: id, durable: id}
	}
	return nil
}

// record refuses a member that shows less than it once did, and remembers what it
// shows: a new boot number durably before it returns.
func (p *Identities) record(id Identity) error {
	due, err := p.observe(id)
	if err != nil || !due {
		return err
	}
	// Not bounded by a caller's context: the wait is for a few synced writes.
	if err := p.writing.acquire(context.Background()); err != nil {
		return err
	}
	defer p.writing.release()
	shown, durable := p.state(id.Node)
	if durable {
		return nil
	}
	text, err := json.Marshal(shown)
	if err != nil {
		return fmt.Errorf("catalog: encode the identity of node %s: %w", id.Node, err)
	}
	if err := p.meta.Set(peerPrefix+id.Node.String(), text); err != nil {
		return fmt.Errorf("catalog: store the identity of node %s: %w", id.Node, err)
	}
	p.wrote(shown)
	return nil
}

// checkAnswer refuses the answer of another node than the one asked, and of one
// that shows an older state than before: it may have forgotten its promises.
func (p *Identities) checkAnswer(want ring.NodeID, id Identity) error {
	if id.Node != want {
		return &document.RefusedError{Node: id.Node.String(), Reason: "address", Detail: "it responds at the address of node " + want.String()}
	}
	return p.record(id)
}

// observe admits a node under an identity, or says why not. It returns what must be made
// durable before the node is dealt with, if anything is due.
func (p *Identities) observe(id Identity) (due bool, err error) {
	if id.Store == uuid.Nil || id.Boot == 0 {
		return false, id.refusef("store", "it sent no store id or start number")
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	known := p.known[id.Node]
	if known == nil {
		known = &peer{shown: id}
		p.known[id.Node] = known
	}
	if err := id.checkFollows(known.shown); err != nil {
		return false, err
	}
	known.shown.Boot, known.shown.Start, known.shown.Ceiling = id.Boot, id.Start, id.Ceiling
	rose := known.shown.Ceiling > known.durable.Ceiling
	return known.shown.Boot > known.durable.Boot || (rose && time.Since(known.written) >= rememberEvery), nil
}

// state returns what should be durable of a node, and whether it is.
func (p *Identities) state(node ring.NodeID) (shown Identity, durable bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	known := p.known[node]
	return known.shown, known.shown == known.durable
}

func (p *Identities) wrote(id Identity) {
	p.mu.Lock()
	defer p.mu.Unlock()
	known := p.known[id.Node]
	known.durable, known.written = id, time.Now()
}

// LastSeen is the identity under which a member was last admitted here.
func (p *Identities) LastSeen(node ring.NodeID) (Identity, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	known := p.known[node]
	if known == nil {
		return Identity{}, false
	}
	return known.shown, true
}

// Check returns the *document.RefusedError with which Admit would refuse a member's store,
// boot number or clock ceiling. Unlike Admit it remembers nothing.
func (p *Identities) Check(id Identity) error {
	last, ok := p.LastSeen(id.Node)
	if !ok {
		return nil
	}
	return id.checkFollows(last)
}

// checkFollows refuses an identity that shows less than an earlier one of its node. Counters catch
// only some copies, but they are all that releases without a history of starts show
// (internal/cluster/copyguard).
func (id Identity) checkFollows(shown Identity) error {
	switch {
	case id.Store != shown.Store:
		return id.refuseOlderf("store", "its store id is %s, but was %s before", id.Store, shown.Store)
	case id.Boot < shown.Boot:
		return id.refuseOlderf("boot", "its start number is %d, but was %d before", id.Boot, shown.Boot)
	case id.Boot == shown.Boot && id.Start != shown.Start:
		return id.refuseOlderf("boot", "it used start number %d a second time", id.Boot)
	case id.Ceiling < shown.Ceiling:
		return id.refuseOlderf("ceiling", "its clock ceiling is %s lower than before", shown.Ceiling.Time().Sub(id.Ceiling.Time()))
	}
	return nil
}

func (id Identity) refuseOlderf(reason, format string, args ...any) error {
	const older = ": it may have been started from an older copy of its directory, which lacks writes that it acknowledged"
	return &document.RefusedError{Node: id.Node.String(), Reason: reason, Detail: fmt.Sprintf(format, args...) + older, OlderDirectory: true}
}

func (id Identity) refusef(reason, format string, args ...any) error {
	return &document.RefusedError{Node: id.Node.String(), Reason: reason, Detail: fmt.Sprintf(format, args...)}
}
