package ingest

import (
	"encoding/base64"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/input/loosejson"
)

// RefusedStream has what shippers sent that is no event, for a week.
const RefusedStream = rows.RefusedStream

const (
	refusedFor   = 7 * 24 * time.Hour
	refusedBytes = 100 << 20 // that a node adds in a day
)

// refusals counts what was added to RefusedStream today.
type refusals struct {
	mu    sync.Mutex // guards the fields below
	day   int64
	bytes int
}

// allow reports whether so many bytes more may be added. Less than 0 were not added after all.
func (r *refusals) allow(now time.Time, bytes int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if day := now.Unix() / (24 * 60 * 60); day != r.day {
		r.day, r.bytes = day, 0
	}
	if r.bytes+bytes > refusedBytes {
		return false
	}
	r.bytes = max(0, r.bytes+bytes)
	return true
}

// refuse turns a line that is no event into one that says so. If that cannot be written
// now, the line has failed, and is sent again.
func (b *bulk) refuse(r Record, l *line) {
	p := problem.Of(l.err)
	if problem.Retriable(&p) {
		return
	}
	l.why = l.err
	l.err = nil
	b.tick()
	if r.Event != nil {
		r.Text = showEvent(r.Event)
	}
	data, cut := b.refusal(p.Detail, r)
	if !b.g.refusals.allow(b.now, len(data)) {
		b.g.metrics.notKept.Inc()
		return
	}
	l.kept = len(data)
	l.cut = cut
	if !b.openWrite() {
		return
	}
	kind := strings.TrimPrefix(p.Type, problem.TypePrefix)
	id := b.g.env.IDs.Next(b.now)
	row, err := b.maker.Append(b.open.write, refusedFor, []byte(RefusedStream), id, []byte(kind), data)
	if err != nil {
		l.why, l.err = nil, err // the catalog has gone meanwhile
		return
	}
	l.row, l.id, l.made = row, id, true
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
func (b *bulk) refuseRest(stopped error) {
	var damaged *problem.DamagedError
	if !b.request.Refuse || !errors.As(stopped, &damaged) {
		return
	}
	rest := b.split.Rest()
	b.lines++
	_ = b.put(Record{Text: rest.Text, Size: rest.Size, Err: damaged.Err}) // the damage is the error to report
}
