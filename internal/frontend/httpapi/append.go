package httpapi

import (
	"context"
	"net/http"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/input/timeparse"
	"github.com/dunlindb/dunlin/internal/process/hlc"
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
	q, err := a.request(r, "w", "sloppy", "receipt", "key", "sender", "time_format", "tz")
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
	body, err := a.readEvent(w, r)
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
	out, err := a.write(r.Context(), w, opts, func(wr *coordinator.Write, m *rows.Maker) error {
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

// write makes one write of one row, which add adds.
func (a *API) write(ctx context.Context, w *answer, opts coordinator.WriteOptions, add func(*coordinator.Write, *rows.Maker) error) (*client.Appended, error) {
	if err := w.allowed(); err != nil {
		return nil, err
	}
	wr, err := a.env.Coordinator.NewWrite(ctx, opts)
	if err != nil {
		return nil, err
	}
	defer wr.Release()
	timestamp := wr.Timestamp()
	m, ok := a.makers.Get().(*rows.Maker)
	if !ok {
		m = &rows.Maker{}
	}
	defer a.makers.Put(m)
	if err := add(wr, m); err != nil {
		return nil, err
	}
	w.usage.Charge(wr.Rows(), wr.Bytes())
	// From here on the write may be applied, whatever its outcome: a retry with
	// this timestamp changes nothing that came later.
	w.clock = timestamp
	w.Header().Set(headerTimestamp, clockText(timestamp))
	result, err := rows.Commit(ctx, a.env.Coordinator, wr, opts.Timeout, a.metrics.pauses.Inc)
	if err != nil {
		return nil, err
	}
	var superseded hlc.Timestamp
	for row := range wr.Rows() {
		if err == nil {
			err = result.Row(row).Err
		}
		timestamp = max(timestamp, result.Timestamp(row))
		superseded = max(superseded, result.Superseded(row))
	}
	if timestamp != wr.Timestamp() { // also after an error, since the second round may be applied
		w.seen(result.Clock)
		w.Header().Set(headerTimestamp, clockText(timestamp))
	}
	if err != nil {
		return nil, err
	}
	if superseded > 0 {
		w.Header().Set(ingest.HeaderSuperseded, clockText(superseded))
	}
	group := result.Row(0)
	return &client.Appended{Timestamp: int64(timestamp), Behind: w.behind, Acks: group.Acks, Replicas: group.Replicas, Receipt: problem.NewReceipt(group.Receipt)}, nil
}
