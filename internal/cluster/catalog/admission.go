package catalog

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

// Admission decides which peers are members of this node's cluster.
type Admission struct {
	local      *localCopy
	identities *Identities
	log        *slog.Logger
	metrics    *metrics

	newerClaimed chan struct{} // signalled when an unknown node claims to be a member of a newer version
}

// Admit decides whether a node that says hello belongs here: same cluster and
// generation, a member, not an older copy of itself. The first hello after a
// member's restart costs a synced write.
func (a *Admission) Admit(h wire.Hello) error {
	err := a.check(h)
	if err != nil {
		a.CountRefusal(h, err)
	}
	return err
}

func (a *Admission) check(h wire.Hello) error {
	cur := a.local.current()
	if cur == nil {
		return ErrNoCatalog
	}
	if err := checkCluster(cur, h); err != nil {
		return err
	}
	m, ok := cur.doc.Member(h.Node)
	switch {
	case !ok:
		return a.refuseNonMember(cur, h)
	case m.Key != h.Key:
		return &document.RefusedError{Node: h.Node.String(), Reason: "key", Detail: "its key differs from the one in the catalog"}
	}
	return a.identities.record(Identity{Node: h.Node, Store: h.Store, Boot: h.Boot, Start: h.Start, Ceiling: h.Ceiling})
}

// refuseNonMember says why a node is no member. By a newer document it may be one: that claim
// is a reason to ask a member, and no more.
func (a *Admission) refuseNonMember(cur *decided, h wire.Hello) error {
	if r, removed := cur.doc.WasRemoved(h.Node); removed {
		return &document.GoneError{Kind: r.Kind, Version: r.Version}
	}
	if versionOf(h).After(cur.at()) {
		conc.Signal(a.newerClaimed)
		return fmt.Errorf("catalog: node %s is %w, but claims to be a member in catalog version %s: checking with another member", h.Node, errNotKnownYet, versionOf(h))
	}
	return &document.RefusedError{Node: h.Node.String(), Reason: "unknown",
		Detail: fmt.Sprintf("it is not a member in catalog version %s; if it was removed, keep its directory, and join as a new node with an empty one", cur.doc.Version)}
}

func checkCluster(cur *decided, h wire.Hello) error {
	if h.Cluster != cur.doc.Cluster {
		return foreign("node "+h.Node.String(), h, cur.doc)
	}
	if h.Generation < cur.doc.Generation {
		if r, removed := cur.doc.WasRemoved(h.Node); removed {
			return &document.GoneError{Kind: r.Kind, Version: r.Version}
		}
		if _, ok := cur.doc.Member(h.Node); ok {
			if cur.doc.GaveUp(h.Node, h.Generation) {
				return &document.GoneError{Kind: client.KindRecover, Version: cur.doc.Number}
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
	return errors.Is(err, ErrNoCatalog) || errors.Is(err, errBootstrapping) || errors.Is(err, errNotKnownYet)
}

// CountRefusal counts and logs a refusal, also one that was decided elsewhere. The reason is part
// of the message, or a line about one reason would keep the next one about the same node out of the log.
func (a *Admission) CountRefusal(h wire.Hello, err error) {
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
	a.metrics.refusals.WithLabelValues(reason).Inc()
	if Transient(err) {
		return
	}
	from := "unauthenticated peer" // who could take a new name each time, and so fill the log
	if cur := a.local.current(); cur != nil {
		if m, ok := cur.doc.MemberOf(h.Key); ok {
			from = m.ID.String()
		}
	}
	a.log.Warn("node refused: "+reason, "from", from, "node", h.Node, "cluster", h.ClusterName, "error", err)
}
