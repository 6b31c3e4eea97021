package life

import (
	"bytes"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
)

// refusedStream is where nodes keep what shippers have sent and what is no event.
const refusedStream = "dunlin/refused"

// isModelled is false for the streams that only nodes and workers write to.
func isModelled(stream string) bool { return stream != refusedStream && stream != deadLetterStream }

// recognize returns the row key and the marker of an event that was read. It checks the event's time
// and bytes, and lets the model learn its id.
func (w *world) recognize(t *table, stream string, e client.Event) (key, marker string) {
	label := eventLabel.FindSubmatch(e.Data)
	id, err := event.ParseID(e.ID)
	if label == nil || err != nil {
		w.violate(WrongData, "%.40q has an event that nobody sent: %s %.200s", stream, e.ID, e.Data)
		return e.ID, "an unknown value"
	}
	key, marker = string(label[1]), string(label[2])
	r := t.partitions[stream][key]
	if r == nil {
		return key, marker // judge reports it
	}
	if at := id.Time(); at.Before(r.at.from) || at.After(r.at.to) || r.id != "" && r.id != e.ID {
		w.violate(WrongData, "event %s of %.40q has the id %s, of %s; %s", key, stream, e.ID, at, r)
	}
	if v := r.find(marker); v != nil && v.payload != "" && v.payload != string(e.Data) {
		w.violate(WrongData, "event %s of %.40q has the data %.200s, and was sent with %.200s", key, stream, e.Data, v.payload)
	}
	if l := w.lines[key]; l != nil {
		w.checkPushed(t, l, e)
	}
	r.id = e.ID
	r.at = instant(id.Time().UTC())
	return key, marker
}

// recognizeAll returns the markers of a stream's events by row key. No event may come twice.
func (w *world) recognizeAll(t *table, stream string, events []client.Event) map[string]string {
	found := map[string]string{}
	for _, e := range events {
		key, marker := w.recognize(t, stream, e)
		if found[key] != "" {
			w.violate(WrongData, "a read of %.40q has event %s twice", stream, key)
		}
		found[key] = marker
	}
	return found
}

// withPageSize keeps the number of pages small, however many rows there are.
func (w *world) withPageSize(r *request, rows int) {
	if rows > 500 || w.chance(2) {
		r.query.Set("limit", strconv.Itoa(min(1+rows/(1+w.draw.IntN(4)), 10000)))
	}
}

// eventPages reads all pages, through any nodes unless the request names one.
func (w *world) eventPages(first *request) (events []client.Event, ok bool) {
	for r := *first; ; {
		r.to = first.to
		got := w.send(&r)
		if !w.expect(got, http.StatusOK) {
			return nil, false
		}
		var page struct {
			Events []client.Event
			Next   string
		}
		if r.header.Get("Accept") == "" {
			w.decode(got, got.body, &page)
		} else {
			page.Next = got.header.Get("Dunlin-Next")
			page.Events = decodeLines[client.Event](w, got, got.body)
		}
		events = append(events, page.Events...)
		if page.Next == "" {
			return events, true
		}
		r.query.Set("cursor", page.Next)
	}
}

func decodeLines[T any](w *world, got *response, text []byte) (all []T) {
	for line := range bytes.Lines(text) {
		var value T
		if w.decode(got, line, &value) {
			all = append(all, value)
		}
	}
	return all
}

func (w *world) readStream() {
	stream := w.drawStream()
	r := w.streamRequest(http.MethodGet, stream, "/events")
	asked := w.withReadLevel(r, true)
	w.withTimeout(r)
	w.withClock(r)
	w.withReceipt(r)
	w.withSpelling(r)
	w.withPageSize(r, len(w.tables[eventsTable].partitions[stream]))
	var from, before time.Time
	if w.chance(4) {
		from = w.drawTime()
		r.query.Set("from", r.spell(from))
	} else if w.chance(6) {
		from = w.drawTime()
		r.query.Set("after", event.LastID(from.Add(-100*time.Nanosecond)).String())
	}
	if drawn := w.drawTime(); drawn.After(from) && w.chance(3) {
		before = drawn
		r.query.Set("to", r.spell(before))
	}
	if w.chance(3) {
		r.query.Set("order", "desc")
	}
	if w.chance(4) {
		r.header.Set("Accept", "application/x-ndjson")
	}
	w.checkStream(r, stream, between(from, before), asked)
}

// checkStream sends a read of a stream, judges it, and returns what it has found; nil: it has failed.
func (w *world) checkStream(r *request, stream string, covers func(string, *row) coverage, asked int) map[string]string {
	began := w.now()
	events, ok := w.eventPages(r)
	if !ok {
		return nil
	}
	if r.query.Get("order") == "desc" {
		slices.Reverse(events)
	}
	if !slices.IsSortedFunc(events, compareEvents) {
		w.violate(WrongData, "the events are out of order: %s", r)
	}
	t := w.table(eventsTable)
	found := w.recognizeAll(t, stream, events)
	w.judge(t, stream, found, covers, w.reader(asked, began))
	return found
}

func compareEvents(a, b client.Event) int {
	first, _ := event.ParseID(a.ID) // recognize reports an id that is none
	second, _ := event.ParseID(b.ID)
	return first.Compare(second)
}

