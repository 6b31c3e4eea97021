package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// streamsPage is a page of streams: names, or with details.
type streamsPage struct {
	Streams any     `json:"streams"`
	Next    *string `json:"next"`
	Warning string  `json:"warning,omitempty"`
}

// getStreams lists streams in order of name.
func (a *API) getStreams(w *answer, r *http.Request) error {
	q, err := a.input.request(r, "limit", "prefix", "after", "cursor", "details", "r")
	if err != nil {
		return err
	}
	limit, err := q.limit(limitUnset, limitMax)
	if err != nil {
		return err
	}
	after, err := streamsAfter(q.query)
	if err != nil {
		return err
	}
	details, err := q.flag("details")
	if err != nil {
		return err
	}
	level, err := quorum.ParseLevel(cmp.Or(q.query["r"], "one"))
	if err != nil {
		return err
	}
	t, err := rows.Table(a.env.View(), schema.EventsTable)
	if err != nil {
		return err
	}
	if err := w.holdPage(r.Context(), limit, &a.store.nameSize); err != nil {
		return err
	}
	result, err := w.listVisible(r.Context(), coordinator.ListRequest{
		Table: t, Prefix: []byte(q.query["prefix"]), After: []byte(after), Details: details, MaxRows: limit, Timeout: q.timeout, Level: &level,
	})
	if err != nil {
		return err
	}
	page, size := streamsPage{}, 0
	for i := range result.Partitions {
		size += len(result.Partitions[i].Name)
	}
	if page.Streams, err = streamsOf(t, result.Partitions, details); err != nil {
		return err
	}
	w.caller.Usage().RecordReads(1, len(result.Partitions), size)
	if err := w.havePage(r.Context(), len(result.Partitions), size, &a.store.nameSize); err != nil {
		return err
	}
	if result.Next != nil {
		next := string(result.Next)
		page.Next = &next
	}
	if len(result.Partitions) == 0 && page.Next == nil && after == "" {
		page.Warning = starWarning(q.query["prefix"])
	}
	return w.json(http.StatusOK, page)
}

// streamsAfter is the name after which a page begins. Programs written for release 0.1 pass the
// previous page's next as cursor.
func streamsAfter(q query) (string, error) {
	cursor, given := q["cursor"]
	_, both := q["after"]
	switch {
	case !given:
		return q["after"], nil
	case both:
		return "", problem.BadInput("cursor", "is an alias of after: use only one of them")
	case cursor == "":
		return "", problem.BadInput("cursor", "is empty: omit it for the first page")
	}
	return cursor, nil
}

// streamsOf is the list as JSON has it.
func streamsOf(t *schema.TableView, all []coordinator.Listed, details bool) (any, error) {
	names, whole := make([]string, len(all)), make([]client.Stream, len(all))
	for i := range all {
		p := &all[i]
		if names[i] = string(p.Name); !details {
			continue
		}
		whole[i] = client.Stream{Name: names[i], Events: p.Rows, Bytes: p.Bytes, About: p.About}
		if len(p.Last) == 0 {
			continue // its events cannot be read at present
		}
		id, err := rows.EventID(t, p.Last)
		if err != nil {
			return nil, fmt.Errorf("httpapi: the last event of a stream: %w", err)
		}
		whole[i].Last = client.FormatTime(id.Time())
	}
	if details {
		return whole, nil
	}
	return names, nil
}

// deleteStream deletes a stream, or its events before a time. Either way the
// delete is stamped now, so that what is written later shows, however old its
// time.
func (a *API) deleteStream(w *answer, r *http.Request) error {
	q, err := a.input.request(r, "before", "time_format", "tz", "w", "sloppy", "receipt")
	if err != nil {
		return err
	}
	opts, err := w.writeOptions(&q, r.Header)
	if err != nil {
		return err
	}
	before, given, err := a.deleteBound(&q)
	if err != nil {
		return err
	}
	if given {
		if err := a.checkDeletions(r.Context(), q.stream, before); err != nil {
			return err
		}
	}
	attempted := false
	out, err := a.store.write(r.Context(), w, opts, func(wr *coordinator.Write, m *rows.Maker) error {
		attempted = true
		return m.DeleteStream(wr, q.stream, before, given)
	})
	if attempted { // also a delete that has failed may have been applied
		times := ""
		if given {
			times = "before " + client.FormatTime(before)
		}
		w.caller.AuditStreamDelete(string(q.stream), times, err)
	}
	if err != nil {
		return err
	}
	return w.written(http.StatusOK, out)
}

// deleteBound reads the time before which a delete ends. It refuses the requests that were meant to trim
// a stream, and would empty it.
func (a *API) deleteBound(q *request) (before time.Time, given bool, err error) {
	text, given := q.query["before"]
	if !given {
		for _, modifier := range []string{"time_format", "tz"} {
			if _, has := q.query[modifier]; has {
				return before, false, problem.BadInput("before", fmt.Sprintf(
					"is missing, although %s is given: add before=TIME, or leave out %[1]s to delete the whole stream", modifier))
			}
		}
		return before, false, nil
	}
	if strings.TrimSpace(text) == "" {
		return before, true, problem.BadInput("before", "is empty: give a time, or leave out the parameter to delete the whole stream")
	}
	q.times.Now = a.env.Physical
	if before, _, err = q.time("before"); err != nil {
		return before, true, err
	}
	if before.After(a.env.Physical()) && q.times.LacksYear(text) {
		return before, true, problem.BadInput("before", fmt.Sprintf(
			"is %s, which has no year, and would mean %s, in the future: give the year", problem.Quoted(text), client.FormatTime(before)))
	}
	return before, true, nil
}

// deletionsMax bounds the deletions by time that a stream has side by side. Every read
// of it goes through them, until they are purged.
const deletionsMax = 1000

// checkDeletions refuses one more deletion where there are too many that reach farther;
// the others it replaces. Writes are blind, so this looks before: at one replica, since
// the bound need not be exact. If none answers, the write says why.
func (a *API) checkDeletions(ctx context.Context, stream []byte, before time.Time) error {
	t, err := rows.Table(a.env.View(), schema.EventsTable)
	if err != nil {
		return err
	}
	end := rows.EventSuffix(t, event.FirstID(before))
	result, err := a.env.Coordinator.Read(ctx, &coordinator.ReadRequest{
		Table: t, Partition: rows.StreamPartition(stream), Start: end, End: end, MaxRows: 1,
		Options: coordinator.ReadOptions{Level: quorum.One, Timeout: time.Second},
	})
	if err != nil {
		return nil
	}
	farther := 0
	for _, d := range result.Deleted {
		if d.End == nil || bytes.Compare(d.End, end) > 0 {
			farther++
		}
	}
	if farther >= deletionsMax {
		return &problem.ConflictError{Field: "before", Reason: fmt.Sprintf(
			"is earlier than that of %d pending deletes of this stream, which is the limit: delete up to a later time, which replaces them, or retry after tombstone GC, in about 15 minutes", farther)}
	}
	return nil
}

// deleteEvent deletes one event.
func (a *API) deleteEvent(w *answer, r *http.Request) error {
	q, err := a.input.request(r, "w", "sloppy", "receipt")
	if err != nil {
		return err
	}
	opts, err := w.writeOptions(&q, r.Header)
	if err != nil {
		return err
	}
	id, err := pathID(r)
	if err != nil {
		return err
	}
	out, err := a.store.write(r.Context(), w, opts, func(wr *coordinator.Write, m *rows.Maker) error {
		return m.DeleteEvent(wr, q.stream, id)
	})
	if err != nil {
		return err
	}
	return w.written(http.StatusOK, out)
}
