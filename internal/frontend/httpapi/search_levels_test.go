package httpapi

import (
	"encoding/json"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
)

// The records pass through /v1/logs, because queries rely on the form in which that route stores them.
func TestOTLPRecordsAreFoundByLevelAndText(t *testing.T) {
	record := func(members, body string) string {
		return `{"timeUnixNano":"1773469800000000000",` + members + `,"body":{"stringValue":"` + body + `"}}`
	}
	logs := logsJSON("shop",
		record(`"severityNumber":17,"severityText":"ERROR"`, `C:\\Temp`),
		record(`"severityNumber":17`, `M\u00fcller`),
		record(`"severityNumber":17,"severityText":"SEVERE"`, `user \"ada\"`),
		record(`"attributes":[{"key":"a","value":{"intValue":1}}],"eventName":"exception","severityNumber":"SEVERITY_NUMBER_ERROR2"`, "d"),
		record(`"severityText":"ERROR","eventName":"exception"`, "e"),
		record(`"severityNumber":9,"severityText":"Information"`, "f"))
	f := start(t, newFakeStore(t), nil)
	f.want(f.do("POST /v1/logs", logs, jsonType), 200)
	search := func(query string) string {
		return "GET /loki/api/v1/query_range?start=2026-03-14T06:00:00Z&end=2026-03-14T07:00:00Z&query=" + url.QueryEscape(query)
	}
	for query, want := range map[string]int{
		`{stream="shop", detected_level="error"}`:                5,
		`{stream="shop"} |= "C:\\Temp" or "Müller" or "\"ada\""`: 3,
	} {
		if r := f.do(search(query), "", "Accept: "+ingest.MediaType); r.StatusCode != 200 || strings.Count(r.body, `"id":`) != want {
			t.Errorf("%s: want %d events, got %s", query, want, r.body)
		}
	}
	f.want(f.do(search(`{stream="shop"} |= "a" OR "b"`), ""), 200)
	var values struct{ Data []string }
	r := f.do("GET /loki/api/v1/label/detected_level/values?end=2026-03-14T07:00:00Z", "")
	if err := json.Unmarshal([]byte(r.body), &values); err != nil || !slices.Equal(values.Data, []string{"error", "info"}) {
		t.Errorf("the values of the label are %s", r.body)
	}
}
