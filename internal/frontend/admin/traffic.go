package admin

import (
	"context"
	"net/http"

	"github.com/dunlindb/dunlin/internal/diagnose/traffic"
)

// TrafficSource collects the request counters of all members.
type TrafficSource interface {
	// Traffic fails only on a node that is not a member.
	Traffic(ctx context.Context) (*traffic.Cluster, error)
	// TrafficHistory also collects the members' earlier readings.
	TrafficHistory(ctx context.Context) (*traffic.Cluster, error)
}

func (s *Server) traffic(w http.ResponseWriter, r *http.Request) {
	collect := s.env.Traffic.Traffic
	switch r.URL.Query().Get("history") {
	case "", "false":
	case "true":
		collect = s.env.Traffic.TrafficHistory
	default:
		fail(w, http.StatusBadRequest, "history must be true or false", "history")
		return
	}
	counters, err := collect(r.Context())
	respond(w, counters, err, unavailable)
}
