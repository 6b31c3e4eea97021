package admin

import (
	"context"
	"net/http"

	"github.com/dunlindb/dunlin/internal/measure/traffic"
)

// TrafficSource collects the request counters of all members.
type TrafficSource interface {
	// Traffic fails only on a node that is not a member.
	Traffic(ctx context.Context) (*traffic.Cluster, error)
}

func (s *Server) traffic(w http.ResponseWriter, r *http.Request) {
	if s.env.Traffic == nil {
		fail(w, http.StatusNotImplemented, "this node does not report traffic", "")
		return
	}
	counters, err := s.env.Traffic.Traffic(r.Context())
	respond(w, counters, err, unavailable)
}
