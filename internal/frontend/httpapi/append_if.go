package httpapi

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// A conditional append is one mutation, so its body is limited, unlike that of a bulk request.
const (
	conditionalBytes  = 2 << 20 // or one event of the largest size
	conditionalEvents = 1000
)

// conditionalAppend adds events to the end of a stream, all or none.
//
// The version of a stream is the id of its last event. That works because each append takes ids above
// it: ids rise in the order of the decisions, whatever the clocks say.
type conditionalAppend struct {
	api *API
	conditionalRequest
	table  *schema.TableView
	events []newEvent
	key    string // from idempotencyKey

	inRepeatedHour bool // the time of an event is
	restricted     bool // see rows.Maker: the read of a quorum may miss an event that was appended below that level

	isRetry bool // the client says that an earlier attempt may have been applied
}

// headerRetry marks a conditional append of which an earlier attempt may have been applied.
const headerRetry = "Dunlin-Retry"

type newEvent struct {
	id        event.ID // zero: it is made when the last id is known
	keyed     event.ID // takes the place of id; zero unless the request has a key and the event only a time
	hash      uint32   // of the request's key, if any, and the event's text; part of keyed, and of a raised id
	given     *idRange // nil: the node chooses the id, at least within its instant
	typ, data []byte
	expires   time.Time
}

// ownID is the id that the event is to be stored with, or zero.
func (e *newEvent) ownID() event.ID { return cmp.Or(e.keyed, e.id) }

// appendIf appends JSON or NDJSON with a precondition.
func (a *API) appendIf(w *answer, r *http.Request, media string) (err error) {
	c := &conditionalAppend{api: a}
	if c.conditionalRequest, err = a.input.conditionalRequest(w, r, "time_format", "tz"); err != nil {
		return err
	}
	if err := c.parseVersions(); err != nil {
		return err
	}
	c.key = w.idempotencyKey(&c.request, r)
	c.restricted = w.restrictedOn(c.stream)
	c.isRetry = r.Header.Get(headerRetry) != ""
	if err := c.readEvents(w, r, media); err != nil {
		return err
	}
	if c.inRepeatedHour {
		w.warn(repeatedHourWarning)
	}
	if err := c.checkKey(w, r); err != nil {
		return err
	}
	if c.table, err = rows.Table(a.env.View(), schema.EventsTable); err != nil {
		return err
	}
	c.update.Read = coordinator.ReadRequest{Table: c.table, Partition: rows.StreamPartition(c.stream), Reverse: true, MaxRows: 1}
	c.update.Decide = c.decide
	o, out, err := c.store(w, r)
	if err != nil {
		return err
	}

	status := http.StatusCreated
	if !o.applied {
		status, o.version = http.StatusOK, c.events[len(c.events)-1].ownID().String()
		w.Header().Set("ETag", entityTag(o.version))
	}
	last, err := event.ParseID(o.version)
	if err != nil {
		return err
	}
	out.ID, out.Time = o.version, string(event.AppendTime(nil, last.Time()))
	return w.written(status, out)
}

// store succeeds if it has applied the append, or an earlier request has stored the same events.
func (c *conditionalAppend) store(w *answer, r *http.Request) (decision, *client.Appended, error) {
	o, out, err := c.api.store.update(w, r, &c.update)
	if err != nil || o.applied {
		return o, out, err
	}
	out.Timestamp, err = c.storedBefore(w, r)
	if err != nil || out.Timestamp != 0 {
		return o, out, err
	}
	if o.mayUndoDelete {
		return o, nil, problem.ErrRetryAfterDelete
	}
	// Among the events of one instant, a keyed id may be too low where the node's own id is not.
	// The request would succeed without its key, so it must succeed with it.
	if c.raiseKeyedIDs() {
		return c.store(w, r)
	}
	// "If-Match: *" names no id to rise above.
	if c.precondition.holds(o.version) && c.dropKeyedIDs() {
		if c.holdsAfterwards() {
			return o, nil, keyError(r, keyNeedsLaterTime)
		}
		w.warn(keyOnCondition)
		return c.store(w, r)
	}
	return o, nil, c.refusal(w, o.version)
}

// parseVersions refuses what is no id, and gives the others the spelling of responses.
func (c *conditionalAppend) parseVersions() error {
	for _, cond := range c.precondition {
		for i, version := range cond.versions {
			id, err := event.ParseID(version)
			if err != nil {
				return problem.BadInput(cond.header, "must be the id of the stream's last event, but "+problem.Quoted(version)+" "+err.Error())
			}
			cond.versions[i] = id.String()
		}
	}
	return nil
}

func (c *conditionalAppend) readEvents(w *answer, r *http.Request, media string) error {
	if media != ingest.MediaType {
		body, err := c.api.input.readEvent(w, r)
		if err != nil {
			return err
		}
		return c.addEvent(body)
	}
	body, err := c.api.input.readText(w, r, "body", max(conditionalBytes, c.api.cfg.EventBytes+len("\r\n")))
	if err != nil {
		return err
	}
	number := 0
	for line := range bytes.Lines(body) {
		number++
		line = bytes.TrimSpace(line)
		if len(line) == 0 {
			continue
		}
		if len(c.events) == conditionalEvents {
			return problem.BadInput("body", fmt.Sprintf("has more than %d events, the limit of a conditional append: split it", conditionalEvents))
		}
		err := c.addEvent(line)
		if errors.As(err, new(*coordinator.SkewedError)) {
			return err
		}
		if err != nil {
			return problem.BadInput("body", fmt.Sprintf("line %d: %s; no event was stored", number, problem.Of(err).Detail))
		}
	}
	if len(c.events) == 0 {
		return problem.BadInput("body", "has no events")
	}
	return nil
}

