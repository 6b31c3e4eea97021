package httpapi

import (
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
)

func TestASelectorThatMissesItsPushedLinesIsRefused(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	f.appendTo("", labelsEpoch, "service_name", "cart", "stream", "stderr")
	f.appendTo("", labelsEpoch, "service_name", "cart", "stream", "access")
	f.appendTo("", labelsEpoch, "service_name", "cart", "stream", "orders")
	f.appendTo("", labelsEpoch, "service_name", "cart", "stream", "users/ada")
	f.appendTo("", labelsEpoch, "service_name", "host", "type", "syslog")
	f.want(f.do("POST /v1/events", `{"stream":"orders","data":1}`, "Content-Type: "+ingest.MediaType), 200)
	check := func(selector string, want int, headers ...string) {
		t.Helper()
		for _, query := range []string{selector, "sum(count_over_time(" + selector + " [5m])) or vector(0)"} {
			form := url.Values{"query": {query}, "start": {labelsEpoch.Add(-time.Hour).Format(time.RFC3339)}, "end": {labelsEpoch.Add(time.Hour).Format(time.RFC3339)}}
			r := f.do("GET /loki/api/v1/query_range?"+form.Encode(), "", headers...)
			if r.StatusCode != want || (want == 400 && !strings.Contains(r.body, `service_name=~".+"}`)) {
				t.Errorf("%s: %d %s, want %d", query, r.StatusCode, r.body, want)
			}
		}
	}
	for selector, want := range map[string]int{
		`{stream="stderr"}`:                     400,
		`{stream="stderr"} |= "panic"`:          400,
		`{stream=~"stdout|stderr"}`:             400,
		`{stream=~"std.*"}`:                     400,
		`{stream=~"(?i)STDERR"}`:                400,
		`{stream="access"}`:                     400,
		`{type="syslog"}`:                       400,
		`{stream="stdout"}`:                     200, // no pushed line has the value
		`{stream="orders"}`:                     200, // the stream exists, although not in these times
		`{stream="users/ada"}`:                  200, // nobody looks for such a name among the labels
		`{stream=~"s.*"}`:                       200,
		`{stream="stderr", type="x"}`:           200,
		`{stream="stderr", stream=~".+"}`:       200,
		`{type="syslog", stream=~".+"}`:         200,
		`{stream="stderr", service_name=~".+"}`: 200,
	} {
		check(selector, want)
	}
	check(`{stream="stderr"}`, 200, labelset.Header+": other")
	check(`{stream="stderr"}`, 200, f.users.Add("stranger", "read stderr"))
}
