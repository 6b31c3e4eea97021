package httpapi

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/query/survey"
)

// erasureScope names a stream or a prefix. An erasure by a query names neither.
type erasureScope struct {
	Stream *string `json:"stream"`
	Prefix *string `json:"prefix"`
}

var errDistrustedClock = &problem.UnavailableError{Detail: "this node does not trust its clock: use another node, and run dunlin clock"}

// begin gives an erasure its timestamp.
func (h *erasureHandler) begin(w *answer, r *http.Request) error {
	var body erasureScope
	if err := h.decode(w, r, &body); err != nil {
		return err
	}
	scope, err := h.checkScope(w, body)
	if err != nil {
		return err
	}
	began, err := h.streams.Begin(r.Context(), scope)
	if ahead, ok := errors.AsType[*survey.AheadError](err); ok {
		return body.aheadOfClocks(ahead)
	}
	if errors.Is(err, survey.ErrNoClock) {
		return errDistrustedClock
	}
	if err != nil {
		return err
	}
	w.seen(began.At)
	return w.json(http.StatusOK, struct {
		At       hlc.Timestamp `json:"at"`
		Complete bool          `json:"complete"`
	}{began.At, began.Complete})
}

// checkScope asks for the rights that the erasure's later steps need.
func (h *erasureHandler) checkScope(w *answer, body erasureScope) (s survey.Scope, err error) {
	t, err := rows.Table(h.view(), schema.EventsTable)
	if err != nil {
		return s, err
	}
	s.Table = t.ID
	switch {
	case body.Stream != nil && body.Prefix != nil:
		return s, problem.BadInput("prefix", "cannot be combined with stream")
	case body.Stream != nil:
		stream := []byte(*body.Stream)
		if err := h.input.limits.CheckName("stream", stream); err != nil {
			return s, err
		}
		if err := w.tenant.CheckStream(stream); err != nil {
			return s, err
		}
		s.Partition = rows.StreamPartition(stream)
		return s, w.caller.Check(&access.Grant{Right: access.Write, On: access.Stream(*body.Stream)})
	case body.Prefix != nil:
		s.Prefix = []byte(*body.Prefix)
		if err := h.input.limits.CheckName("prefix", s.Prefix); err != nil {
			return s, err
		}
		if err := w.tenant.CheckPrefix(*body.Prefix, "the streams of this prefix"); err != nil {
			return s, err
		}
		for _, right := range []access.Right{access.Write, access.Read} {
			if err := w.caller.Check(&access.Grant{Right: right, On: access.Streams(*body.Prefix)}); err != nil {
				return s, err
			}
		}
	}
	return s, nil
}

func (s erasureScope) aheadOfClocks(e *survey.AheadError) error {
	field, holds := "stream", "has"
	if s.Prefix != nil {
		field, holds = "prefix", fmt.Sprintf("includes the stream %q, which has", e.Partition)
	}
	return &problem.ConflictError{Field: field, Reason: fmt.Sprintf(
		"%s an event that was written at %s, ahead of all clocks. Run dunlin clock. If the clocks are right, erase it after that time. "+
			"Or stop its producers, delete it, and erase it once dunlin doctor no longer reports future-timestamps", holds, client.FormatTime(hlc.Timestamp(e.Timestamp).Time()))}
}
