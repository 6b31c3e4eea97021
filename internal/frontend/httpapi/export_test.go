package httpapi

import (
	"encoding/json"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
)

// exported returns the lines of a stream as "dunlin event export" writes them.
func (f *front) exported(stream string) (lines []string) {
	f.t.Helper()
	r := f.do("GET /v1/stream/events?stream="+url.QueryEscape(stream), "", "Accept: application/x-ndjson")
	f.want(r, 200)
	for line := range strings.Lines(r.body) {
		var e client.Event
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			f.t.Fatal(err)
		}
		id, _ := event.ParseID(e.ID) // a wrong one does not load
		lines = append(lines, string(event.AppendLine(nil, []byte(stream), id, []byte(e.Type), e.Data)))
	}
	return lines
}

// TestTheLargestEventsLoadFromTheirExport, by each way in.
func TestTheLargestEventsLoadFromTheirExport(t *testing.T) {
	const limit = 100_000
	change := func(c *Config) { c.EventBytes = limit }
	// fill replaces the … of a text, so that the text has the size of the limit.
	fill := func(text string) string {
		return strings.Replace(text, "…", strings.Repeat("x", limit-len(text)+len("…")), 1)
	}
	longest := strings.Repeat("\x01", 1024) // as JSON
	of := "?stream=" + url.QueryEscape(longest)
	nested := `{"at":"never","a":` + strings.Repeat("[", 512) + strings.Repeat("]", 512) + "}"
	for _, c := range []struct {
		name, path, body, stream string
		headers                  []string
	}{
		{"one event", "/v1/stream/events" + of, fill(`{"data":"…"}`), longest, []string{jsonType}},
		{"a line", "/v1/stream/events" + of, fill(`{"type":"\b…","data":1}`) + "\n", longest, []string{linesType}},
		{"a shipper's type", "/v1/ingest" + of + "&type=t", fill(`{"t":"…"}`), longest, []string{jsonType}},
		{"a CloudEvent", "/v1/stream/events" + of, fill(`{"id":"1","source":"s","type":"…"}`), longest, []string{"Content-Type: " + typeCloudEvent}},
		{"a refusal", "/v1/ingest" + of + "&time=at", fill(`{"at":"never","a":"…"}`), ingest.RefusedStream, []string{jsonType}},
		{"a nested refusal", "/v1/ingest" + of + "&time=at", nested, ingest.RefusedStream, []string{jsonType}},
	} {
		t.Run(c.name, func(t *testing.T) {
			source, target := start(t, newFakeStore(t), change), start(t, newFakeStore(t), change)
			r := source.do("POST "+c.path, c.body, c.headers...)
			lines := source.exported(c.stream)
			if len(lines) != 1 {
				t.Fatalf("%d events are stored: %d %.300s", len(lines), r.StatusCode, r.body)
			}
			r = target.do("POST /v1/events", lines[0], linesType)
			if !slices.Equal(target.exported(c.stream), lines) {
				t.Errorf("the export did not load: %d %.300s", r.StatusCode, r.body)
			}
		})
	}
}

func TestAnIDLiftsNoLimit(t *testing.T) {
	const limit = 1000
	f := start(t, newFakeStore(t), func(c *Config) { c.EventBytes = limit })
	id := `"id":"` + event.FirstID(time.Now()).String() + `",`
	quoted := func(n int) string { return `"` + strings.Repeat("x", n-2) + `"` }
	f.want(f.post("s", `{`+id+`"data":`+quoted(limit)+`}`), 201)
	for _, body := range []string{
		`{` + id + `"data":` + quoted(limit+1) + `}`,
		`{` + id + `"data":1,"type":` + quoted(limit+1) + `}`,
		`{` + id + `"data":` + quoted(1<<20) + `}`,
		`{"data":` + quoted(limit-8) + `}`,
		`{"data":1,"type":"` + strings.Repeat(`\b`, limit/5) + `"}`, // an export spells each in six bytes
	} {
		if problem := f.want(f.post("s", body), 413); !strings.Contains(problem["detail"].(string), "larger than 1000 bytes") {
			t.Errorf("%.60s: %v", body, problem)
		}
	}
}
