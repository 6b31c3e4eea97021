package catalog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/client/apitypes"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/ring"
)

// peers remembers the highest boot number and clock ceiling that each member has
// shown, so that a member started from an older copy of its directory is noticed.
type peers struct {
	writing slot // one write to Meta at a time, so that an older state never overwrites a newer

	mu    sync.Mutex // guards known
	known map[ring.NodeID]*peer
}

type peer struct {
	shown   Identity // the highest seen
	durable Identity // what of it is in Meta
	written time.Time
}

// check admits a node under an identity, or says why not. It returns what must be made
// durable before the node is dealt with, if anything is due.
func (p *peers) check(id Identity, every time.Duration) (due bool, err error) {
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
	return known.shown.Boot > known.durable.Boot || (rose && time.Since(known.written) >= every), nil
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

// refuseOlderf ends with words that nodes up to release 0.5 look for: see oldtext.OlderDirectory.
func (id Identity) refuseOlderf(reason, format string, args ...any) error {
	const older = ": it may have been started from an older copy of its directory, which lacks writes that it acknowledged"
	return &document.RefusedError{Node: id.Node.String(), Reason: reason, Detail: fmt.Sprintf(format, args...) + older, OlderDirectory: true}
}

func (id Identity) refusef(reason, format string, args ...any) error {
	return &document.RefusedError{Node: id.Node.String(), Reason: reason, Detail: fmt.Sprintf(format, args...)}
}

// state returns what should be durable of a node, and whether it is.
func (p *peers) state(node ring.NodeID) (shown Identity, durable bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	known := p.known[node]
	return known.shown, known.shown == known.durable
}

func (p *peers) wrote(id Identity) {
	p.mu.Lock()
	defer p.mu.Unlock()
	known := p.known[id.Node]
	known.durable, known.written = id, time.Now()
}

func (c *Catalog) loadPeers() error {
	c.peers = &peers{writing: newSlot(), known: map[ring.NodeID]*peer{}}
	d := c.local.lastDocument()
	if d == nil {
		return nil
	}
	for _, m := range d.Layout.Members {
		text, ok, err := c.env.Meta.Get(peerPrefix + m.ID.String())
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
		c.peers.known[m.ID] = &peer{shown: id, durable: id}
	}
	return nil
}

// vouch refuses a member that shows less than it once did, and remembers what it
// shows: a new boot number durably before it returns.
func (c *Catalog) vouch(id Identity) error {
	due, err := c.peers.check(id, c.cfg.RememberEvery)
	if err != nil || !due {
		return err
	}
	// Not bounded by a caller's context: the wait is for a few synced writes.
	if err := c.peers.writing.acquire(context.Background()); err != nil {
		return err
	}
	defer c.peers.writing.release()
	shown, durable := c.peers.state(id.Node)
	if durable {
		return nil
	}
	text, err := json.Marshal(shown)
	if err != nil {
		return fmt.Errorf("catalog: encode the identity of node %s: %w", id.Node, err)
	}
	if err := c.env.Meta.Set(peerPrefix+id.Node.String(), text); err != nil {
		return fmt.Errorf("catalog: store the identity of node %s: %w", id.Node, err)
	}
	c.peers.wrote(shown)
	return nil
}

// Admit decides whether a node that says hello belongs here: same cluster and
// generation, a member, not an older copy of itself. The first hello after a
// member's restart costs a synced write.
func (c *Catalog) Admit(h wire.Hello) error {
	err := c.admit(h)
	if err != nil {
		c.refused(h, err)
	}
	return err
}

func (c *Catalog) admit(h wire.Hello) error {
	cur := c.local.current()
	if cur == nil {
		return ErrNoCatalog
	}
	if err := c.checkCluster(cur, h); err != nil {
		return err
	}
	m, ok := cur.doc.Member(h.Node)
	switch {
	case !ok:
		return c.unknown(cur, h)
	case m.Key != h.Key:
		return &document.RefusedError{Node: h.Node.String(), Reason: "key", Detail: "its key differs from the one in the catalog"}
	}
	return c.vouch(Identity{Node: h.Node, Store: h.Store, Boot: h.Boot, Start: h.Start, Ceiling: h.Ceiling})
}

// unknown says why a node is no member. By a newer document it may be one: its word for that
// is a reason to ask a member, and no more.
func (c *Catalog) unknown(cur *decided, h wire.Hello) error {
	if r, removed := cur.doc.WasRemoved(h.Node); removed {
		return &document.GoneError{Kind: r.Kind, Version: r.Version}
	}
	if versionOf(h).After(cur.at()) {
		conc.Signal(c.compare)
		return fmt.Errorf("catalog: node %s is %w, but claims to be a member in catalog version %s: checking with another member", h.Node, errNotKnownYet, versionOf(h))
	}
	return &document.RefusedError{Node: h.Node.String(), Reason: "unknown",
		Detail: fmt.Sprintf("it is not a member in catalog version %s; if it was removed, keep its directory, and join as a new node with an empty one", cur.doc.Version)}
}

func (c *Catalog) checkCluster(cur *decided, h wire.Hello) error {
	if h.Cluster != cur.doc.Cluster {
		return foreign("node "+h.Node.String(), h, cur.doc)
	}
	if h.Generation < cur.doc.Generation {
		if r, removed := cur.doc.WasRemoved(h.Node); removed {
			return &document.GoneError{Kind: r.Kind, Version: r.Version}
		}
		if _, ok := cur.doc.Member(h.Node); ok {
			if cur.doc.GaveUp(h.Node, h.Generation) {
				return &document.GoneError{Kind: apitypes.KindRecover, Version: cur.doc.Number}
			}
			return nil // a survivor that has to hear of the recovery yet
		}
		return &document.RefusedError{Node: h.Node.String(), Reason: "generation",
			Detail: fmt.Sprintf("it has catalog generation %d, but this cluster was recovered to generation %d without it: "+
				"keep its directory, and join as a new node with an empty one; if it was only joining, start it again", h.Generation, cur.doc.Generation)}
	}
	return nil
}

var errNotKnownYet = errors.New("not known here yet")

// Transient reports whether Admit has refused a node only because this node's catalog may be
// missing or behind. That is normal while either of them bootstraps or joins.
func Transient(err error) bool {
	return errors.Is(err, ErrNoCatalog) || errors.Is(err, errFounding) || errors.Is(err, errNotKnownYet)
}

// refused counts a refusal, and logs it. The reason is part of the message, or a line about
// one reason would keep the next one about the same node out of the log.
func (c *Catalog) refused(h wire.Hello, err error) {
	reason := "failed"
	switch e := err.(type) {
	case *document.RefusedError:
		reason = e.Reason
	case *document.GoneError:
		reason = "removed"
	case *document.ForeignError:
		reason = "cluster"
	case *document.TokenError:
		reason = "token"
	default:
		if err == ErrNoCatalog {
			reason = "unjoined"
		}
	}
	c.metrics.refusals.WithLabelValues(reason).Inc()
	if Transient(err) {
		return
	}
	from := "unauthenticated peer" // who could take a new name each time, and so fill the log
	if id, member := c.MemberOf(h.Key); member {
		from = id.String()
	}
	c.log.Warn("node refused: "+reason, "from", from, "node", h.Node, "cluster", h.ClusterName, "error", err)
}
