package admin

import (
	"context"
	"net/http"
	"strings"

	"github.com/dunlindb/dunlin/client/apitypes"
)

// recoveryAccountant is a Node that counts and records what a recovery loses: *node.Node.
type recoveryAccountant interface {
	PlanRecovery(ctx context.Context, r apitypes.RecoverRequest) (apitypes.RecoveryPlan, error)
	ClearRecoveryLoss(ctx context.Context) (apitypes.ClearedLoss, error)
}

// recovering gives a handler the node, or responds as a release without the route would.
func (s *Server) recovering(handle func(http.ResponseWriter, *http.Request, recoveryAccountant)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		node, ok := s.env.Node.(recoveryAccountant)
		if !ok {
			fail(w, http.StatusNotFound, "this node does not count the losses of a recovery", "")
			return
		}
		handle(w, r, node)
	}
}

func (s *Server) recoverCluster(w http.ResponseWriter, r *http.Request) {
	request, ok := readRecovery(w, r)
	if !ok {
		return
	}
	if err := audit(w, "recover", asJSON(request), s.env.Node.Recover(r.Context(), request)); err != nil {
		refuse(w, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func planRecovery(w http.ResponseWriter, r *http.Request, node recoveryAccountant) {
	request, ok := readRecovery(w, r)
	if !ok {
		return
	}
	plan, err := node.PlanRecovery(r.Context(), request)
	respond(w, plan, err, refuse)
}

func clearRecoveryLoss(w http.ResponseWriter, r *http.Request, node recoveryAccountant) {
	operate(w, r, "clear recovery loss", "", node.ClearRecoveryLoss)
}

// readRecovery reads a request for a recovery, or responds with what it lacks.
func readRecovery(w http.ResponseWriter, r *http.Request) (request apitypes.RecoverRequest, ok bool) {
	if !readBody(w, r, &request) {
		return request, false
	}
	for _, needed := range []struct {
		ok            bool
		field, detail string
	}{
		{len(request.Survivors) > 0, "survivors", "give the ids of all members that survive"},
		{request.ClusterName != "", "cluster_name", "give the cluster's name, to confirm that this cluster is meant"},
		{strings.TrimSpace(request.Reason) != "", "reason", "give a reason: it is kept in the catalog"},
	} {
		if !needed.ok {
			fail(w, http.StatusBadRequest, needed.detail, needed.field)
			return request, false
		}
	}
	return request, true
}
