package httpapi

import (
	"net/http"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/model/schema"
	engine "github.com/dunlindb/dunlin/internal/query"
	"github.com/dunlindb/dunlin/ring/token"
)

// The bounds of a page.
const (
	limitUnset = 100
	limitMax   = 10_000
	pageBytes  = 4 << 20
)

// slice is a request for events of a stream.
type slice struct {
	read      coordinator.ReadRequest
	partition []byte
	from, to  time.Time // as the request gives them; zero: no bound
}

// getEvents reads a page of a stream.
func (a *API) getEvents(w *answer, r *http.Request) error {
	q, err := a.input.request(r, "from", "to", "time_format", "tz", "after", "limit", "order", "r", "cursor", "receipt")
	if err != nil {
		return err
	}
	s, err := a.slice(&q)
	if err != nil {
		return err
	}
	result, err := a.store.read(w, r, &s.read)
	if err != nil {
		return err
	}
	defer result.Release()
	w.clock = result.Clock
	w.warnOfStreamCutoff(s.read.Table, engine.ReadStart(s.from, s.to), q.stream)
	next := s.next(result)
	if accepts(r.Header, ingest.MediaType) {
		return a.writeLines(w, s, result, next)
	}
	return a.writePage(w, s, result, next)
}

// slice reads the parameters of getEvents.
func (a *API) slice(q *request) (*slice, error) {
	opts, err := q.serialReadOptions()
	if err != nil {
		return nil, err
	}
	limit, err := q.limit(limitUnset, limitMax)
	if err != nil {
		return nil, err
	}
	t, err := rows.Table(a.env.View(), schema.EventsTable)
	if err != nil {
		return nil, err
	}
	s := &slice{partition: rows.StreamPartition(q.stream)}
	s.read = coordinator.ReadRequest{Table: t, Partition: s.partition, MaxRows: limit, MaxBytes: pageBytes, Options: opts}
	switch q.query["order"] {
	case "", "asc":
	case "desc":
		s.read.Reverse = true
	default:
		return nil, problem.BadInput("order", "is "+problem.Quoted(q.query["order"])+": use asc or desc")
	}
	if err := s.bounds(q); err != nil {
		return nil, err
	}
	return s, s.resume(q.query)
}

// bounds sets where the slice begins and ends: from is inclusive; to and after
// are exclusive.
func (s *slice) bounds(q *request) error {
	from, given, err := q.time("from")
	if err != nil {
		return err
	}
	if given {
		s.from = from
		s.startAt(rows.EventSuffix(s.read.Table, event.FirstID(from)))
	}
	to, given, err := q.time("to")
	if err != nil {
		return err
	}
	if given {
		s.to = to
		s.read.End = rows.EventSuffix(s.read.Table, event.FirstID(to))
	}
	if text, given := q.query["after"]; given {
		id, err := event.ParseID(text)
		if err != nil {
			return problem.BadInput("after", err.Error())
		}
		if id.Time().After(s.from) {
			s.from = id.Time()
		}
		s.startAt(rows.Beyond(rows.EventSuffix(s.read.Table, id)))
	}
	return nil
}

// startAt moves the beginning up to a suffix.
func (s *slice) startAt(suffix []byte) {
	if s.read.Start == nil || string(suffix) > string(s.read.Start) {
		s.read.Start = suffix
	}
}

// resume goes on from a cursor.
func (s *slice) resume(q query) error {
	text, given := q["cursor"]
	if !given {
		return nil
	}
	c, err := coordinator.ParseCursor(text)
	if err != nil {
		return err
	}
	if c.Table != s.read.Table.ID || c.Reverse != s.read.Reverse || string(c.Partition) != string(s.partition) {
		return &coordinator.CursorError{Reason: "it belongs to a different request"}
	}
	if _, err := s.read.Table.Shape.DecodeSuffix(c.Suffix); err != nil {
		return &coordinator.CursorError{Reason: "its position is not an event id"}
	}
	if !s.read.Reverse {
		s.startAt(rows.Beyond(c.Suffix))
	} else if s.read.End == nil || string(c.Suffix) < string(s.read.End) {
		s.read.End = c.Suffix
	}
	return nil
}

