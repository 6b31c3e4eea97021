package admin

import (
	"net/http"
	"strings"

	"github.com/dunlindb/dunlin/client"
)

func (s *Server) recoverCluster(w http.ResponseWriter, r *http.Request) {
	request, ok := readRecovery(w, r)
	if !ok {
		return
	}
	if err := audit(w, "recover", asJSON(request), s.env.Topology.Recover(r.Context(), request)); err != nil {
		refuse(w, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func (s *Server) planRecovery(w http.ResponseWriter, r *http.Request) {
	request, ok := readRecovery(w, r)
	if !ok {
		return
	}
	plan, err := s.env.Topology.PlanRecovery(r.Context(), request)
	respond(w, plan, err, refuse)
}

func (s *Server) clearRecoveryLoss(w http.ResponseWriter, r *http.Request) {
	operate(w, r, "clear recovery loss", "", s.env.Topology.ClearRecoveryLoss)
}

// readRecovery reads a request for a recovery, or responds with what it lacks.
func readRecovery(w http.ResponseWriter, r *http.Request) (request client.RecoverRequest, ok bool) {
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
