package admin

import (
	"context"
	"net/http"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
)

// clockConfirmer accepts the machines' time on all members, or previews that.
type clockConfirmer interface {
	ConfirmClock(context.Context, client.ClockConfirmation) (client.ClockPlan, error)
}

func (s *Server) clocks(w http.ResponseWriter, r *http.Request) {
	var options doctor.Options
	_, _, options.LoggedIn = r.BasicAuth()
	if snapshot := s.examine(w, r); snapshot != nil {
		answer(w, doctor.Clocks(snapshot, options))
	}
}

func (s *Server) confirmClock(w http.ResponseWriter, r *http.Request) {
	var q client.ClockConfirmation
	switch {
	case !readBody(w, r, &q):
		return
	case !q.DryRun && q.Time.IsZero():
		fail(w, http.StatusBadRequest, "nothing was changed: give the time that a dry run has returned", "time")
		return
	case s.env.Catalog != nil && s.env.Catalog.HeldBack():
		// It reaches the members that would delete, and its plan may lack a shorter retention or a dropped table.
		unavailable(w, errHeldBack)
		return
	}
	plan, err := s.env.Clocks.ConfirmClock(r.Context(), q)
	if !q.DryRun {
		err = audit(w, "clock confirm", asJSON(plan), err)
	}
	respond(w, plan, err, func(w http.ResponseWriter, err error) {
		fail(w, http.StatusConflict, "nothing was changed: "+err.Error(), "")
	})
}
