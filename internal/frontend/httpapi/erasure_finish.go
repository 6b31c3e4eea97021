package httpapi

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/erasures"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/query/survey"
)

// This file hands erasures to the cluster, and shows how far they are (ADR 102).

// ErasureFinisher is *erasures.Finisher.
type ErasureFinisher interface {
	Submit(ctx context.Context, s erasures.Subject) (erasures.Record, error)
	SubmitQuery(ctx context.Context, q *erasures.Query) (r erasures.Record, recorded bool, err error)
	CheckQuery(ctx context.Context, q *erasures.Query) ([]survey.Waiting, error)
	Find(ctx context.Context, s erasures.Subject) (r erasures.Record, known bool, err error)
	List(ctx context.Context, at hlc.Timestamp) ([]erasures.Record, error)
}

// shownErasure is a record as users see it.
type shownErasure struct {
	Stream  string           `json:"stream,omitempty"`
	Prefix  string           `json:"prefix,omitempty"`
	User    string           `json:"user,omitempty"`
	Tenant  string           `json:"tenant,omitempty"`
	At      hlc.Timestamp    `json:"at"`
	State   erasures.State   `json:"state"`
	Ended   time.Time        `json:"ended,omitzero"`
	Waiting []client.Waiting `json:"waiting"`
	// Unsearched says that the erasure will end as incomplete, unless a check with its query passes.
	Unsearched bool `json:"unsearched,omitempty"`
	// Restored says that it ends as incomplete, because a restore may have brought events back.
	Restored bool `json:"restored,omitempty"`
}

func showErasure(r *erasures.Record) *shownErasure {
	shown := &shownErasure{
		Stream: r.Stream, Prefix: r.Prefix, User: r.User, Tenant: r.Tenant, At: r.At, State: r.State(),
		Waiting: showWaiting(r.Waiting), Unsearched: r.Unsearched && !r.Checked && !r.Restored, Restored: r.Restored,
	}
	if r.Ended != 0 {
		shown.Ended = r.Ended.Time().UTC()
	}
	return shown
}

// finish records an erasure whose deletes are acknowledged.
func (h *erasureHandler) finish(w *answer, r *http.Request) error {
	var body struct {
		erasureScope
		erasureQuery
		At         hlc.Timestamp `json:"at"`
		Unsearched bool          `json:"unsearched"`
	}
	if err := h.decode(w, r, &body); err != nil {
		return err
	}
	if body.Stream == nil && body.Prefix == nil {
		q, err := h.deletedQuery(w, body.erasureQuery, body.At)
		if err != nil {
			return err
		}
		q.Unsearched = body.Unsearched
		return h.finishQuery(w, r, q)
	}
	if body.erasureQuery != (erasureQuery{}) || body.Unsearched {
		return problem.BadInput("body", "has a field of an erasure by a query, beside a stream or a prefix")
	}
	scope, err := h.checkScope(w, body.erasureScope)
	if err != nil {
		return err
	}
	if body.At < earliestBegin {
		return problem.BadInput("at", "must be the timestamp of the deletes, in microseconds")
	}
	record, err := h.submit(w, r, erasures.Subject{Stream: string(scope.Partition), Prefix: string(scope.Prefix), At: body.At})
	if err != nil {
		return err
	}
	return w.json(http.StatusOK, map[string]any{"erasure": showErasure(&record)})
}

func (h *erasureHandler) submit(w *answer, r *http.Request, s erasures.Subject) (erasures.Record, error) {
	record, err := h.finisher.Submit(r.Context(), s)
	if s.Prefix != "" {
		w.caller.Audit("erase prefix", s.Prefix, err)
	} else {
		w.caller.Audit("erase stream", s.Stream, err)
	}
	return record, finishProblem(err)
}

// finishQuery does a page of the search for copies, which needs the query.
func (h *erasureHandler) finishQuery(w *answer, r *http.Request, q *erasures.Query) error {
	if err := h.searches.admit(r.Context(), w.holder); err != nil {
		return err
	}
	if err := h.searches.acquire(r.Context(), w.holder); err != nil {
		return err
	}
	defer h.searches.running.Give(w.holder, 1)
	record, recorded, err := h.finisher.SubmitQuery(r.Context(), q)
	if err != nil {
		return finishProblem(err)
	}
	if !recorded {
		return w.json(http.StatusOK, map[string]any{"more": true})
	}
	w.caller.Audit("erase copies", "the matches of the erasure "+strconv.FormatInt(int64(record.At), 10), nil)
	return w.json(http.StatusOK, map[string]any{"erasure": showErasure(&record)})
}

