package life

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/event"
)

// A journal is a stream like a service's log: its events come in batches and on time, have fields with
// few values, and seldom change. So its rows fill packs, which searches skip by their synopses and count
// by their columns. Other streams have too few rows for that, at times that overlap.

const journalPrefix = "app/"

// journalFields are the fields of a journal's event, with their escapes decoded.
type journalFields struct {
	status, note string
	// owner and secretType are markers that a batch's events in one stream share, as a customer's name
	// might be. A synopsis keeps such values in a dictionary, where an erasure must reach them.
	owner, secretType string
}

// spelling is a text, and the content of a JSON string that means it.
type spelling struct{ text, stored string }

func (w *world) drawJournal() string { return fmt.Sprint(journalPrefix, w.draw.IntN(3)) }

func (w *world) drawNote() spelling {
	if !w.chance(25) {
		return oneOf(w.draw, spelling{"served", "served"}, spelling{"cache miss", "cache miss"})
	}
	return oneOf(w.draw, spelling{"a deadlock", "a deadlock"}, spelling{"DeadLocked", "DeadLocked"},
		spelling{"deadlock", `dead\u006cock`}, spelling{"deadloc\u212a", "deadloc\u212a"}, spelling{"deadloc\u212a", `deadloc\u212a`})
}

func (w *world) drawSecrets() journalFields {
	return journalFields{owner: randomText(w.draw, markerLength), secretType: randomText(w.draw, markerLength)}
}

// fillJournal gives a draft new data and a type.
func (w *world) fillJournal(d *draft, fields journalFields) {
	note, status := w.drawNote(), oneOf(w.draw, "200", "200", "200", "404")
	fields.note, fields.status = note.text, status
	if w.chance(30) {
		fields.status, status = "503", oneOf(w.draw, `503`, `"503"`, `"5\u00303"`)
	}
	// One escape of a word's character costs a whole pack its filter, so only the first journal has any.
	if d.stream != journalPrefix+"0" {
		note.stored = strings.ReplaceAll(note.text, "\u212a", "K")
		fields.note, status = note.stored, fields.status
	}
	d.journal = &fields
	d.marker = randomText(w.draw, markerLength)
	d.kind = oneOf(w.draw, "", "INFO", "INFO", "ERROR", "t"+fields.secretType)
	d.data = fmt.Sprintf(`{"m": "~%s~%s","n":%d,"status":%s,"owner":%q,"note":"%s"}`, d.key, d.marker, numberOf(d.marker), status, fields.owner, note.stored)
}

func (w *world) newJournalDraft(stream string, at time.Time, secrets journalFields) *draft {
	w.events++
	d := &draft{stream: stream, key: fmt.Sprint("e", w.events), time: at.Truncate(time.Millisecond), exact: true}
	w.fillJournal(d, secrets)
	d.id = event.KeyID(d.time, []byte(d.marker)).String()
	return d
}

// loadJournal appends events that are a millisecond apart, and end now.
func (w *world) loadJournal(events int) { w.loadJournalUntil(w.drawJournal(), w.now(), events) }

func (w *world) loadJournalUntil(stream string, end time.Time, events int) {
	secrets := w.drawSecrets()
	drafts := make([]*draft, events)
	for i := range drafts {
		drafts[i] = w.newJournalDraft(stream, end.Add(time.Duration(i-events)*time.Millisecond), secrets)
	}
	// At a weaker level, the model would excuse a count that misses the whole batch.
	l := w.all()
	if w.outage() {
		l = w.quorum()
	}
	r := w.streamRequest(http.MethodPost, stream, "/events")
	r.query.Set("w", l.name)
	r.needs = l.replicas
	w.sendLines(r, drafts, false, w.tables[eventsTable].promiseOf(l.replicas))
}

func (w *world) sendToJournal(d *draft) {
	r := w.streamRequest(http.MethodPost, d.stream, "/events")
	w.sendLines(r, []*draft{d}, false, w.withWriteLevel(r, w.tables[eventsTable]))
}

// amendJournal makes a write that a search of sealed rows must not overlook.
func (w *world) amendJournal() {
	d := w.drawEventOf(w.drawJournal())
	if d == nil {
		return
	}
	switch w.draw.IntN(10) {
	case 0, 1, 2:
		w.deleteDrawn(d)
	case 3, 4:
		w.fillJournal(d, w.drawSecrets())
		w.sendToJournal(d)
	case 5, 6:
		w.sendToJournal(w.newJournalDraft(w.drawJournal(), d.time, w.drawSecrets()))
	case 7, 8:
		w.appendExpiring(d.stream)
	default:
		r := w.streamRequest(http.MethodDelete, d.stream, "")
		w.trimStream(r, d.stream, d.time, w.withWriteLevel(r, w.tables[eventsTable]))
	}
}

// appendExpiring writes an event with a TTL, by HTTP or CQL. It is often sealed before it expires.
func (w *world) appendExpiring(stream string) {
	began, ttl := w.now(), oneOf(w.draw, 30*time.Second, 3*time.Minute)
	d := w.newJournalDraft(stream, began, w.drawSecrets())
	d.kind = "INFO"
	d.expires = began.Add(ttl).UTC()
	if w.chance(2) {
		w.sendToJournal(d)
		w.happened("append with the field expires")
		return
	}
	text := fmt.Sprintf("INSERT INTO %s (stream, id, type, data) VALUES (%s, %s, %s, %s) USING TTL %d",
		eventsTable, quote(d.stream), d.id, quote(d.kind), quote(d.data), ttl/time.Second)
	got := w.execute(statement{text: text, level: w.drawLevel(), partition: keyOf(eventsTable, d.stream)})
	w.stored(d, w.promiseOf(got, w.table(eventsTable)), began)
}

