package query

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// pageSize is the limit of a question that lists events.
const pageSize = 100

// form is the kind of a question's answer.
type form int

const (
	page     form = iota // the newest matches
	byType               // a count for each minute and type
	byLevel              // the same for each level; all types of the events are levels
	byStatus             // a count for each value of the JSON field status
)

// filter selects events, in the language of each system.
type filter struct {
	logQL, sql, logsQL string
	matches            func(event) bool
}

// question is asked of each system. It covers the events from a time until the end.
type question struct {
	name, title string
	form        form
	filter      filter
	from        time.Time

	truth func() answer
}

// questions returns all questions about a data set, in a fixed order.
func (d *dataset) questions() []question {
	wanted := d.event(d.events / 3)
	id := string(wanted.appendRequestID(nil))
	hasID := filter{
		`|= "` + id + `"`, `position(data, '` + id + `') > 0`, `data.request_id:="` + id + `"`,
		func(e event) bool { return e.request == wanted.request },
	}
	// ClickHouse keeps its search for the text, or it would parse every event and seem slow.
	hasField := filter{
		`| json | request_id="` + id + `"`, hasID.sql + ` AND JSONExtractString(data, 'request_id') = '` + id + `'`,
		hasID.logsQL, hasID.matches,
	}
	rare, common := contains("deadlock", "deadlock"), contains("timeout", "timeout")
	anyCase := filter{`|~ "(?i)DeadLock"`, `positionCaseInsensitive(data, 'DeadLock') > 0`, `i(DeadLock)`, rare.matches}
	all := filter{"", "true", "*", func(event) bool { return true }}

	list := []question{
		{"id", "one id", page, hasID, d.start, nil},
		{"id-field", "one id, as a JSON field", page, hasField, d.start, nil},
		{"rare", "a rare word", page, rare, d.start, nil},
		{"any-case", "a rare word, in any case", page, anyCase, d.start, nil},
		{"part", "part of a word", page, contains("eadloc", `~"eadloc"`), d.start, nil},
		{"common", "a common word, 100 events", page, common, d.start, nil},
		{"newest", "the newest 100", page, all, d.start, nil},
		{"types", "histogram by type", byType, all, d.start, nil},
		{"levels", "histogram by level", byLevel, all, d.start, nil},
		{"recent", "histogram, last 15 minutes", byType, all, end.Add(-15 * time.Minute), nil},
		{"common-types", "histogram of a common word", byType, common, d.start, nil},
		{"field", "count by a JSON field", byStatus, all, d.start, nil},
	}
	for i, q := range list {
		list[i].truth = sync.OnceValue(func() answer { return d.answer(q) })
	}
	return list
}

// contains finds a text that only messages have.
func contains(text, logsQL string) filter {
	return filter{
		`|= "` + text + `"`, `position(data, '` + text + `') > 0`, logsQL,
		func(e event) bool { return strings.Contains(e.text, text) },
	}
}

// answer has a count for each event of a page, point of a histogram, or status.
type answer map[entry]int64

// entry identifies an event, a point or a status.
type entry struct {
	ms    int64  // an event's Unix time, or the start of a point's minute
	label string // an event's stream and request id, or the value that is counted
}

func (a answer) addEvent(ms int64, stream, requestID string) {
	a[entry{ms, stream + " " + requestID}]++
}

// requestID returns the id in an event's data.
func requestID(data string) string {
	id, _, _ := strings.Cut(strings.TrimPrefix(data, `{"request_id":"`), `"`)
	return id
}

// answer computes the true answer from the generator.
func (d *dataset) answer(q question) answer {
	a := answer{}
	from, minute := q.from.UnixMilli(), time.Minute.Milliseconds()
	for n := d.events - 1; n >= 0; n-- {
		e := d.event(n)
		switch {
		case e.ms < from, q.form == page && len(a) == pageSize:
			return a
		case !q.filter.matches(e):
		case q.form == page:
			a.addEvent(e.ms, string(e.appendStream(nil)), string(e.appendRequestID(nil)))
		case q.form == byStatus:
			a[entry{0, e.status}]++
		default:
			a[entry{e.ms / minute * minute, e.kind}]++
		}
	}
	return a
}

// check returns an error unless an answer is the true one.
func (q question) check(got answer) error {
	want := q.truth()
	if maps.Equal(got, want) {
		return nil
	}
	entries := slices.AppendSeq(slices.Collect(maps.Keys(want)), maps.Keys(got))
	example := entries[max(0, slices.IndexFunc(entries, func(e entry) bool { return got[e] != want[e] }))]
	return fmt.Errorf("WRONG answer: it has %d entries and should have %d; %q at %d ms counts %d and should count %d",
		len(got), len(want), example.label, example.ms, got[example], want[example])
}