func (w *world) readEvent() {
	d := w.drawEvent()
	if d == nil {
		return
	}
	r := w.streamRequest(http.MethodGet, d.stream, "/events/"+d.id)
	asked := w.withReadLevel(r, true)
	w.withTimeout(r)
	w.withClock(r)
	w.withReceipt(r)
	got := w.send(r)
	if !w.expect(got, http.StatusOK, http.StatusNotFound) {
		return
	}
	events := make([]client.Event, 1)
	if got.status == http.StatusNotFound || !w.decode(got, got.body, &events[0]) {
		events = nil
	}
	t := w.table(eventsTable)
	w.judge(t, d.stream, w.recognizeAll(t, d.stream, events), onlyRow(d.key), w.reader(asked, got.began))
}

// tombstone returns the model of a delete.
func (w *world) tombstone(got *response, p promise) version {
	if !w.expect(got, http.StatusOK) {
		p = promise{}
	}
	return w.version("", p)
}

func (w *world) deleteEvent() {
	if d := w.drawEvent(); d != nil {
		w.deleteDrawn(d)
	}
}

func (w *world) deleteDrawn(d *draft) {
	t := w.table(eventsTable)
	r := w.streamRequest(http.MethodDelete, d.stream, "/events/"+d.id)
	p := w.withWriteOptions(r, t)
	got := w.send(r)
	w.age()
	if got.status == http.StatusBadRequest && w.mayBeTooOld(d) {
		return
	}
	t.delete(d.stream, onlyRow(d.key), w.tombstone(got, p))
}

func (w *world) deleteStream() {
	stream := w.drawStream()
	t := w.table(eventsTable)
	r := w.streamRequest(http.MethodDelete, stream, "")
	p := w.withWriteOptions(r, t)
	if w.chance(3) {
		w.deleteWholeStream(r, stream, p)
		return
	}
	w.trimStream(r, stream, w.drawTime(), p)
}

// trimStream deletes the events before a time.
func (w *world) trimStream(r *request, stream string, before time.Time, p promise) {
	w.withSpelling(r)
	r.query.Set("before", r.spell(before))
	w.table(eventsTable).delete(stream, between(time.Time{}, before), w.tombstone(w.send(r), p))
}

// deleteWholeStream also deletes the stream from the copies that are kept for undo.
func (w *world) deleteWholeStream(r *request, stream string, p promise) *response {
	got := w.send(r)
	tombstone := w.tombstone(got, p)
	w.tables[eventsTable].delete(stream, everyRow, tombstone)
	for _, copied := range w.offline {
		if copied.name == eventsTable {
			copied.delete(stream, everyRow, tombstone)
		}
	}
	return got
}

func (w *world) drawPrefix() string {
	return oneOf(w.draw, "", "web/", "web/*", "web/1", "orders", "*", "none")
}

func (w *world) listStreams() { w.listStreamsAs("", w.drawPrefix) }

func (w *world) listStreamsAs(tenant string, drawPrefix func() string) {
	r := newRequest(http.MethodGet, "/v1/streams")
	withTenant(r, tenant)
	asked := w.withReadLevel(r, false)
	w.withTimeout(r)
	w.withPageSize(r, 30)
	prefix := drawPrefix()
	r.query.Set("prefix", prefix)
	r.query.Set("details", oneOf(w.draw, "0", "1"))
	cursor := oneOf(w.draw, "after", "cursor")
	began := w.now()
	var names []string
	for {
		var page struct {
			Streams []json.RawMessage
			Next    string
		}
		r.to = nil
		if !w.fetch(r, &page) {
			return
		}
		for _, entry := range page.Streams {
			var stream client.Stream
			if json.Unmarshal(entry, &stream.Name) != nil {
				_ = json.Unmarshal(entry, &stream) // an empty name is reported below
			}
			names = append(names, stream.Name)
		}
		if page.Next == "" {
			break
		}
		if isForeign(page.Next, tenant) {
			w.violate(WrongData, "a list of streams for the tenant %q has the cursor %q", tenant, page.Next)
		}
		r.query.Set(cursor, page.Next)
	}
	w.checkStreamList(names, tenant, prefix, w.reader(asked, began))
}

// checkStreamList allows names of streams that were deleted: the list may lag behind deletes.
func (w *world) checkStreamList(names []string, tenant, prefix string, by reader) {
	t := w.table(eventsTable)
	for i, name := range names {
		known := (t.partitions[name] != nil || !isModelled(name)) && !isForeign(name, tenant)
		if !known || !strings.HasPrefix(name, prefix) || i > 0 && names[i-1] >= name {
			w.violate(WrongData, "the list of streams with the prefix %q has %.40q out of place", prefix, name)
		}
	}
	for _, name := range t.names() {
		if strings.HasPrefix(name, prefix) && !isForeign(name, tenant) && !slices.Contains(names, name) && !t.mayBeEmpty(name, by) {
			w.violate(WrongData, "the list of streams at %d replicas lacks %.40q, which has the %s", by.asked, name, t.certainRow(name, by))
		}
	}
}