func (w *world) eraseJournal() {
	oneOf(w.extra, w.eraseAll, w.eraseStream)(w.drawJournal())
}

// secretsOf lists the markers that rows have in their types and in their field owner.
func secretsOf(rows map[string]*row) []string {
	secrets := map[string]bool{}
	for _, r := range rows {
		for _, v := range r.versions {
			if v.journal != nil {
				secrets[v.journal.owner], secrets[v.journal.secretType] = true, true
			}
		}
	}
	return slices.Collect(maps.Keys(secrets))
}

// drawJournalVersion returns a version that was written to a journal, also an overwritten or deleted one.
func (w *world) drawJournalVersion() (v version, at time.Time) {
	if d := w.drawEventOf(w.drawJournal()); d != nil {
		written := w.tables[eventsTable].row(d.stream, d.key).versions[1:]
		if len(written) > 0 { // an event has no version if a restore has left it out
			v, at = oneOf(w.draw, written...), d.time
		}
	}
	if v.journal == nil {
		return version{value: randomText(w.draw, markerLength), journal: new(w.drawSecrets())}, w.now()
	}
	return v, at
}

func (w *world) drawJournalTime() time.Time {
	_, at := w.drawJournalVersion()
	return at
}

// newJournalSearch draws a selector by a name, by a prefix, or by an expression that needs a scan of all streams.
func (w *world) newJournalSearch(route string) *search {
	name := w.drawJournal()
	isJournal := func(f fact) bool { return strings.HasPrefix(f.stream, journalPrefix) }
	streams := oneOf(w.draw, filter{`{stream=~"app/.+"`, isJournal}, filter{`{stream=~".pp/\\d"`, isJournal})
	if w.onlyJournals && w.chance(2) { // a count of all streams need not open a pack for their names
		streams = filter{`{stream=~".+"`, isJournal}
	}
	var named []string
	if w.chance(4) {
		streams, named = filter{fmt.Sprintf("{stream=%q", name), func(f fact) bool { return f.stream == name }}, []string{name}
	}
	types := oneOf(w.draw, always(""), always(""), always(""),
		filter{`, type!="INFO"`, func(f fact) bool { return f.kind != "INFO" }},
		filter{`, detected_level="error"`, func(f fact) bool { return f.kind == "ERROR" }})
	return w.newSearchOf(route, allOf(streams, types, always("}")), named)
}

// drawJournalFilter draws a filter that a synopsis can serve, or must not serve.
func (w *world) drawJournalFilter() filter {
	v, _ := w.drawJournalVersion()
	seen := func(f fact) string { return f.payload + f.journal.note }
	has := func(text string) func(fact) bool { return func(f fact) bool { return strings.Contains(seen(f), text) } }
	hasFolded := func(f fact) bool { return strings.Contains(strings.ToLower(seen(f)), "deadlock") }
	not := func(holds func(fact) bool) func(fact) bool { return func(f fact) bool { return !holds(f) } }
	return oneOf(w.draw, always(""), always(""), always(""),
		filter{` |= "deadlock"`, has("deadlock")},
		filter{` |= "eadloc"`, has("eadloc")},
		filter{` |= "served"`, has("served")},
		filter{` |= "cache miss"`, has("cache miss")},
		filter{fmt.Sprintf(" |= %q", v.value[5:14]), has(v.value[5:14])},
		filter{` |~ "(?i)DEADLOCK"`, hasFolded},
		filter{` != "deadlock"`, not(has("deadlock"))},
		filter{` !~ "(?i)deadlock"`, not(hasFolded)},
		filter{` | json | status="503"`, func(f fact) bool { return f.journal.status == "503" }},
		filter{` | json | status!="200"`, func(f fact) bool { return f.journal.status != "200" }},
		filter{` | json | note="deadlock"`, func(f fact) bool { return f.journal.note == "deadlock" }},
		filter{fmt.Sprintf(" | json | owner=%q", v.journal.owner), func(f fact) bool { return f.journal.owner == v.journal.owner }})
}

func (w *world) searchJournals() {
	s := w.newJournalSearch("query_range")
	s.add(w.drawJournalFilter())
	w.readMatches(s, w.drawJournalTime)
}

// countJournals draws a histogram, whose points cover a part of a pack or many packs.
func (w *world) countJournals() {
	c := chart{points: 1 + w.draw.IntN(4), window: oneOf(w.draw, 20*time.Millisecond, time.Minute, week, week)}
	c.last, c.step = oneOf(w.draw, w.now(), w.drawJournalTime()), oneOf(w.draw, c.window, time.Minute)
	s := w.newJournalSearch(metricRoute(c.points))
	if w.chance(2) {
		s.add(w.drawJournalFilter())
	}
	label := oneOf(w.draw, "", "stream", "type", "detected_level", "status", "owner")
	if (label == "status" || label == "owner") && !strings.Contains(s.text, "json") {
		s.add(always(" | json"))
	}
	w.judgeChart(s, counting(), label, c)
}
