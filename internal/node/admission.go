package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/catalog"
	"github.com/dunlindb/dunlin/internal/cluster/copyguard"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/node/roster"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/metric"
)

// openAdmission builds what keeps copies of data directories out, that of this node included.
func (n *Node) openAdmission() (err error) {
	n.admission, err = copyguard.Open(copyguard.Env{
		Key: n.key, Meta: n.engine.Meta(), Catalog: n.catalog, Transport: n.transport, Seeds: n.cfg.seeds(),
		Fence: n.replica.Fence.At, Horizon: n.Healing.highestHorizon, Reachable: n.peers.Reachable,
		CountBoot: n.engine.CountBoot, Recovered: n.engine.LogPosition().Recovered(), Now: n.env.Physical, Logger: n.log,
	})
	if err != nil {
		return err
	}
	metric.MustSet(n.env.Registry, "dunlin_node_").GaugeFunc("last_lost_synced_writes_timestamp_seconds",
		"Unix time of this node's last start without synced writes that it had acknowledged; 0 if there was none.", func() float64 {
			if lost := n.admission.LostWrites(); lost.Count > 0 {
				return float64(lost.Last.Unix())
			}
			return 0
		})
	return nil
}

// awaitAdmission lets the node connect to its peers once it is known not to be a copy.
func (n *Node) awaitAdmission(ctx context.Context, g *group) error {
	if err := n.admission.Admit(ctx); err != nil {
		return err
	}
	if v := n.catalog.View(); v != nil {
		n.peers.Set(v)
	}
	g.start("admission", n.admission.Run)
	return nil
}

// hello is what this node says of itself on each connection.
func (s *server) hello() wire.Hello { return s.admission.Hello() }

// admit decides whether a connection with a node is wanted. The catalog goes on to decide by
// the version before while this node begins to serve by the next and tells transport of
// its peers: who is none any more must not come back in between.
func (s *server) admit(h wire.Hello) error {
	if err := s.admission.Check(h); err != nil {
		return err
	}
	switch err := s.catalog.Admission.Admit(h); {
	case errors.Is(err, catalog.ErrNoCatalog):
		// This node is joining. That says nothing against the sender, which must not count it.
		return wire.Refuse(copyguard.KindStarting, "%v", err)
	case givenUp(err):
		return wire.Refuse(kindRecovered, "%v", err)
	case olderDirectory(err):
		return wire.Refuse(copyguard.KindOlderDirectory, "%v", err)
	case err != nil:
		return err
	}
	if v := s.Replica.View(); v != nil && !roster.IsPeer(v, h.Node) {
		return fmt.Errorf("node %s is %w %s", h.Node, errNotInView, v.Version)
	}
	return s.admission.Accept(h)
}

// unavailable has peers take this node for down while it waits for an upgrade. So they keep hints
// for it, and finish nothing that needs every member.
func (s *server) unavailable() error {
	if s.catalog.AwaitsUpgrade() == nil {
		return nil
	}
	return wire.Refuse(copyguard.KindStarting, "it serves nothing until all members run its release")
}

// kindRecovered refuses the connections of a node that a recovery has given up.
const kindRecovered = "recovered"

func givenUp(err error) bool {
	gone, ok := errors.AsType[*document.GoneError](err)
	return ok && gone.Kind == client.KindRecover
}

func olderDirectory(err error) bool {
	refused, ok := errors.AsType[*document.RefusedError](err)
	return ok && refused.OlderDirectory
}

// errNotInView lasts only while a new catalog version is being applied.
var errNotInView = errors.New("not a member in catalog version")

// transientRefusal reports whether a refusal means only that one of two nodes is starting or joining.
func transientRefusal(err error) bool {
	return wire.RefusalKind(err) == copyguard.KindStarting || catalog.Transient(err) || errors.Is(err, errNotInView)
}

// screen checks the other end of a call by address, which admit does not see.
func (s *server) screen(h wire.Hello) error { return s.admission.Check(h) }

// screenCaller checks who makes a control call. On a peer's connection admit has done that.
func (s *server) screenCaller(from wire.Hello) error {
	switch {
	case from.Purpose != wire.Once:
		return nil
	case from.Start == uuid.Nil:
		return wire.Refuse(copyguard.KindStarting, "node %s is not admitted yet", from.Node)
	}
	return s.screen(from)
}
