package httpapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/input/loosejson"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/logql/causes"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	engine "github.com/dunlindb/dunlin/internal/query"
	"github.com/dunlindb/dunlin/internal/query/survey"
	"github.com/dunlindb/dunlin/ring"
)

// This file and the files erasure_*.go have the routes of an erasure by a query (ADR 91).
//
// The query is a secret, and so may be the names of its streams. Errors reach the node's log, the audit
// log and the client's logs. So no error here quotes the body, or passes on the message of a parser.

// erasureHandler serves the erasures of streams, of prefixes and of a query's matches.
type erasureHandler struct {
	streams  Erasure
	prefixes PrefixErasure
	matches  QueryErasure
	finisher ErasureFinisher
	self     ring.NodeID

	engine   queryEngine    // for the samples that explain a search's result
	searches *searchLimiter // an erasure's search takes its turn among the queries
	input    *requestReader
	store    *rowStore
	view     func() *schema.View
}

// QueryErasure finds and checks the matches of a query on all members: *survey.Surveyor.
type QueryErasure interface {
	Matches(ctx context.Context, s survey.Selection, cursor []byte) (survey.MatchPage, error)
	MatchesErased(ctx context.Context, d survey.DeletedMatches) ([]survey.Waiting, error)
}

const (
	erasureBodyBytes = 1 << 20
	// earliestBegin is a timestamp of 1973. A smaller one is in a larger unit, and no write is that old,
	// so a check would certify events that are all still there.
	earliestBegin = 1e14
)

// erasureQuery is what a search and a check have in common.
type erasureQuery struct {
	client.EventSelection
	Began hlc.Timestamp `json:"began"`
}

// erasurePage is the response to a search.
type erasurePage struct {
	Matches    []client.StoredMatch    `json:"matches"`
	Unsearched []client.Waiting        `json:"unsearched"`
	Next       []byte                  `json:"next"`
	Warnings   []client.ErasureWarning `json:"warnings"` // of the last page
}

// search lists matches that an erasure has to delete.
func (h *erasureHandler) search(w *answer, r *http.Request) error {
	var body struct {
		erasureQuery
		Cursor []byte `json:"cursor"`
	}
	if err := h.decode(w, r, &body); err != nil {
		return err
	}
	selection, program, err := h.selectMatches(w, body.erasureQuery)
	if err != nil {
		return err
	}
	if err := h.searches.admit(r.Context(), w.holder); err != nil {
		return err
	}
	page, err := h.findPage(w, r, selection, program, body.Cursor)
	if err != nil {
		return err
	}
	text, err := json.Marshal(page)
	if err != nil {
		return err
	}
	if err := w.hold(r.Context(), len(text)); err != nil {
		return err
	}
	return w.text(http.StatusOK, append(text, '\n'))
}

func (h *erasureHandler) findPage(w *answer, r *http.Request, selection survey.Selection, program *logql.Program, cursor []byte) (erasurePage, error) {
	if err := h.searches.acquire(r.Context(), w.holder); err != nil {
		return erasurePage{}, err
	}
	defer h.searches.running.Give(w.holder, 1)
	found, err := h.matches.Matches(r.Context(), selection, cursor)
	if errors.Is(err, survey.ErrCursor) {
		return erasurePage{}, problem.BadInput("cursor", "must be next from the previous page")
	}
	if err != nil {
		return erasurePage{}, err
	}
	check := versionCheck{coordinator: h.store.coordinator, view: h.view()}
	if found.Matches, err = check.harmless(r.Context(), selection, found.Matches); err != nil {
		return erasurePage{}, err
	}
	for _, m := range found.Matches {
		if why := causes.ExplainDoubt(m.Failure); why != "" {
			return erasurePage{}, wideErasure(why)
		}
	}
	page := newErasurePage(found, selection.Table)
	if found.Next == nil {
		page.Warnings = erasureSampler{handler: h, w: w, selection: selection, program: program}.warnings(r.Context(), found.Found)
	}
	return page, nil
}

func newErasurePage(found survey.MatchPage, liveTable uint32) erasurePage {
	page := erasurePage{Matches: []client.StoredMatch{}, Unsearched: []client.Waiting{}, Next: found.Next, Warnings: []client.ErasureWarning{}}
	for _, m := range found.Matches {
		page.Matches = append(page.Matches, client.StoredMatch{
			Table: m.Table, Undo: m.Table != liveTable, Stream: m.Stream, ID: m.ID, Timestamp: m.Timestamp, Error: m.Failure, Line: m.Line,
		})
	}
	for _, place := range found.Unsearched {
		page.Unsearched = append(page.Unsearched, client.Waiting{Node: place.Node.String(), Why: place.Why})
	}
	return page
}

// checkQuery is checkStream for the matches of a query.
func (h *erasureHandler) checkQuery(w *answer, r *http.Request) error {
	var body struct {
		erasureQuery
		At hlc.Timestamp `json:"at"`
	}
	if err := h.decode(w, r, &body); err != nil {
		return err
	}
	q, err := h.deletedQuery(w, body.erasureQuery, body.At)
	if err != nil {
		return err
	}
	waiting, err := h.finisher.CheckQuery(r.Context(), q)
	if err != nil {
		return finishProblem(err)
	}
	return w.erasure(waiting)
}

