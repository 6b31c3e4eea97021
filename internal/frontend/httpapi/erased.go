package httpapi

import (
	"net/http"
	"strconv"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/erasures"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/query/survey"
)

// checkStream tells who may still have events on disk that a stream had when it was deleted.
func (h *erasureHandler) checkStream(w *answer, r *http.Request) error {
	q, err := h.input.request(r, "at")
	if err != nil {
		return err
	}
	at, err := deletedAt(q.query)
	if err != nil {
		return err
	}
	t, err := rows.Table(h.view(), schema.EventsTable)
	if err != nil {
		return err
	}
	waiting, err := h.streams.Erased(r.Context(), survey.Deleted{Table: t.ID, Partition: rows.StreamPartition(q.stream), At: at})
	if err == nil {
		waiting, err = h.withCopies(w, r, erasures.Subject{Stream: string(q.stream), At: at}, waiting)
	}
	if err != nil {
		return err
	}
	return w.erasure(waiting)
}

// checkPrefix is checkStream for all streams with a prefix.
func (h *erasureHandler) checkPrefix(w *answer, r *http.Request) error {
	q, err := h.input.request(r, "prefix", "at")
	if err != nil {
		return err
	}
	table, prefix, err := h.prefixToErase(w, q.query)
	if err != nil {
		return err
	}
	at, err := deletedAt(q.query)
	if err != nil {
		return err
	}
	waiting, err := h.prefixes.PrefixErased(r.Context(), survey.DeletedPrefix{Table: table, Prefix: prefix, At: at})
	if err == nil {
		waiting, err = h.withCopies(w, r, erasures.Subject{Prefix: string(prefix), At: at}, waiting)
	}
	if err != nil {
		return err
	}
	return w.erasure(waiting)
}

// listStreams lists the streams that the erasure of a prefix has to delete.
func (h *erasureHandler) listStreams(w *answer, r *http.Request) error {
	q, err := h.input.request(r, "prefix", "after", "limit")
	if err != nil {
		return err
	}
	table, prefix, err := h.prefixToErase(w, q.query)
	if err != nil {
		return err
	}
	limit, err := q.limit(limitUnset, limitMax)
	if err != nil {
		return err
	}
	if err := w.holdPage(r.Context(), limit, &h.store.nameSize); err != nil {
		return err
	}
	found, err := h.prefixes.StoredNames(r.Context(), survey.NameQuery{Table: table, Prefix: prefix, After: []byte(q.query["after"]), Most: limit})
	if err != nil {
		return err
	}
	names, size := make([]string, len(found.Names)), 0
	for i, name := range found.Names {
		names[i] = string(name)
		size += len(name)
	}
	if err := w.havePage(r.Context(), len(names), size, &h.store.nameSize); err != nil {
		return err
	}
	page := streamsPage{Streams: names}
	if len(names) == 0 && q.query["after"] == "" {
		page.Warning = starWarning(string(prefix))
	}
	if found.More {
		page.Next = &names[len(names)-1]
	}
	return w.json(http.StatusOK, page)
}

// prefixToErase checks what both routes of a prefix need. Their responses name streams, so the
// caller must be allowed to read too.
func (h *erasureHandler) prefixToErase(w *answer, q query) (table uint32, prefix []byte, err error) {
	if err := w.allowedToCompare(); err != nil {
		return 0, nil, err
	}
	prefix = []byte(q["prefix"])
	if err := h.input.limits.CheckName("prefix", prefix); err != nil {
		return 0, nil, err
	}
	t, err := rows.Table(h.view(), schema.EventsTable)
	if err != nil {
		return 0, nil, err
	}
	return t.ID, prefix, nil
}

func deletedAt(q query) (hlc.Timestamp, error) {
	at, err := strconv.ParseInt(q["at"], 10, 64)
	if err != nil || at < 1 {
		return 0, problem.BadInput("at", "must be the timestamp from the response to the delete")
	}
	return hlc.Timestamp(at), nil
}

func (w *answer) erasure(waiting []survey.Waiting) error {
	state := struct {
		Erased  bool             `json:"erased"`
		Waiting []client.Waiting `json:"waiting"`
	}{len(waiting) == 0, showWaiting(waiting)}
	return w.json(http.StatusOK, state)
}

// showWaiting never returns nil.
func showWaiting(waiting []survey.Waiting) []client.Waiting {
	shown := make([]client.Waiting, len(waiting))
	for i, one := range waiting {
		shown[i] = client.Waiting{Node: one.Node.String(), Why: one.Why, Missed: one.Missed}
	}
	return shown
}
