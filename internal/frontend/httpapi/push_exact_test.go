package httpapi

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
)

// askWithin asks about the times from and to so many nanoseconds after pushAt.
func (f *front) askWithin(route, query string, from, to int64, headers ...string) reply {
	const base = 1767323045000000000
	form := url.Values{"query": {query}, "start": {fmt.Sprint(base + from)}, "end": {fmt.Sprint(base + to)}}
	return f.do("GET "+lokiPath+route+"?"+form.Encode(), "", headers...)
}

func TestPushedLinesKeepTheirNanoseconds(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	nanoseconds := []int64{0, 1, 2, 99, 100, 123}
	for _, n := range nanoseconds {
		body := fmt.Sprintf(`{"streams":[{"stream":{"n":"%d"},"values":[["1767323045%09[1]d","x"]]}]}`, n)
		f.wantText(f.do(pushRoute, body, jsonType), 204, "")
	}
	for _, n := range nanoseconds {
		for _, selector := range []string{`{n=~".+"}`, `{stream=~".+"}`} {
			r := f.askWithin("query_range", selector, n, n+1)
			f.wantText(r, 200, fmt.Sprintf(`[["1767323045%09d","x"]]`, n))
			f.wantText(r, 200, `"totalEntriesReturned":1,`)
		}
		f.wantText(f.askWithin("label/n/values", "", n, n+1), 200, fmt.Sprintf(`["%d"]`, n))
		f.wantText(f.askWithin("index/stats", `{n=~".+"}`, n, n+1), 200, `"streams":1,"chunks":0,"entries":1,`)
	}
	// A point covers its own time, and not the nanosecond after it.
	f.wantText(f.askWithin("query_range", `sum(count_over_time({n=~".+"}[1s]))`, 0, 1e9), 200, `[[1767323045,"1"],[1767323046,"5"]]`)

	exported := f.askWithin("query_range", `{n="123"}`, 0, 1e9, "Accept: "+ingest.MediaType)
	f.wantText(exported, 200, `"time":"2026-01-02T03:04:05.000000123Z"`)
	f.wantText(f.do("POST /v1/events", exported.body, "Content-Type: "+ingest.MediaType), 200, `"accepted":1`)

	record := `{"timeUnixNano":"1767323045000000777","body":{"stringValue":"y"}}`
	f.wantText(f.do("POST "+lokiLogsPath+"?time_format=ns", logsJSON("otel", record), jsonType), 200, "")
	f.wantText(f.askWithin("query_range", `{service_name="otel"}`, 0, 1e9), 200, `"1767323045000000777"`)
}

func TestLongLabelsAreFoundAndListed(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	a, b := strings.Repeat("a", 2048), strings.Repeat("b", 2048)
	for _, value := range []string{a, b, b, "short"} {
		labels := fmt.Sprintf(`{"app":"db","first":%q,"namespace":"prod","sql":%q}`, value[:1], value)
		f.wantText(f.do(pushRoute, pushJSON(labels, "x"), jsonType), 204, "")
	}
	// Release 0.7 stored a long namespace outside its prefix. A push does not, but such lines are still found.
	f.wantText(f.do(pushRoute, pushJSON(`{"job":"prod","namespace":"`+a+`"}`, "refused"), jsonType), 200, "cannot be shortened")
	const groupless = `loki/default/-/{__overflow__="0123456789abcdef job namespace",service_name="prod"}`
	stored := fmt.Sprintf(`{"stream":%q,"time":%s,"data":["y",{"job":"prod","namespace":%q}]}`, groupless, pushAt, a)
	f.wantText(f.do("POST /v1/events?time_format=ns", stored, "Content-Type: "+ingest.MediaType), 200, `"accepted":1`)
	sent := `{"app":"db","first":"b","namespace":"prod","service_name":"db","sql":"` + b + `"`
	for _, c := range [][3]string{
		{"query_range", `{sql="` + b + `"}`, `"result":[{"stream":` + sent + `,"detected_level":"unknown"},"values":[["` + pushAt + `","x"]]}]`},
		{"query_range", `{namespace="` + a + `"}`, `"y"`},
		{"series", `{sql=~"b+"}`, "[" + sent + "}]"},
		{"labels", `{first="a"}`, `["app","first","namespace","service_name","sql"]`},
		{"label/sql/values", "", fmt.Sprintf(`[%q,%q,"short"]`, a, b)},
		{"label/first/values", `{namespace="prod", sql!~"a+"}`, `["b","s"]`},
		{"label/app/values", `{sql=~"a+"}`, `["db"]`},
		{"label/app/values", `{sql=~"b+"}`, `["db"]`},
		{"index/stats", `{sql=~"b+"}`, `"streams":1,"chunks":0,"entries":1,`},
	} {
		f.wantText(f.askWithin(c[0], c[1], 0, 1e9), 200, c[2])
	}
}
