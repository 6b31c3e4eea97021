package life

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
)

// drawStream draws a name. Some names look like patterns or paths, and one is at the limit.
func (w *world) drawStream() string {
	if w.chance(3) {
		return fmt.Sprint("web/", w.draw.IntN(30))
	}
	return oneOf(w.draw, "orders", "orders/eu", "web/", "web/*", "*", "top", "a b?c=%2F#", "größe/✓",
		strings.Repeat("n", w.settings.KeyBytes))
}

// streamRequest addresses a stream in the path or in the query.
func (w *world) streamRequest(method, stream, rest string) *request {
	r := newRequest(method, "/v1/streams/"+url.PathEscape(stream)+rest)
	if !w.chance(2) {
		r.path = "/v1/stream" + rest
		r.query.Set("stream", stream)
	}
	r.partition = keyOf(eventsTable, stream)
	return r
}

// draft is an event that a user is about to send.
type draft struct {
	stream, key, marker string
	kind                string
	data                string    // JSON
	time                time.Time // zero: the node chooses
	expires             time.Time // zero: never
	id                  string    // empty: the node chooses
	exact               bool      // the node must keep data byte for byte
	invalid             bool
	copied              bool // dunlin/refused may have its marker
	conditional         bool
	line                *pushedLine
	journal             *journalFields
}

// drawTime draws the time of an event, in whole milliseconds.
func (w *world) drawTime() time.Time {
	t := w.now().Add(-w.upTo(time.Minute))
	switch w.draw.IntN(12) {
	case 0, 1:
		t = t.Add(-w.upTo(6 * w.settings.EventsWindow))
	case 2:
		t = w.drawOldTime()
	case 3:
		t = t.Add(w.upTo(w.settings.MaxFuture))
	case 4: // the first or last millisecond of a window
		width := int64(w.settings.EventsWindow / time.Second)
		t = time.Unix(t.Unix()/width*width, 0).Add(-time.Duration(w.draw.IntN(2)) * time.Millisecond)
	}
	return t.Truncate(time.Millisecond).UTC()
}

// drawOldTime is older than the longest retention period that the operator sets. Few windows are
// used, because reading a stream costs a seek for each.
func (w *world) drawOldTime() time.Time {
	age := oneOf(w.draw, 10*week, 11*week, 30*week, 52*week, 1500*week)
	return w.settings.Birth.Add(-age - w.upTo(day)).Truncate(time.Millisecond)
}

func (w *world) newDraft(stream string) *draft {
	w.events++
	d := &draft{stream: stream, key: fmt.Sprint("e", w.events), time: w.drawTime(), exact: true}
	w.fill(d, oneOf(w.draw, 0, 0, 0, 20, 300))
	return d
}

// fill gives a draft new data.
func (w *world) fill(d *draft, padding int) {
	d.marker = randomText(w.draw, markerLength)
	d.pad(randomText(w.draw, padding))
}

// pad sets the data. The space after the colon shows whether the node has encoded it again.
func (d *draft) pad(padding string) {
	d.data = fmt.Sprintf(`{"m": "~%s~%s","n":%d,"pad":"%s"}`, d.key, d.marker, numberOf(d.marker), padding)
}

func (w *world) drawKind() string { return oneOf(w.draw, "", "INFO", "ERROR") }

// encode writes a draft as the API's own event, and draws how it is identified.
func (w *world) encode(d *draft, r *request, withStream bool) string {
	fields := `"data":` + d.data
	if withStream {
		fields += `,"stream":` + mustJSON(d.stream)
	}
	if d.journal == nil {
		d.kind = w.drawKind()
	}
	if d.kind != "" {
		fields += `,"type":` + mustJSON(d.kind)
	}
	if !d.expires.IsZero() {
		fields += `,"expires":` + mustJSON(d.expires)
	}
	switch form := w.draw.IntN(6); {
	case d.invalid:
		return w.spoil(fields)
	case d.id != "":
		fields += `,"id":` + mustJSON(d.id)
	case d.time.IsZero():
	case form == 0:
		d.id = event.KeyID(d.time, []byte(d.marker)).String()
		fields += `,"id":` + mustJSON(d.id)
	case form == 1:
		fields += fmt.Sprintf(`,"time":%q,"key":%q,"seq":%d`, r.spell(d.time), d.key, w.draw.IntN(1000))
	default:
		fields += fmt.Sprintf(`,"time":%q`, r.spell(d.time))
	}
	return "{" + fields + "}"
}

