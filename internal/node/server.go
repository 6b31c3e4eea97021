package node

import (
	"context"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/antientropy"
	"github.com/dunlindb/dunlin/internal/cluster/catalog"
	"github.com/dunlindb/dunlin/internal/cluster/copyguard"
	"github.com/dunlindb/dunlin/internal/cluster/rebalance"
	"github.com/dunlindb/dunlin/internal/erasures"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node/custody"
	"github.com/dunlindb/dunlin/internal/node/fitness"
	"github.com/dunlindb/dunlin/internal/node/reopen"
	"github.com/dunlindb/dunlin/internal/node/report"
	"github.com/dunlindb/dunlin/internal/node/sizelimit"
	"github.com/dunlindb/dunlin/internal/node/topology"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/query/survey"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/ring"
)

// server is this node as other nodes see it: a transport.Handler. The transport is built first, so
// the server is empty until all parts are. Nothing is served before that.
type server struct {
	*replica.Replica
	custody     *custody.Holder
	admission   *copyguard.Guard
	catalog     *catalog.Catalog
	antientropy *antientropy.AntiEntropy // nil: switched off
	rebalance   *rebalance.Driver        // the same
	cqlPorts    *cqlPorts
	memberCalls map[string]responder // by their kinds
}

type responder func(ctx context.Context, body []byte) ([]byte, error)

func (n *Node) newServer() *server {
	calls := map[string]responder{
		survey.Call:          n.survey.Answer,
		erasures.Call:        n.erasures.Respond,
		replica.LateCall:     n.late.Respond,
		reopen.Call:          n.reopener.Respond,
		sizelimit.Call:       n.sizeLimiter.Respond,
		fitness.CallClock:    n.fitness.Respond,
		fitness.CallSyncTime: func(context.Context, []byte) ([]byte, error) { return n.Readiness.outlier.Respond() },
	}
	for _, kind := range []string{report.CallDoctor, report.CallStaleness, report.CallTraffic, report.CallQueries, report.CallRejections} {
		calls[kind] = func(_ context.Context, body []byte) ([]byte, error) { return n.Reporter.Respond(kind, body) }
	}
	return &server{
		Replica: n.replica, custody: n.custody, admission: n.admission, catalog: n.catalog,
		antientropy: n.Healing.antientropy, rebalance: n.rebalance, cqlPorts: n.cql.ports, memberCalls: calls,
	}
}

// Apply stores a group here, or holds it: for another replica that is not alive, or as a logged batch.
func (s *server) Apply(from ring.NodeID, g wire.Group, deadline time.Time, sink wire.Sink, tag uint32) {
	switch g.Action() {
	case wire.StoreRows, wire.AwaitCatalog:
		s.Replica.Apply(from, g, deadline, sink, tag)
	case wire.HoldHint, wire.LogBatch, wire.ForgetBatch:
		awaitCatalog := wire.Group{Version: g.Version}
		s.Replica.Apply(from, awaitCatalog, deadline, s.custody.Pending(g, deadline, sink), tag)
	}
}

// Control answers rare calls: anti-entropy's and the catalog's.
func (s *server) Control(ctx context.Context, from wire.Hello, kind string, body []byte) ([]byte, error) {
	if kind == copyguard.CallInquire {
		return s.admission.Handle(ctx, from, kind, body)
	}
	if err := s.screenCaller(from); err != nil {
		return nil, err
	}
	if err := s.unavailable(); err != nil && !strings.HasPrefix(kind, "catalog.") {
		return nil, err
	}
	switch {
	case kind == copyguard.CallStep:
		return s.admission.Handle(ctx, from, kind, body)
	case isAntiEntropy(kind):
		return s.serveAntiEntropy(ctx, from, kind, body)
	case kind == rebalance.Call:
		return s.serveRebalance(from)
	case s.memberCalls[kind] != nil:
		return s.serveMember(ctx, from, kind, body)
	case kind == callCQLAccepts || kind == callCQLCloses:
		s.cqlPorts.Hear(from, kind == callCQLCloses)
		return nil, nil
	case kind == wire.ChangesKind:
		return s.serveChanges(ctx, from, body)
	}
	return s.catalog.Handle(ctx, from, kind, body)
}

// serveMember responds to one of memberCalls, only if both this node and the caller are members.
func (s *server) serveMember(ctx context.Context, from wire.Hello, kind string, body []byte) ([]byte, error) {
	v := s.catalog.View()
	if v == nil {
		return nil, wire.Refuse("refused", "this node is not a member yet")
	}
	if err := onlyMembers(v, from); err != nil {
		return nil, err
	}
	return s.memberCalls[kind](ctx, body)
}

// Stranger answers calls of nodes that are no members: they may join.
func (s *server) Stranger(ctx context.Context, from wire.Hello, kind string, body []byte) ([]byte, error) {
	if kind == copyguard.CallInquire {
		return s.admission.Handle(ctx, from, kind, body) // one that is joining again knows no members yet
	}
	if err := s.screen(from); err != nil {
		return nil, err
	}
	if kind == catalog.CallJoin && s.antientropy == nil {
		return nil, wire.Refuse("refused", "%v", errNoJoin)
	}
	return s.catalog.HandleNonMember(ctx, from, kind, body)
}

// onlyMembers refuses a call of anybody else.
func onlyMembers(v *schema.View, from wire.Hello) error {
	if _, member := v.Ring.Index(from.Node); !member || from.Cluster != v.Cluster {
		return wire.Refuse("refused", "node %s is not a member of this cluster", from.Node)
	}
	return nil
}

// serveAntiEntropy answers a member's anti-entropy; nobody else is shown rows.
func (s *server) serveAntiEntropy(ctx context.Context, from wire.Hello, kind string, body []byte) ([]byte, error) {
	v := s.catalog.View()
	if v == nil || s.antientropy == nil {
		return nil, wire.Refuse("off", "anti-entropy is turned off on this node")
	}
	if err := onlyMembers(v, from); err != nil {
		return nil, err
	}
	return s.antientropy.Handle(ctx, from.Node, kind, body)
}

// isAntiEntropy reports whether a control call is anti-entropy's.
func isAntiEntropy(kind string) bool { return strings.HasPrefix(kind, "antientropy.") }

// serveChanges answers a member that follows a table.
func (s *server) serveChanges(ctx context.Context, from wire.Hello, body []byte) ([]byte, error) {
	v := s.catalog.View()
	if v == nil {
		return nil, wire.Refuse("off", "this node has not joined a cluster yet")
	}
	if err := onlyMembers(v, from); err != nil {
		return nil, err
	}
	var q wire.ChangesRequest
	if err := wire.DecodeChangesRequest(body, &q); err != nil {
		return nil, err
	}
	a := s.Replica.Changes(ctx, from.Node, &q)
	return wire.AppendChangesAnswer(make([]byte, 0, len(a.Rows)+128), &a), nil
}

// serveRebalance answers a member's call about the change on its way.
func (s *server) serveRebalance(from wire.Hello) ([]byte, error) {
	v := s.catalog.View()
	if v == nil || s.rebalance == nil {
		return nil, wire.Refuse("off", "%v", topology.ErrStill)
	}
	if err := onlyMembers(v, from); err != nil {
		return nil, err
	}
	return s.rebalance.Handle()
}