// decode checks what all routes of /v1/erasure need, and decodes the body. It refuses unknown fields: a
// misspelled "from" would widen the erasure to all times.
func (h *erasureHandler) decode(w *answer, r *http.Request, into any) error {
	if r.URL.RawQuery != "" {
		return problem.BadInput("URL", "has parameters, which proxies log: this route takes only a JSON body")
	}
	if err := labelset.CheckTenant(w.tenant.Name()); err != nil {
		return problem.BadInput(labelset.Header, err.Error())
	}
	if media, _ := mediaType(r.Header); media != typeJSON {
		return &problem.MediaTypeError{Header: "Content-Type", Value: r.Header.Get("Content-Type"), Want: typeJSON}
	}
	text, err := h.input.readWhole(w, r, whole{what: "body", limit: erasureBodyBytes}, unfolding{free: unfoldFree})
	if err != nil {
		return err
	}
	if err := loosejson.CheckCounts(text, erasureDeletesMax); err != nil {
		return problem.BadInput("body", err.Error())
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if decoder.Decode(into) != nil || decoder.More() {
		return problem.BadInput("body", "is not JSON, or has an unknown or malformed field: /v1/openapi.yaml lists the fields")
	}
	return nil
}

var errNoMetadataSearch = &problem.NotImplementedError{Detail: "an erasure cannot search structured metadata until all members run a release after 0.8"}

// selectMatches checks the query, its times and the caller's rights.
func (h *erasureHandler) selectMatches(w *answer, q erasureQuery) (survey.Selection, *logql.Program, error) {
	view := h.view()
	t, err := rows.Table(view, schema.EventsTable)
	if err != nil {
		return survey.Selection{}, nil, err
	}
	program, err := parseSecretQuery(w.tenant.Name(), q.Query)
	if err != nil {
		return survey.Selection{}, nil, err
	}
	if q.Metadata {
		if view.Features < schema.FeatureRelease09 {
			return survey.Selection{}, nil, errNoMetadataSearch
		}
		program.SearchMetadata()
	}
	s := survey.Selection{Table: t.ID, Program: program.Encode(), From: eventTime(q.From, event.MinTime), To: eventTime(q.To, event.MaxTime), Began: q.Began}
	switch {
	case !s.From.Before(s.To):
		return s, nil, problem.BadInput("from", "is not before to")
	case s.Began < earliestBegin:
		return s, nil, problem.BadInput("began", "must be the value of at from /v1/erasure/begin, in microseconds")
	}
	return s, program, w.allowedToErase(scopesOf(streamsOfErasure(program)), access.Read, access.Write)
}

// streamsOfErasure returns the streams that a program may select.
func streamsOfErasure(program *logql.Program) *engine.Streams {
	names, prefix := program.Streams()
	if names == nil {
		return &engine.Streams{Prefixes: []string{prefix}}
	}
	return &engine.Streams{Names: names}
}

func parseSecretQuery(tenant, text string) (*logql.Program, error) {
	query, err := logql.ParseFor(tenant, text)
	if err != nil {
		invalid := problem.BadInput("query", "is invalid. The reason could quote a secret: to see it, run an ordinary query with another text")
		if syntax, ok := errors.AsType[*logql.Error](err); ok {
			invalid.Line, invalid.Column = syntax.Line, syntax.Column
		}
		return nil, invalid
	}
	if query.IsMetric() {
		return nil, problem.BadInput("query", "is a metric query: give a selector with filters")
	}
	program := query.Programs()[0]
	if mistake, ok := errors.AsType[*logql.Error](causes.CheckErasure(program)); ok {
		refusal := wideErasure(mistake.Message)
		refusal.Line, refusal.Column = mistake.Line, mistake.Column
		return nil, refusal
	}
	return program, nil
}

func wideErasure(why string) *problem.InputError {
	return &problem.InputError{Field: "query", Reason: "may match more than you mean: " + why, Code: client.ReasonWideErasure}
}

// eventTime limits a time to those that events can have.
func eventTime(t, ifZero time.Time) time.Time {
	switch {
	case t.IsZero():
		return ifZero
	case t.Before(event.MinTime):
		return event.MinTime
	case t.After(event.MaxTime):
		return event.MaxTime
	}
	return t
}

// allowedToErase needs the rights on every scope. A query leaves forbidden streams out, but an erasure
// would then report success while the text is still there.
func (w *answer) allowedToErase(scopes []access.Scope, rights ...access.Right) error {
	role := w.caller.Role()
	for _, right := range rights {
		all := access.Grant{Right: right, On: access.Streams("")}
		if role == nil { // the cluster is open, or the login has ended
			return w.caller.Check(&all)
		}
		for _, scope := range scopes {
			if role.May(&access.Grant{Right: right, On: scope}) {
				continue
			}
			// Check would write the scope to the audit log. A tenant's name is no secret.
			lacks := all
			if tenant := labelset.Prefix(w.tenant.Name()); strings.HasPrefix(scope.Stream, tenant) {
				lacks.On = access.Streams(tenant)
			}
			denied := fmt.Errorf("an erasure needs write and read on every stream that it may select: %w", &access.DeniedError{User: w.caller.Name, Lacks: lacks})
			return w.caller.Refuse(right.String(), "the streams of an erasure", denied)
		}
	}
	return nil
}
