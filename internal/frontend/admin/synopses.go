package admin

import (
	"context"
	"fmt"
	"net/http"
	"strconv"

	"github.com/dunlindb/dunlin/internal/format/backfill"
)

// synopsisSource reaches all members. With a positive rate they also build synopses.
type synopsisSource interface {
	Synopses(ctx context.Context, rate int64) (backfill.Report, error)
}

func (s *Server) synopses(w http.ResponseWriter, r *http.Request) { s.reportSynopses(w, r, 0) }

func (s *Server) buildSynopses(w http.ResponseWriter, r *http.Request) {
	const parameter = "bytes_per_second"
	rate := int64(backfill.DefaultRate)
	if query := r.URL.Query(); query.Has(parameter) {
		var err error
		rate, err = strconv.ParseInt(query.Get(parameter), 10, 64)
		if err != nil || rate < backfill.LeastRate {
			detail := fmt.Sprintf("%s is %q: give a whole number of at least %d", parameter, query.Get(parameter), backfill.LeastRate)
			fail(w, http.StatusBadRequest, detail, parameter)
			return
		}
	}
	s.reportSynopses(w, r, rate)
}

func (s *Server) reportSynopses(w http.ResponseWriter, r *http.Request, rate int64) {
	report, err := s.env.Synopses.Synopses(r.Context(), rate)
	if err != nil {
		fail(w, http.StatusConflict, err.Error(), "")
		return
	}
	answer(w, report)
}
