package life

import (
	"fmt"
	"net/http"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
)

const deleteAheadOfBatch = "delete ahead of a page from a batch"

// deleteBetweenPages deletes events that a paged query has yet to reach. The query stays on one node, which
// has probably read ahead. Its later pages are judged as a read that begins after the delete.
func (w *world) deleteBetweenPages() {
	drafts := w.appendSequence(w.drawStream(), 12)
	stream, last := drafts[0].stream, drafts[len(drafts)-1]
	from, before := drafts[0].time, last.time.Add(time.Millisecond)
	selector := filter{fmt.Sprintf("{stream=%q}", stream), func(f fact) bool { return f.stream == stream }}
	s := w.newSearchOf("query_range", selector, []string{stream})
	s.to = w.anyNode()
	s.header.Set("Accept", "application/x-ndjson")
	s.query.Set("query", s.text)
	s.query.Set("direction", "forward")
	s.query.Set("start", w.spellQueryTime(from))
	s.query.Set("end", w.spellQueryTime(before))
	s.query.Set("limit", "1")
	var passed []client.Event
	var got *response
	for range 4 { // the third page makes the batch
		got = w.ask(s)
		if got == nil || got.header.Get("Dunlin-Next") == "" {
			return
		}
		passed = w.decodeMatches(got, compareMatches)
		s.query.Set("cursor", got.header.Get("Dunlin-Next"))
	}
	if got.header.Get("Dunlin-Examined") == "0" {
		w.happened(deleteAheadOfBatch)
	}

	if w.chance(2) {
		w.deleteDrawn(last)
	} else {
		r := w.streamRequest(http.MethodDelete, stream, "")
		w.trimStream(r, stream, last.time, w.withWriteOptions(r, w.table(eventsTable)))
	}

	s.began = w.now()
	s.query.Set("limit", "400")
	got = w.ask(s)
	if got == nil || got.header.Get("Dunlin-Next") != "" {
		return
	}
	position, _ := event.ParseID(passed[0].ID) // the cursor was made of it
	w.judgeMatches(s, w.decodeMatches(got, compareMatches), between(from, before), between(position.Time().Add(1), before))
}

// appendSequence appends events with known ids, a millisecond apart.
func (w *world) appendSequence(stream string, events int) []*draft {
	first := w.now().Add(-time.Second).Truncate(time.Millisecond).UTC()
	drafts := make([]*draft, events)
	for i := range drafts {
		d := w.newDraft(stream)
		d.time = first.Add(time.Duration(i) * time.Millisecond)
		d.id = event.KeyID(d.time, []byte(d.marker)).String()
		drafts[i] = d
	}
	r := w.streamRequest(http.MethodPost, stream, "/events")
	p := w.withWriteOptions(r, w.tables[eventsTable])
	if r.query.Has("receipt") { // which needs this form
		r.query.Set("ack", "each")
	}
	w.setLines(r, drafts, false)
	w.settleLines(r, drafts, p)
	return drafts
}
