package query

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// parsedEvent is a line of the generator, as a server reads it.
type parsedEvent struct {
	Stream, Type string
	Time         time.Time
	Data         json.RawMessage
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// The true answers come from the events' numbers. They must equal answers from the events' text.
func TestTruthAgreesWithTheLines(t *testing.T) {
	d := newDataset(shapes[1], leastEvents)
	var events []parsedEvent
	for line := range bytes.Lines(d.appendLines(nil, 0, d.events)) {
		var e parsedEvent
		must(t, json.Unmarshal(line, &e))
		events = append(events, e)
	}
	slices.Reverse(events)
	for _, q := range d.questions() {
		_, text, _ := strings.Cut(strings.TrimSuffix(q.filter.logQL, `"`), `"`)
		got := answerFromLines(t, events, q, []byte(strings.ToLower(strings.TrimPrefix(text, "(?i)"))))
		if err := q.check(got); err != nil || len(got) == 0 {
			t.Errorf("%s: %d entries: %v", q.name, len(got), err)
		}
	}
}

func answerFromLines(t *testing.T, newestFirst []parsedEvent, q question, text []byte) answer {
	a := answer{}
	for _, e := range newestFirst {
		switch {
		case e.Time.Before(q.from) || !e.Time.Before(end) || !bytes.Contains(e.Data, text):
		case q.form == byStatus:
			var data struct{ Status json.Number }
			must(t, json.Unmarshal(e.Data, &data))
			a[entry{0, data.Status.String()}]++
		case q.form != page:
			a[entry{e.Time.Truncate(time.Minute).UnixMilli(), e.Type}]++
		case len(a) < pageSize:
			a.addEvent(e.Time.UnixMilli(), e.Stream, requestID(string(e.Data)))
		}
	}
	return a
}

func TestCheckReportsWrongAnswers(t *testing.T) {
	for _, q := range newDataset(shapes[0], leastEvents).questions() {
		some := slices.Collect(maps.Keys(q.truth()))[0]
		for name, spoil := range map[string]func(answer){
			"missing":       func(a answer) { delete(a, some) },
			"counted twice": func(a answer) { a[some]++ },
			"extra":         func(a answer) { a[entry{some.ms, "other"}] = 1 },
		} {
			got := maps.Clone(q.truth())
			spoil(got)
			if q.check(got) == nil {
				t.Errorf("%s: an answer with a %s entry passes", q.name, name)
			}
		}
	}
}

func TestKeptStores(t *testing.T) {
	dir := t.TempDir()
	ours := &store{dir: filepath.Join(dir, "ours"), program: filepath.Join(dir, "new"), ours: true}
	other := &store{dir: filepath.Join(dir, "other"), program: filepath.Join(dir, "old")}
	both := []*store{ours, other}
	build := func(s *store, contents string) { must(t, os.WriteFile(s.program, []byte(contents), 0o600)) }
	load := func(s *store, second int64) {
		r, err := s.newReceipt(time.Unix(second, 0))
		must(t, err)
		must(t, s.writeReceipt(r))
	}
	for _, step := range []struct {
		name         string
		change       func()
		kept, reused bool
	}{
		{"nothing loaded", func() { build(ours, "1"); build(other, "1") }, false, false},
		{"loaded at different times", func() { load(ours, 1); load(other, 2) }, false, false},
		{"loaded in turns", func() { load(ours, 2) }, true, true},
		{"a new build of Dunlin", func() { build(ours, "2") }, false, true},
		{"a new build of the other", func() { build(other, "2") }, false, false},
		{"other settings", func() { load(ours, 3); load(other, 3); ours.settings = "other" }, false, false},
	} {
		step.change()
		if kept(both, false) != step.kept || kept(both, true) != step.reused {
			t.Errorf("%s: kept is %v, and %v with reuse", step.name, kept(both, false), kept(both, true))
		}
	}
}
