package admin

import (
	"cmp"
	"io"
	"net/http"
	"strconv"
	"strings"
)

// Readiness is whether a node should be sent requests: *node.Readiness.
type Readiness interface {
	// Unready lists why it should not.
	Unready() []string
	// LocallyReady disregards the quorum.
	LocallyReady() bool
	// HadQuorum reports whether it has reached a quorum since its start.
	HadQuorum() bool
}

// DataReadiness is whether a node holds the data that it should: *node.Healing.
type DataReadiness interface {
	// Lacking lists why the node cannot stand in for another replica.
	Lacking() []string
}

// ready takes quorum=false from load balancers whose clients write at one or any, and data=true from
// supervisors that stop a node whenever the others are ready. It takes quorum_once=true from those
// that are both, as Kubernetes is. That is no third value of quorum, which release 0.8 would refuse.
func (s *Server) ready(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	needsQuorum, err := strconv.ParseBool(cmp.Or(query.Get("quorum"), "true"))
	if err != nil {
		http.Error(w, "quorum must be true or false", http.StatusBadRequest)
		return
	}
	needsData, err := strconv.ParseBool(query.Get("data"))
	if err != nil && query.Has("data") {
		http.Error(w, "data must be true or false", http.StatusBadRequest)
		return
	}
	onceSuffices, err := strconv.ParseBool(query.Get("quorum_once"))
	if err != nil && query.Has("quorum_once") {
		http.Error(w, "quorum_once must be true or false", http.StatusBadRequest)
		return
	}
	if onceSuffices && s.env.Readiness.HadQuorum() {
		needsQuorum = false
	}
	reasons := s.env.Readiness.Unready()
	if !needsQuorum && s.env.Readiness.LocallyReady() {
		reasons = nil
	}
	if needsData && s.env.Data != nil {
		reasons = append(reasons, s.env.Data.Lacking()...)
	}
	if len(reasons) == 0 {
		_, _ = io.WriteString(w, "ready\n")
		return
	}
	w.WriteHeader(http.StatusServiceUnavailable)
	_, _ = io.WriteString(w, strings.Join(reasons, "\n")+"\n")
}
