package httpapi

import (
	"net/http"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/input/timeparse"
)

const repeatedHourWarning = "a time " + timeparse.RepeatedHourWarning

// postStreamEvents appends one event, or takes NDJSON as bulk, or CloudEvents.
func (a *API) postStreamEvents(w *answer, r *http.Request) error {
	if isCloudEvent(r.Header) {
		return a.postCloudEvents(w, r)
	}
	media, err := contentType(r.Header)
	if err != nil {
		return err
	}
	if isConditional(r) {
		return a.appendIf(w, r, media)
	}
	if media == ingest.MediaType {
		return a.ingest(w, r)
	}
	q, err := a.input.request(r, "w", "sloppy", "receipt", "key", "sender", "time_format", "tz")
	if err != nil {
		return err
	}
	lines, err := q.lines(r)
	if err != nil {
		return err
	}
	key := w.idempotencyKey(&q, r)
	if key != "" {
		lines = rows.NewLines(key)
	}
	opts, err := w.writeOptions(&q, r.Header)
	if err != nil {
		return err
	}
	body, err := a.input.readEvent(w, r)
	if err != nil {
		return err
	}
	var ev event.Event
	if err := a.limits.Scan(body, &ev, &q.times); err != nil {
		return err
	}
	if ev.HasStream && string(ev.Stream) != string(q.stream) {
		return &event.FieldError{Field: "stream", Reason: "does not match the stream in the URL"}
	}
	if err := rows.CheckExpiry(&ev, q.stream, w.restrictedOn); err != nil {
		return err
	}
	mayDouble := lines.Identify(&ev, 1, body)
	id, err := a.limits.Identify(&ev, a.env.Physical(), a.env.IDs)
	if err != nil {
		return err
	}
	if err := keyError(r, keyNeedsTime); err != nil && !rows.ChoosesID(&ev) {
		return err
	}
	if ev.InRepeatedHour {
		w.warn(repeatedHourWarning)
	}
	out, err := a.store.write(r.Context(), w, opts, func(wr *coordinator.Write, m *rows.Maker) error {
		m.Restricted = rows.ChoosesID(&ev) && w.restrictedOn(q.stream)
		_, err := m.AppendUntil(wr, ev.Expires, q.stream, id, ev.Type, ev.Data)
		return err
	})
	if err != nil {
		return err
	}
	out.ID, out.Time, out.MayDouble = id.String(), string(event.AppendTime(nil, id.Time())), mayDouble
	return w.written(http.StatusCreated, out)
}
