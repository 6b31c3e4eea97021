package admin

import (
	"context"
	"net/http"
	"time"
)

// PhaseLost is the Quarantined.Phase of a range with damaged rows that no replica can read. It lasts
// until an operator accepts the loss.
const PhaseLost = "lost"

const acceptLossTimeout = time.Hour

func (s *Server) acceptLoss(w http.ResponseWriter, r *http.Request) {
	// A client that leaves must not end it halfway: a large span takes long to copy.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), acceptLossTimeout)
	defer cancel()
	if err := s.env.Healing.AcceptLoss(ctx); err != nil {
		fail(w, http.StatusConflict, err.Error(), "")
		return
	}
	answer(w, s.env.Healing.Repair())
}
