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

// lossAccepter is a Node that can give up such rows: *node.Node.
type lossAccepter interface {
	AcceptLoss(ctx context.Context) error
}

func (s *Server) acceptLoss(w http.ResponseWriter, r *http.Request) {
	node, ok := s.env.Node.(lossAccepter)
	if !ok {
		fail(w, http.StatusConflict, "this node does not repair damage", "")
		return
	}
	// A client that leaves must not end it halfway: a large span takes long to copy.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), acceptLossTimeout)
	defer cancel()
	if err := node.AcceptLoss(ctx); err != nil {
		fail(w, http.StatusConflict, err.Error(), "")
		return
	}
	answer(w, s.env.Node.Repair())
}
