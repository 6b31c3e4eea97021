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
}

// trafficHistorian is a TrafficSource that also collects the members' earlier readings.
type trafficHistorian interface {
	TrafficHistory(ctx context.Context) (*traffic.Cluster, error)
}

func (s *Server) traffic(w http.ResponseWriter, r *http.Request) {
	if s.env.Traffic == nil {
		fail(w, http.StatusNotImplemented, "this node does not report traffic", "")
		return
	}
	collect := s.env.Traffic.Traffic
	switch r.URL.Query().Get("history") {
	case "", "false":
	case "true":
		if historian, ok := s.env.Traffic.(trafficHistorian); ok {
			collect = historian.TrafficHistory
		}
	default:
		fail(w, http.StatusBadRequest, "history must be true or false", "history")
		return
	}
	counters, err := collect(r.Context())
	respond(w, counters, err, unavailable)
}