// spoil makes an invalid event of the fields of a valid one.
func (w *world) spoil(fields string) string {
	return "{" + fields + oneOf(w.draw,
		`,}`, `,"colour":1}`, `,"time":"yesterday"}`, `,"id":"7"}`, `,"key":"k"}`, `,"type":7}`,
		`,"time":"1969-12-31T00:00:00Z"}`, `,"time":"2150-01-01T00:00:00Z"}`,
		`,"type":"`+strings.Repeat("t", w.settings.EventBytes)+`"}`)
}

// stored adds an event to the model. The request began at a time, and has just ended.
func (w *world) stored(d *draft, p promise, began time.Time) {
	r := w.tables[eventsTable].row(d.stream, d.key)
	r.id = cmp.Or(d.id, r.id) // a retry keeps the id
	r.at = instant(d.time)
	if d.time.IsZero() {
		r.at = period{began.Add(-time.Second), w.now().Add(time.Second)}
	}
	if d.time.IsZero() && !p.acknowledged {
		// A node that is starting serves a request after its client has left.
		r.at.to = r.at.to.Add(time.Minute)
	}
	v := w.version(d.marker, p)
	v.kind = d.kind
	v.expires = d.expires
	v.line = d.line
	v.journal = d.journal
	// All attempts have the same marker, which dunlin/refused keeps if any of them was refused.
	v.unnamed = d.copied
	if d.copied { // a merge may yet bring a version of an earlier attempt
		w.copied.Store(d.marker, true)
	}
	if earlier := r.find(d.marker); earlier != nil && earlier.unnamed {
		v.unnamed = true
	}
	for i := range r.versions {
		if v.unnamed && r.versions[i].value == d.marker {
			r.versions[i].unnamed = true
		}
	}
	v.rewritable = w.rewritableUntil(d, r, p, began)
	v.endedOutages = w.endedOutages(began)
	if d.exact {
		v.payload = d.data
	}
	r.versions = append(r.versions, v)
}

// mayBeTooOld reports whether retention justifies the refusal of an event.
func (w *world) mayBeTooOld(d *draft) bool {
	return !d.time.IsZero() && d.time.Before(w.tables[eventsTable].cutoff)
}

// settle records the status that an event has got, as a request or as a line of one.
func (w *world) settle(d *draft, status int, p promise, got *response) {
	refused := status == http.StatusBadRequest || status == http.StatusRequestEntityTooLarge
	invalid := d.invalid || d.defeatsKeyOf(got.request)
	switch {
	case invalid && status/100 == 2:
		w.violate(BrokenPromise, "the invalid event %s was accepted: %s", d.key, got)
	case invalid && status/100 == 4:
	case invalid:
		w.explainResponse(got, status)
	case status/100 == 2:
		w.stored(d, p, got.began)
	case refused && w.mayBeTooOld(d):
		w.happened("refusal by retention")
	case refused:
		w.violate(BrokenPromise, "the valid event %s, of %s, was refused: %s", d.key, d.time, got)
	default:
		w.explainResponse(got, status)
		w.stored(d, promise{}, got.began)
	}
}

// defeatsKeyOf reports whether a request has an Idempotency-Key, and its retry would store the event again.
func (d *draft) defeatsKeyOf(r *request) bool {
	return r.header.Get("Idempotency-Key") != "" && !d.invalid && d.id == "" && d.time.IsZero()
}

// drawEvent draws an event whose id is known; nil: the stream that was drawn has none.
func (w *world) drawEvent() *draft { return w.drawEventOf(w.drawStream()) }

func (w *world) drawEventOf(stream string) *draft {
	rows := w.tables[eventsTable].partitions[stream]
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(rows)), func(key string) bool { return rows[key].id == "" })
	if len(keys) == 0 {
		return nil
	}
	key := keys[w.drawBelow(len(keys))]
	return &draft{stream: stream, key: key, id: rows[key].id, time: rows[key].at.from, exact: true}
}

func (w *world) appendEvent() {
	d := w.newDraft(w.drawStream())
	switch w.draw.IntN(12) {
	case 0:
		d.invalid = true
	case 1, 2, 3:
		d.time = time.Time{}
	case 4:
		w.fill(d, w.settings.EventBytes-300-w.settings.KeyBytes)
	case 5:
		if earlier := w.drawEvent(); earlier != nil {
			d = earlier
			w.fill(d, 0)
		}
	}
	r := w.streamRequest(http.MethodPost, d.stream, "/events")
	p := w.withWriteOptions(r, w.tables[eventsTable])
	w.withSpelling(r)
	r.setBody("application/json", w.encode(d, r, w.chance(4)))
	keyed := w.withIdempotencyKey(r)
	send := func() {
		got := w.send(r)
		w.age()
		w.settle(d, got.status, p, got)
	}
	send()
	// The model has one row for both attempts, so a second copy is a violation. It orders a row's
	// versions by the time of their requests, which a repeated Dunlin-Timestamp would contradict.
	if keyed && !d.time.IsZero() && r.header.Get("Dunlin-Timestamp") == "" {
		r.to = nil
		w.aside(send)
	}
}

