package loki

import (
	"bufio"
	"encoding/json"
	"math/rand/v2"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/query"
)

var now = time.Date(2026, 3, 14, 6, 0, 0, 0, time.UTC)

func TestTimes(t *testing.T) {
	six := now.UnixNano()
	for text, want := range map[string]int64{
		"":                               six,
		"0":                              0,
		"-5":                             0,
		"1773468000":                     six,
		"1773468000.000000001":           six + 1,
		"1773468000250":                  six + 250e6,
		"1773468000000001":               six + 1000,
		"1773468000000000001":            six + 1,
		"2026-03-14T05:59:59.999999999Z": six - 1,
		"2026-03-14T07:00:00 01:00":      six, // a + that was not escaped
		"9999-01-01T00:00:00Z":           event.MaxTime.UnixNano(),
	} {
		q, err := Parse(Range, url.Values{"query": {allStreams}, "end": {text}}, "", now)
		if err != nil || q.Page.To != want {
			t.Errorf("%q: %d, %v; want %d", text, q.Page.To, err, want)
		}
	}
}

func TestCursorRoundTrip(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 200 {
		want := query.Position{ID: event.LineID(now, r.Uint32(), r.Uint32()), Width: time.Duration(r.Int64())}
		for range r.IntN(20) {
			want.Stream += string(r.Int32N(300))
		}
		p := parameters{form: url.Values{"cursor": {Cursor(&want)}}}
		if got := p.cursor(); p.err != nil || *got != want {
			t.Fatalf("%+v became %+v, %v", want, got, p.err)
		}
	}
}

// FuzzParse checks that an accepted request meets the engine's preconditions.
func FuzzParse(f *testing.F) {
	f.Add(uint8(Range), `query={stream="a"}&start=0&end=1773468000.5&limit=7&direction=FORWARD&timeout=1m`)
	f.Add(uint8(Range), `query=vector(1)&since=2d&step=90.5`)
	f.Add(uint8(Series), `match[]={}&match={type="a"}&end=2026-03-14`)
	f.Fuzz(func(t *testing.T, route uint8, encoded string) {
		form, _ := url.ParseQuery(encoded) // the pairs that are well-formed
		q, err := Parse(Route(route)%(VolumeRange+1), form, "", now)
		if err != nil {
			return
		}
		valid := q.Grid.Validate() == nil
		if q.Metric == nil {
			valid = len(q.Programs) > 0 && q.Page.From <= q.Page.To && q.Page.Limit > 0 && q.Page.Limit <= query.MaxPageEvents
		}
		if !valid || q.Timeout <= 0 {
			t.Errorf("accepted: %+v", q)
		}
	})
}

func TestGrafanaGetsAlignedPointsAndOneLabel(t *testing.T) {
	form := url.Values{"query": {"vector(1)"}, "start": {"61"}, "end": {"130"}, "step": {"60"}}
	q, err := Parse(Range, form, "", now)
	q.ReadFlags("categorize-labels")
	if err != nil || q.Grid != (logql.Grid{Start: 60e9, End: 180e9, Step: 60e9}) || len(q.LabelNames()) != 1 {
		t.Errorf("%+v, %q, %v", q.Grid, q.LabelNames(), err)
	}
}

func TestAClientCanKeepItsPointsOnLabels(t *testing.T) {
	for align, want := range map[string]logql.Grid{
		"":  {Start: 60e9, End: 180e9, Step: 60e9},
		"0": {Start: 61e9, End: 130e9, Step: 60e9},
	} {
		form := url.Values{"query": {`rate({app="a"}[1m])`}, "start": {"61"}, "end": {"130"}, "step": {"60"}, "align": {align}}
		q, err := Parse(Range, form, "", now)
		q.ReadFlags("")
		if err != nil || q.Grid != want {
			t.Errorf("align=%s: %+v, %v", align, q.Grid, err)
		}
	}
}

func TestLinesHaveParsedLabelsOnRequest(t *testing.T) {
	events := []query.Event{{Stream: []byte("s"), Data: []byte(`{"a":1}`), Entry: logql.Entry{Parsed: logql.Labels{{Name: "a", Value: "1"}}}}}
	for parsed, end := range map[string]string{"": `"data":{"a":1}}`, "1": `"data":{"a":1},"parsed":{"a":"1"}}`} {
		q, err := Parse(Range, url.Values{"query": {allStreams + " | json"}, "parsed": {parsed}}, "", now)
		var text strings.Builder
		w := bufio.NewWriter(&text)
		q.WriteLines(w, events)
		w.Flush()
		if err != nil || !strings.HasSuffix(text.String(), end+"\n") {
			t.Errorf("parsed=%s: %s, %v", parsed, &text, err)
		}
	}
}

func TestWarningsHeaderIsShortASCII(t *testing.T) {
	warning := strings.Repeat("é\n🐦\"\x7f", 40)
	header := WarningsHeader([]string{warning, warning, warning, warning})
	var got []string
	err := json.Unmarshal([]byte(header), &got)
	unprintable := strings.ContainsFunc(header, func(r rune) bool { return r < ' ' || r > '~' })
	if err != nil || unprintable || len(header) > maxHeaderBytes+1 || len(got) == 0 || got[0] != warning {
		t.Errorf("%d bytes, %v: %s", len(header), err, header)
	}
}