// next is the cursor of the page after a result; empty if there is none.
func (s *slice) next(result *coordinator.ReadResult) string {
	if !result.More {
		return ""
	}
	return coordinator.Cursor{
		Table: s.read.Table.ID, Reverse: s.read.Reverse, Token: token.Of(s.partition),
		Partition: s.partition, Suffix: result.End,
	}.String()
}

// writePage writes {"events":[…],"next":…}.
func (a *API) writePage(w *answer, s *slice, result *coordinator.ReadResult, next string) error {
	w.jsonHeader()
	room := a.room()
	defer a.keepRoom(room)
	buf := append(*room, `{"events":[`...)
	for i := range result.Rows {
		if i > 0 {
			buf = append(buf, ',')
		}
		var err error
		if buf, err = rows.AppendEvent(buf, s.read.Table, &result.Rows[i]); err != nil {
			return err
		}
		if buf, err = w.spill(buf); err != nil {
			return err
		}
	}
	buf = append(buf, `],"next":`...)
	if next == "" {
		buf = append(buf, "null"...)
	} else {
		buf = event.AppendString(buf, []byte(next))
	}
	if result.Receipt != nil {
		text, err := problem.ReceiptJSON(result.Receipt)
		if err != nil {
			return err
		}
		buf = append(append(buf, `,"receipt":`...), text...)
	}
	return w.end(append(buf, "}\n"...))
}

// writeLines writes an event a line; the next cursor is in Dunlin-Next.
func (a *API) writeLines(w *answer, s *slice, result *coordinator.ReadResult, next string) error {
	h := w.Header()
	h.Set("Content-Type", ingest.MediaType)
	h.Set("Cache-Control", "no-store")
	if next != "" {
		h.Set(headerNext, next)
	}
	if err := setReceipt(h, result.Receipt); err != nil {
		return err
	}
	room := a.room()
	defer a.keepRoom(room)
	buf := *room
	for i := range result.Rows {
		var err error
		if buf, err = rows.AppendEventLine(buf, nil, s.read.Table, &result.Rows[i]); err != nil {
			return err
		}
		if buf, err = w.spill(buf); err != nil {
			return err
		}
	}
	return w.end(buf)
}

// getEvent reads one event.
func (a *API) getEvent(w *answer, r *http.Request) error {
	q, err := a.input.request(r, "r", "receipt")
	if err != nil {
		return err
	}
	opts, err := q.serialReadOptions()
	if err != nil {
		return err
	}
	id, err := pathID(r)
	if err != nil {
		return err
	}
	t, err := rows.Table(a.env.View(), schema.EventsTable)
	if err != nil {
		return err
	}
	suffix := rows.EventSuffix(t, id)
	result, err := a.store.read(w, r, &coordinator.ReadRequest{
		Table: t, Partition: rows.StreamPartition(q.stream), Start: suffix, End: rows.Beyond(suffix), MaxRows: 1, MaxBytes: pageBytes, Options: opts,
	})
	if err != nil {
		return err
	}
	defer result.Release()
	w.clock = result.Clock
	if err := setReceipt(w.Header(), result.Receipt); err != nil {
		return err
	}
	if len(result.Rows) == 0 {
		w.warnOfStreamCutoff(t, id.Time(), q.stream)
		return noSuchEvent(id)
	}
	room := a.room()
	defer a.keepRoom(room)
	buf, err := rows.AppendEvent(*room, t, &result.Rows[0])
	if err != nil {
		return err
	}
	w.jsonHeader()
	return w.end(append(buf, '\n'))
}

func noSuchEvent(id event.ID) error {
	return &problem.NotFoundError{Detail: "the stream has no event " + id.String()}
}

// pathID reads the id in a path.
func pathID(r *http.Request) (event.ID, error) {
	id, err := event.ParseID(r.PathValue("id"))
	if err != nil {
		return id, problem.BadInput("id", err.Error())
	}
	return id, nil
}
