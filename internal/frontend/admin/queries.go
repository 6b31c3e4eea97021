package admin

import (
	"context"
	"fmt"
	"net/http"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/query/running"
)

// queryControl reaches the queries of all members. Its methods fail only on a node that is not a member.
type queryControl interface {
	Queries(ctx context.Context) (running.List, error)
	// CancelQuery lists the query that it has canceled, if any member had it.
	CancelQuery(ctx context.Context, id string) (running.List, error)
}

func (s *Server) withQueries(handle http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		handle(w, r)
	}
}

func (s *Server) listQueries(w http.ResponseWriter, r *http.Request) {
	list, err := s.env.Queries.Queries(r.Context())
	respond(w, list, err, unavailable)
}

func (s *Server) cancelQuery(w http.ResponseWriter, r *http.Request) {
	const did = "queries cancel"
	id := r.PathValue("id")
	found, err := s.env.Queries.CancelQuery(r.Context(), id)
	switch {
	case err != nil:
		unavailable(w, audit(w, did, id, err))
	case len(found.Queries) > 0:
		q := found.Queries[0]
		respond(w, q, audit(w, did, fmt.Sprintf("%s of %q at %s", id, q.User, q.From), nil), unavailable)
	case len(found.Missing) > 0: // the query may still run
		member := found.Missing[0]
		err = fmt.Errorf("the query %q was not found, but may run on node %s: %s", id, units.ShortID(member.Node), member.Reason)
		unavailable(w, audit(w, did, id, err))
	default:
		err = fmt.Errorf("no query has the id %q: it may have ended. \"dunlin queries\" lists the ids", id)
		fail(w, http.StatusNotFound, audit(w, did, id, err).Error(), "id")
	}
}