func (c *conditionalAppend) addEvent(text []byte) error {
	var ev event.Event
	limits := &c.api.limits
	if err := limits.Scan(text, &ev, &c.times); err != nil {
		return err
	}
	if ev.HasStream && !bytes.Equal(ev.Stream, c.stream) {
		return &event.FieldError{Field: "stream", Reason: "does not match the stream in the URL"}
	}
	if err := rows.CheckExpiry(&ev, c.stream, func([]byte) bool { return c.restricted }); err != nil {
		return err
	}
	id, err := limits.Identify(&ev, c.api.env.Physical(), c.api.env.IDs)
	if err != nil {
		return err
	}
	c.inRepeatedHour = c.inRepeatedHour || ev.InRepeatedHour
	added := newEvent{id: id, typ: ev.Type, data: ev.Data, expires: ev.Expires}
	switch {
	case ev.HasID, ev.HasKey:
		added.given = possibleIDs(&ev, id)
	case !ev.HasTime:
		added.id = event.ID{}
	default:
		c.deriveKeyedID(&added, ev.Time, text)
	}
	c.events = append(c.events, added)
	return nil
}

// decide is coordinator.UpdateRequest.Decide. It writes nothing if the precondition fails, or an id
// of the client would not be the last. Both happen to a request that is repeated, so neither is an error yet.
func (c *conditionalAppend) decide(current *coordinator.ReadResult, wr *coordinator.Write) (_ any, err error) {
	var last event.ID // zero is before all ids
	var version string
	var lastWritten int64
	if len(current.Rows) > 0 {
		if last, err = rows.EventID(c.table, current.Rows[0].Suffix); err != nil {
			return nil, err
		}
		version = last.String()
		lastWritten = current.Rows[0].Row.Newest()
	}
	// Whatever is newer than the last event is a delete, or an event that is deleted or has expired. That may
	// have been the first attempt's, and a second one would bring it back under a higher timestamp.
	if c.isRetry && current.Newest > lastWritten {
		return decision{version: version, mayUndoDelete: true}, nil
	}
	if !c.precondition.holds(version) {
		return decision{version: version}, nil
	}
	ids, rise := c.idsAfter(last)
	if !rise {
		return decision{version: version}, nil
	}
	m := rows.Maker{Restricted: c.restricted}
	for i, ev := range c.events {
		if _, err := m.AppendUntil(wr, ev.expires, c.stream, ids[i], ev.typ, ev.data); err != nil {
			return nil, err
		}
	}
	return decision{applied: true, version: ids[len(ids)-1].String()}, nil
}

// refusal says why decide has written nothing.
func (c *conditionalAppend) refusal(w *answer, version string) error {
	if !c.precondition.holds(version) {
		return w.failed(c.precondition, version, "the stream has no events")
	}
	return problem.BadInput("id", "or time of an event is not later than that of the event before it, in the stream or the request: "+
		"a conditional append only adds to the end. Events that have a key and the same time each need a seq, which must rise. "+
		"Or omit id and time, and keep the time of your own in data")
}

// storedBefore recognises a request that is repeated after a lost response: all its events are stored,
// with their ids and contents. It returns their timestamp, or 0.
//
// A plain read is enough. The round that has just written nothing has settled all earlier proposals,
// and has waited until a quorum has them.
func (c *conditionalAppend) storedBefore(w *answer, r *http.Request) (timestamp int64, err error) {
	spans := make([]record.Span, len(c.events))
	var previous event.ID
	for i, ev := range c.events {
		id := ev.ownID()
		if id.Compare(previous) <= 0 { // also if it has none
			return 0, nil
		}
		suffix := rows.EventSuffix(c.table, id)
		spans[i], previous = record.Span{Start: suffix, End: rows.Beyond(suffix)}, id
	}
	read := coordinator.ReadRequest{
		Table: c.table, Partition: rows.StreamPartition(c.stream), Spans: spans, Start: spans[0].Start, End: spans[len(spans)-1].End,
		MaxBytes: pageBytes, Options: coordinator.ReadOptions{Level: c.update.Write.Level, Timeout: c.timeout},
	}
	for missing := c.events; ; {
		result, err := c.api.env.Coordinator.Read(r.Context(), &read)
		if err != nil {
			return 0, err
		}
		w.seen(result.Clock)
		for i := range result.Rows {
			row := &result.Rows[i].Row
			if !missing[0].equals(row) {
				return 0, nil
			}
			missing, timestamp = missing[1:], row.Liveness.Timestamp
		}
		switch {
		case len(missing) == 0:
			return timestamp, nil
		case !result.More:
			return 0, nil
		}
		read.Start = rows.Beyond(result.End)
	}
}

func (e *newEvent) equals(row *record.Row) bool {
	return bytes.Equal(e.typ, rows.Cell(row, schema.EventsType)) && bytes.Equal(e.data, rows.Cell(row, schema.EventsData))
}
