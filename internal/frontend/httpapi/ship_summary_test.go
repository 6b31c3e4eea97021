package httpapi

import (
	"fmt"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
)

// TestResponsesFitAShippersBuffer, which has 4,096 bytes in Fluent Bit.
func TestResponsesFitAShippersBuffer(t *testing.T) {
	long := strings.Repeat("<", 3000) // JSON has six bytes for each
	usable := `{"at":1767323045,"` + long + `":1767323045}`
	for name, c := range map[string]struct {
		query, record   string
		status, refused int
	}{
		"bad times":         {"time=at", `{"at":"30/Dec"}`, 200, 200},
		"long bad times":    {"time=at", `{"at":"` + long + `"}`, 200, 200},
		"long field name":   {"time=" + url.QueryEscape(long), `{"` + long + `":"30/Dec"}`, 200, 200},
		"only bad times":    {"time=t", `{"t":"` + long + `"}`, 503, 0},
		"unknown parameter": {url.QueryEscape(long) + "=1", `{}`, 503, 0},
	} {
		f := start(t, newFakeStore(t), nil)
		response := f.do("POST /v1/ingest?stream=app&"+c.query, usable+strings.Repeat(c.record+"\n", 200))
		head, err := httputil.DumpResponse(response.Response, false)
		if size := len(head) + len(response.body); err != nil || size > 3500 { // a proxy may add headers
			t.Errorf("%s: %d bytes, %v", name, size, err)
		}
		v := f.want(response, c.status)
		listed, _ := v["errors"].([]any)
		if c.refused > 0 && (v["refused"] != float64(c.refused) || len(listed) == 0 || len(f.refusals()) != c.refused) {
			t.Errorf("%s: %v", name, v)
		}
	}
}

func cloudTrail(records int) string {
	var all []string
	for i := range records {
		all = append(all, fmt.Sprintf(`{"eventTime":"2026-01-02T03:04:05Z","eventName":"GetObject","eventID":%d,"agent":"%400s"}`, i, ""))
	}
	return `{"Records":[` + strings.Join(all, ",") + `]}`
}

func TestArraysOfRecords(t *testing.T) {
	const route = "POST /v1/ingest?stream=trail&time=eventTime&type=eventName&key=eventID"
	for _, records := range []int{3, 4000} { // within the size of one event, and above it
		f := start(t, newFakeStore(t), nil)
		for range 2 {
			v := f.want(f.do(route+"&records=Records", cloudTrail(records)), 200)
			if v["accepted"] != float64(records) || len(v) != 3 {
				t.Errorf("%d records: %v", records, v)
			}
		}
		got := f.read("streams/trail/events?limit=10000")
		if len(got) != records || !strings.HasPrefix(got[0], `2026-01-02T03:04:05Z GetObject {"eventTime"`) {
			t.Errorf("%d records: %d events, the first %.80s", records, len(got), got[0])
		}
		for _, mistake := range []string{"", "&records=records"} {
			v := f.want(f.do(route+mistake, cloudTrail(records)), 200)
			if !strings.Contains(fmt.Sprint(v["warnings"]), "add records=Records") {
				t.Errorf("%d records with %q: %v", records, mistake, v)
			}
		}
	}
}

func TestRecordsWithoutEffectIsNamed(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	v := f.want(f.do("POST /v1/ingest?stream=trail&records=Records", `{"records":[{"n":1},{"n":2}]}`), 200)
	if !strings.Contains(fmt.Sprint(v["warnings"]), "records had no effect") {
		t.Errorf("the summary is %v", v)
	}
}

func TestSummaryNamesMissingFields(t *testing.T) {
	const body = `{"level":"warn","items":[{"n":1}]}{"level":null}{"lvl":"info","at":1767323045}`
	for query, want := range map[string]string{
		"":                "map[accepted:3 errors:[] failed:0]",
		"type=level":      "map[accepted:3 errors:[] failed:0 type_missing:2]",
		"time=at":         "map[accepted:3 errors:[] failed:0 time_missing:2]",
		"tz=Europe/Paris": "warnings:[time_format and tz have no effect",
		"time_format=ms":  "warnings:[time_format and tz have no effect",
	} {
		f := start(t, newFakeStore(t), nil)
		if got := fmt.Sprint(f.want(f.do("POST /v1/ingest?stream=app&"+query, body), 200)); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", query, got, want)
		}
	}
}

func TestAnArrayThatIsCutOffFails(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	v := f.want(f.do("POST /v1/ingest?stream=app", `[{"n":1},`), 400)
	if v["accepted"] != 1.0 || !strings.Contains(fmt.Sprint(v["error"]), "is cut off") {
		t.Errorf("the summary is %v", v)
	}
}

func TestSummaryNamesAWrongEncoding(t *testing.T) {
	for _, c := range []struct{ body, charset, want string }{
		{"{}\n{\"item\":\"Gr\xf6\xdfe\"}\n{\"item\":\"\xf6\"}", "", "[record 2 is not UTF-8: name the body's encoding in Content-Type, such as charset=windows-1252]"},
		{`{"item":"Größe"}`, "; charset=utf-16le", "[record 1 is not valid in the encoding"},
		{"{\"item\":\"Gr\xf6\xdfe\"}", "; charset=windows-1252", "<nil>"},
		{`{"n":NaN}`, "", "<nil>"},
	} {
		f := start(t, newFakeStore(t), nil)
		v := f.want(f.do("POST /v1/ingest?stream=app", c.body, ndjson+c.charset), 200)
		if !strings.HasPrefix(fmt.Sprint(v["warnings"]), c.want) {
			t.Errorf("%q%s: %v", c.body, c.charset, v)
		}
	}
}