// withIdempotencyKey draws from so few keys that different requests share them, which must lose no event.
func (w *world) withIdempotencyKey(r *request) bool {
	keyed := w.extra.IntN(6) == 0
	if keyed {
		r.header.Set("Idempotency-Key", oneOf(w.extra, "a", `"größe"`))
	}
	return keyed
}

// age lets the model's retention catch up with the time that a request has taken.
func (w *world) age() { w.table(eventsTable) }

// appendIf appends if a stream has events, or if it has none.
func (w *world) appendIf() {
	stream := w.drawStream()
	r := w.streamRequest(http.MethodPost, stream, "/events")
	exists := w.withCondition(r)
	var drafts []*draft
	var lines []string
	for range 1 + w.draw.IntN(3) {
		d := w.newDraft(stream)
		d.time = time.Time{}
		d.conditional = true
		drafts = append(drafts, d)
		lines = append(lines, w.encode(d, r, false))
	}
	r.setBody("application/x-ndjson", strings.Join(lines, "\n"))
	got := w.send(r)
	t := w.table(eventsTable)
	by := w.reader(w.settings.quorum(), got.began)
	p, written := w.judgeCondition(got, exists, t.mayHaveRows(stream, by), t.mayBeEmpty(stream, by))
	if !written {
		return
	}
	for _, d := range drafts {
		w.stored(d, p, got.began)
		// The id is above that of the stream's last event, which may be in the future.
		t.row(stream, d.key).at.to = w.now().Add(w.settings.MaxFuture + time.Minute)
	}
}

// judgeCondition checks the response to a write that needs something to exist, or not to exist.
func (w *world) judgeCondition(got *response, needsExisting, mayExist, mayBeAbsent bool) (p promise, written bool) {
	if !w.expect(got, http.StatusOK, http.StatusCreated, http.StatusPreconditionFailed) {
		return promise{}, true
	}
	applied := got.status != http.StatusPreconditionFailed
	w.checkCondition(applied == needsExisting, mayExist, mayBeAbsent, got.String())
	return promise{acknowledged: true, copies: w.settings.quorum()}, applied
}

func (w *world) checkCondition(existed, mayExist, mayBeAbsent bool, outcome string) {
	if existed && !mayExist || !existed && !mayBeAbsent {
		w.violate(WrongData, "a condition has found existence to be %v, which the model rules out: %s", existed, outcome)
	}
}

// drawDrafts makes the events of a bulk request. Whole requests are odd in one way more often than
// independent draws would make them.
func (w *world) drawDrafts(stream string) []*draft {
	oddity := w.draw.IntN(12)
	drafts := make([]*draft, oneOf(w.draw, 0, 1, 1, 2, 5, 10, 40))
	for i := range drafts {
		d := w.newDraft(stream)
		if stream == "" {
			d.stream = w.drawStream()
		}
		switch oddity {
		case 0:
			d.invalid = true
		case 1:
			d.time = w.drawOldTime()
		case 2:
			d.time = time.Time{}
		case 3, 4:
			d.invalid = w.chance(3)
		}
		drafts[i] = d
	}
	return drafts
}

func (w *world) appendLines() {
	r := newRequest(http.MethodPost, "/v1/events")
	stream := ""
	if !w.chance(3) {
		stream = w.drawStream()
		r = w.streamRequest(http.MethodPost, stream, "/events")
	}
	p := w.withWriteOptions(r, w.tables[eventsTable])
	w.withSpelling(r)
	if w.chance(4) {
		r.query.Set("key", "line")
		r.query.Set("sender", "life")
	}
	switch form := w.draw.IntN(6); {
	case r.query.Has("receipt"): // a receipt needs this form
		r.query.Set("ack", "each")
	case form == 0: // it selects no form
		r.header.Set("Accept", "application/x-ndjson")
	case form <= 2:
		r.query.Set("ack", oneOf(w.draw, "each", "errors"))
	}
	r.leaves = w.chance(12)
	w.withIdempotencyKey(r)
	w.sendLines(r, w.drawDrafts(stream), stream == "", p)
}