// deletedQuery checks a request about a query whose matches are deleted.
func (h *erasureHandler) deletedQuery(w *answer, body erasureQuery, at hlc.Timestamp) (*erasures.Query, error) {
	selection, program, err := h.selectMatches(w, body)
	if err != nil {
		return nil, err
	}
	if at < body.Began {
		return nil, problem.BadInput("at", "must be the greatest of began and of the values that the deletes have returned")
	}
	deleted := survey.DeletedMatches{Selection: selection, At: at}
	return &erasures.Query{DeletedMatches: deleted, User: w.caller.Name, Tenant: w.tenant.Name(), Streams: commonPrefix(program)}, nil
}

// commonPrefix begins the name of each stream that a program may select.
func commonPrefix(program *logql.Program) string {
	sorted, prefix := program.Streams()
	if len(sorted) == 0 {
		return prefix
	}
	first, last := sorted[0], sorted[len(sorted)-1]
	n := 0
	for n < min(len(first), len(last)) && first[n] == last[n] {
		n++
	}
	return first[:n]
}

func finishProblem(err error) error {
	switch {
	case errors.Is(err, erasures.ErrAhead):
		return problem.BadInput("at", "lies in the future: it must be the timestamp of the deletes")
	case errors.Is(err, erasures.ErrEnded):
		return &problem.ConflictError{Field: "began", Reason: "belongs to an erasure that has ended: each query needs its own value from /v1/erasure/begin"}
	case errors.Is(err, survey.ErrNoClock):
		return errDistrustedClock
	case errors.Is(err, erasures.ErrTooMany), errors.Is(err, erasures.ErrNotStored):
		return &problem.UnavailableError{Detail: err.Error()}
	}
	return err
}

// withCopies extends the members' proof for a stream or a prefix to the copies of the events. It records an
// erasure whose client has not done so, but only once the events are gone: until then, nothing shows that
// the client has deleted them.
func (h *erasureHandler) withCopies(w *answer, r *http.Request, s erasures.Subject, waiting []survey.Waiting) ([]survey.Waiting, error) {
	record, known, err := h.finisher.Find(r.Context(), s)
	if err == nil && !known && len(waiting) == 0 {
		record, err = h.submit(w, r, s)
		known = true
	}
	if err != nil || !known || record.State() != erasures.Running {
		return waiting, err
	}
	for i := range waiting {
		waiting[i].Missed = "" // the cluster deletes that stream by itself
	}
	if len(waiting) == 0 {
		waiting = record.Waiting
	}
	if len(waiting) == 0 {
		waiting = []survey.Waiting{{Node: h.self, Why: "has recorded the erasure, which is about to go on"}}
	}
	return waiting, nil
}

// list lists the erasures that the caller could have begun.
func (h *erasureHandler) list(w *answer, r *http.Request) error {
	q, err := h.input.request(r, "at")
	if err != nil {
		return err
	}
	var at hlc.Timestamp
	if _, given := q.query["at"]; given {
		if at, err = deletedAt(q.query); err != nil {
			return err
		}
	}
	records, err := h.finisher.List(r.Context(), at)
	if err != nil {
		return err
	}
	shown := []*shownErasure{}
	for i := range records {
		if w.maySeeErasure(records[i].Subject) {
			shown = append(shown, showErasure(&records[i]))
		}
	}
	return w.json(http.StatusOK, map[string]any{"erasures": shown})
}

func (w *answer) maySeeErasure(s erasures.Subject) bool {
	may := func(right access.Right, on access.Scope) bool {
		return w.caller.May(&access.Grant{Right: right, On: on})
	}
	switch {
	case s.Stream != "":
		return !w.tenant.Hides([]byte(s.Stream)) && may(access.Write, access.Stream(s.Stream))
	case s.Prefix != "": // its reasons may name streams
		on := access.Streams(s.Prefix)
		return w.tenant.CheckPrefix(s.Prefix, "") == nil && may(access.Write, on) && may(access.Read, on)
	case w.tenant.Name() != "" && w.tenant.Name() != s.Tenant:
		return false
	}
	return s.User == w.caller.Name || may(access.Write, access.Streams(""))
}
