package ingest

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/input/loosejson"
)

// RefusedStream has what shippers sent that is no event, for a week.
const RefusedStream = rows.RefusedStream

const refusedFor = 7 * 24 * time.Hour

// refuse takes a line that is no event, and holds back one for RefusedStream that says so. If it cannot,
// the line has failed, and the error ends the request.
func (b *bulk) refuse(r Record, l *line) error {
	p := problem.Of(l.err)
	if problem.Retriable(&p) {
		return nil
	}
	b.tick()
	if r.Event != nil {
		r.Text = showEvent(r.Event)
	}
	data, cut := b.refusal(p.Detail, r)
	kind := strings.TrimPrefix(p.Type, problem.TypePrefix)
	id := b.g.env.IDs.Next(b.now)
	if err := b.holdRefusal(spooled{number: l.number, id: id, typ: []byte(kind), data: data}, p.Detail); err != nil {
		b.g.metrics.notKept.Inc()
		l.err = err
		return err
	}
	l.why, l.err = l.err, nil
	l.id, l.made = id, true
	l.cut = cut
	return nil
}

func (b *bulk) holdRefusal(r spooled, reason string) error {
	s := &b.shipment
	if !b.g.rooms.take(&s.claim, b.g.env.Physical(), len(r.data)) {
		return &problem.NoRoomError{Detail: fmt.Sprintf("record %d is invalid, and this user has filled today's %d MiB of %s on this node: "+
			"correct the sender, or wait until midnight UTC. The record's error: %s", r.number, refusedBytes>>20, RefusedStream, reason)}
	}
	if s.refused.isEmpty() {
		s.refusedSince = b.arrived
	}
	return s.refused.add(b.g.env.Space, r)
}

// addRefusal adds an event for RefusedStream to the open batch. The error ends the request.
func (b *bulk) addRefusal(r spooled) error {
	if b.open == nil {
		if err := b.openBatch(); err != nil {
			return err
		}
	}
	l := line{number: r.number, row: noRow, isRefusal: true}
	if b.openWrite() {
		row, err := b.maker.Append(b.open.write, refusedFor, []byte(RefusedStream), r.id, r.typ, r.data)
		if err == nil {
			l.row = row
		}
		l.err = err
	}
	b.appendLine(l, []byte(RefusedStream), len(r.data))
	return nil
}

// refusal is the data of an event in RefusedStream. What was sent is in event, if it is a JSON
// object. Else its beginning is in text, and in text_base64 too if that is not UTF-8.
func (b *bulk) refusal(reason string, r Record) (data []byte, cut bool) {
	data = appendText([]byte(`{"reason":`), []byte(reason))
	for _, f := range []struct{ name, value string }{{"stream", string(b.streamOf(r))}, {"sender", b.request.Sender}, {"user", b.request.User}} {
		if f.value != "" {
			data = append(append(append(data, `,"`...), f.name...), `":`...)
			data = appendText(data, []byte(f.value))
		}
	}
	size := max(r.Size, len(r.Text))
	data = strconv.AppendInt(append(data, `,"bytes":`...), int64(size), 10)
	if size == len(r.Text) && size <= b.g.limits.EventBytes && event.Pick(r.Text, nil, nil) == nil {
		whole := slices.Concat(data, []byte(`,"event":`), r.Text, []byte("}"))
		if event.CheckData(whole) == nil { // the refusal is one level deeper than the record
			return whole, false
		}
	}
	text := r.Text[:min(len(r.Text), loosejson.HeadBytes)]
	cut = len(text) < size
	if cut {
		text = trimPartialRune(text)
		data = append(data, `,"cut":true`...)
	}
	data = appendText(append(data, `,"text":`...), text)
	if !utf8.Valid(text) {
		data = append(base64.StdEncoding.AppendEncode(append(data, `,"text_base64":"`...), text), '"')
	}
	return append(data, '}'), cut
}

// streamOf returns the stream that a refused record was meant for, if that is known. The erasure of that
// stream finds the record by it.
func (b *bulk) streamOf(r Record) []byte {
	stream := b.request.Stream
	switch {
	case r.Event != nil:
		stream = r.Event.Stream
	case stream == nil && r.Err == nil: // the record was read, at least in part
		stream = b.event.Stream
	}
	if b.g.limits.CheckName("stream", stream) != nil {
		return nil
	}
	return stream
}

// showEvent writes an event as /v1/events reads it.
func showEvent(ev *event.Event) []byte {
	text := appendText([]byte(`{"stream":`), ev.Stream)
	if !ev.Time.IsZero() {
		text = append(event.AppendTime(append(text, `,"time":"`...), ev.Time), '"')
	}
	if len(ev.Type) > 0 {
		text = appendText(append(text, `,"type":`...), ev.Type)
	}
	return slices.Concat(text, []byte(`,"data":`), ev.Data, []byte("}"))
}

func appendText(dst, text []byte) []byte {
	return event.AppendString(dst, loosejson.EscapeInvalid(text))
}

// trimPartialRune removes the character that a cut has gone through.
func trimPartialRune(text []byte) []byte {
	for i := len(text) - 1; i >= 0 && i > len(text)-utf8.UTFMax; i-- {
		if utf8.RuneStart(text[i]) && !utf8.FullRune(text[i:]) {
			return text[:i]
		}
	}
	return text
}

// refuseRest leaves a trace of a damaged body in RefusedStream. The request fails all the same,
// but its sender is about to drop it, and many senders do not log responses.
func (b *bulk) refuseRest(damaged *problem.DamagedError) error {
	rest := b.split.Rest()
	b.lines++
	return b.put(Record{Text: rest.Text, Size: rest.Size, Err: damaged.Err}, b.lines)
}