// loadLargeStream makes a stream whose rows outweigh the others, in one window.
func (w *world) loadLargeStream(watched bool) {
	if w.bursts++; w.bursts > 2*w.Eras {
		return
	}
	stream := w.drawStream()
	drafts := make([]*draft, 2500)
	for i := range drafts {
		drafts[i] = w.newDraft(stream)
		drafts[i].time = time.Time{}
		w.fill(drafts[i], 0)
	}
	r := w.streamRequest(http.MethodPost, stream, "/events")
	load := func() { w.sendLines(r, drafts, false, w.tables[eventsTable].promiseOf(w.settings.quorum())) }
	if watched {
		w.tailSlowly(drafts, load)
	} else {
		load()
	}
	if w.chance(2) { // a node must read a stream that has a range tombstone, where it otherwise adds up sums
		r = w.streamRequest(http.MethodDelete, stream, "")
		w.trimStream(r, stream, w.drawOldTime(), w.withWriteLevel(r, w.tables[eventsTable]))
	}
}

func (w *world) sendLines(r *request, drafts []*draft, withStreams bool, p promise) {
	w.setLines(r, drafts, withStreams)
	w.settleLines(r, drafts, p)
}

func (w *world) setLines(r *request, drafts []*draft, withStreams bool) {
	ending := oneOf(w.draw, "\n", "\n", "\r\n")
	var body strings.Builder
	for _, d := range drafts {
		body.WriteString(w.encode(d, r, withStreams) + ending)
	}
	r.setBody("application/x-ndjson", body.String())
	w.withCompression(r)
}

// settleLines sends a request whose body has the drafts.
func (w *world) settleLines(r *request, drafts []*draft, p promise) {
	got := w.send(r)
	w.age()
	statuses := w.lineStatuses(got, len(drafts))
	for i, d := range drafts {
		w.settle(d, statuses[i], p, got)
	}
}

func (w *world) withCompression(r *request) {
	var packed bytes.Buffer
	switch w.draw.IntN(10) {
	case 0:
		z := gzip.NewWriter(&packed)
		_, _ = z.Write(r.body) // a buffer takes everything
		_ = z.Close()
		r.header.Set("Content-Encoding", "gzip")
	case 1:
		z, _ := zstd.NewWriter(&packed, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(64<<10), zstd.WithEncoderLevel(zstd.SpeedFastest))
		_, _ = z.Write(r.body)
		_ = z.Close()
		r.header.Set("Content-Encoding", "zstd")
	default:
		return
	}
	// Nodes refuse a body of over 1 MiB that has shrunk 200 times, as a run of oversized events does.
	if len(r.body) > 1<<20 && len(r.body) > 100*packed.Len() {
		r.header.Del("Content-Encoding")
		return
	}
	r.plainBytes = len(r.body)
	r.body = packed.Bytes()
}

// lineResult is a line of a streamed response, or an entry in the errors of a summary.
type lineResult struct {
	Line    int
	Through int
	Error   *client.Problem
}

// lineStatuses reads any form of a bulk response, and returns a status for each line. A line that the
// response does not decide gets the status of the request, or 0.
func (w *world) lineStatuses(got *response, lines int) []int {
	r := got.request
	statuses := make([]int, lines)
	if got.status == http.StatusServiceUnavailable {
		w.explainResponse(got, got.status)
		return slices.Repeat([]int{got.status}, lines)
	}
	var results []lineResult
	switch streamed := r.query.Has("ack"); {
	case r.leaves && got.status == http.StatusBadRequest: // the body was truncated
	case streamed && w.expect(got, http.StatusOK):
		for line := range bytes.Lines(got.body) {
			results = append(results, lineResult{})
			w.decode(got, line, &results[len(results)-1])
		}
	case !streamed && w.expect(got, http.StatusOK, http.StatusUnprocessableEntity):
		var summary struct {
			Accepted, Failed int
			Errors           []lineResult
		}
		if w.decode(got, got.body, &summary) && (summary.Accepted+summary.Failed != lines || len(summary.Errors) != summary.Failed) {
			w.violate(BrokenPromise, "the summary does not add up to %d lines: %s", lines, got)
		}
		results = append(summary.Errors, lineResult{Through: lines})
	}
	for _, result := range results {
		switch {
		case max(result.Line, result.Through) > lines:
			w.violate(BrokenPromise, "a response names a line beyond the %d that were sent: %s", lines, got)
		case result.Line > 0 && result.Error != nil:
			statuses[result.Line-1] = result.Error.Status
		case result.Line > 0:
			statuses[result.Line-1] = http.StatusOK
		default:
			for i, status := range statuses[:result.Through] {
				statuses[i] = max(status, http.StatusOK)
			}
		}
	}
	return statuses
}
