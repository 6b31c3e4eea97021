package httpapi

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

// data returns the data of a stream's events, in their order.
func (f *front) data(stream string) []string {
	f.t.Helper()
	var all []string
	for line := range strings.Lines(f.do("GET /v1/streams/"+stream+"/events?limit=10000", "", acceptNDJSON).body) {
		var e struct{ Data json.RawMessage }
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			f.t.Fatalf("%s: %v", line, err)
		}
		all = append(all, string(e.Data))
	}
	return all
}

func (f *front) wantData(stream string, want ...string) {
	f.t.Helper()
	if got := f.data(stream); !slices.Equal(got, want) {
		f.t.Errorf("%s has %q, want %q", stream, got, want)
	}
}

func utf16LE(text string) string {
	encoded, _ := unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewEncoder().String(text)
	return encoded
}

func TestBrokenLinesAreRefusedWhole(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	broken := []string{`{"n":2,"user":`, `[06:30:00] [warn] rope is slack`, `[06:30:01] {"tug":"Knot"}`, "{\n  \"id\": 1\n  \"item\":\n    {\"sku\": 2}\n}"}
	v := f.want(f.do("POST /v1/ingest?stream=s", strings.Join(broken, "\n{\"n\":3}\n")), 200)
	f.wantData("s", `{"n":3}`, `{"n":3}`, `{"n":3}`)
	var texts []string
	for _, r := range f.refusals() {
		texts = append(texts, r.Text)
	}
	if v["accepted"] != 3.0 || v["refused"] != 4.0 || !slices.Equal(texts, broken) {
		t.Errorf("%v, %q", v, texts)
	}
}

// TestBadValuesCostNoEvent, by one rule at every endpoint for logs.
func TestBadValuesCostNoEvent(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	const sent = "[\"Gr\xfc\xdfe\",\"a\tb\x1b[0m\rc\",NaN,-Infinity]"
	const stored = "[\"Gr\\\\xFC\\\\xDFe\",\"a\\tb\\u001b[0m\\rc\",\"NaN\",\"-Infinity\"]"
	if v := f.want(f.do("POST /v1/ingest?stream=ingest", `{"v":`+sent+`}`), 200); v["repaired"] != 1.0 {
		t.Errorf("%v", v)
	}
	f.wantData("ingest", `{"v":`+stored+`}`)
	if r := f.do("POST /v1/streams/cloud/events", `{"data":`+sent+`}`, "Content-Type: "+typeCloudEvent); r.Header.Get("Dunlin-Repaired") != "1" {
		t.Errorf("%d %v", r.StatusCode, r.Header)
	}
	f.wantData("cloud", `{"data":`+stored+`}`)
	if r := f.do("POST /v1/logs", logsJSON("otlp", `{"body":`+sent+`}`), jsonType); !strings.Contains(r.body, `"rejectedLogRecords":"0","errorMessage":"1 stored with a repaired or unreadable value`) {
		t.Errorf("%d %s", r.StatusCode, r.body)
	}
	f.wantData("otlp", `{"body":`+stored+`,"resource":{"service.name":"otlp"}}`)
}

func TestKeysThatDifferInBadBytes(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	for range 2 {
		f.want(f.do("POST /v1/ingest?stream=s&time=t&key=k", "{\"t\":1773469800,\"k\":\"\xfc\"}\n{\"t\":1773469800,\"k\":\"\xf6\"}"), 200)
	}
	if got := f.data("s"); len(got) != 2 {
		t.Errorf("%q", got)
	}
}

// TestBodiesAsFilesAreSaved at the endpoints for any JSON, for lines and for one event.
func TestBodiesAsFilesAreSaved(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	const line = `{"type":null,"data":"Grüße"}`
	for i, c := range []struct {
		charset, coding string
		save            func(text string) string
	}{
		{"", "", func(text string) string { return "\ufeff" + text }},
		{"", "", func(text string) string { return utf16LE("\ufeff" + text) }},
		{"; charset=UTF-16LE", "", utf16LE},
		{`; charset="iso-8859-1"`, "", strings.NewReplacer("üß", "\xfc\xdf").Replace},
		{"; charset=ISO-8859-1", "", strings.Clone}, // as some libraries declare whatever they send
		{"", "", strings.NewReplacer("\n", "\r").Replace},
		{"", "", func(text string) string { return string(packed("gzip", []byte(utf16LE("\ufeff"+text)))) }},
		{"", "", func(text string) string { return string(packed("zstd", []byte(text))) }},
		{"", "gzip", func(text string) string { return string(packed("gzip", packed("gzip", []byte(text)))) }},
		{"", "deflate", func(text string) string { return string(packed("bare deflate", []byte(text))) }},
		{"", "deflate", func(text string) string {
			return string(packed("zlib", []byte(text[:9]))) + string(packed("zlib", []byte(text[9:]))) + "\n"
		}},
	} {
		stream := fmt.Sprint("s", i)
		coding := "Content-Encoding: " + c.coding
		two := c.save(line + "\n" + line + "\n")
		f.want(f.do("POST /v1/streams/"+stream+"/events", c.save(line), jsonType+c.charset, coding), 201)
		f.want(f.do("POST /v1/streams/"+stream+"/events", two, ndjson+c.charset, coding), 200)
		f.want(f.do("POST /v1/ingest?stream="+stream, two, "Content-Type: text/plain"+c.charset, coding), 200)
		f.wantData(stream, `"Grüße"`, `"Grüße"`, `"Grüße"`, line, line)
		f.want(f.do("POST /v1/logs", c.save(logsJSON(stream+"-logs", `{"body":{"stringValue":"Grüße"}}`)), jsonType+c.charset, coding), 200)
		f.wantData(stream+"-logs", `{"body":"Grüße","resource":{"service.name":"`+stream+`-logs"}}`)
	}
	f.want(f.do("POST /v1/streams/s/events", line, jsonType+"; charset=klingon"), 415)
	for route, body := range map[string]string{ // a shipper is told to keep its data
		"POST /v1/ingest?stream=unknown": line,
		"POST /v1/logs":                  logsJSON("unknown", `{"body":{"stringValue":"a"}}`),
		"POST /loki/api/v1/push":         `{"streams":[{"stream":{"app":"a"},"values":[["1","a"]]}]}`,
	} {
		if got := f.do(route, body, jsonType+"; charset=utf-7"); got.StatusCode != 503 || !strings.Contains(got.body, "a known charset") {
			t.Errorf("%s, an unknown charset: %d %s", route, got.StatusCode, got.body)
		}
	}
	for _, route := range []string{"POST /v1/streams/s/events", "POST /v1/ingest?stream=s"} {
		if got := f.do(route, utf16LE(line), jsonType); got.StatusCode != 400 || !strings.Contains(got.body, "charset=utf-16le") {
			t.Errorf("%s, UTF-16 without a mark: %d %s", route, got.StatusCode, got.body)
		}
	}
	archive := string(packed("gzip", []byte("a value is any bytes")))
	f.want(f.do("PUT /v1/kv/b/k", archive), 200)
	if got := f.do("GET /v1/kv/b/k", "").body; got != archive {
		t.Errorf("a value became %q", got)
	}
}

func TestTimesOfEvents(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	for i, c := range []struct{ query, time string }{
		{"", `"2026-03-14 07:30:00,000+0100"`},
		{"", `1.7734698E9`},
		{"", `"2026-03-14 06:30:00"`},
		{"tz=+01:00", `"2026-03-14T07:30:00"`},
		{"time_format=ticks", `639090666000000000`},
		{"tz=-05:00&time_format=" + url.QueryEscape("%d.%m.%Y %H:%M"), `"14.03.2026 01:30"`},
	} {
		stream := fmt.Sprint("s", i)
		body := `{"time":` + c.time + `,"data":1}`
		f.want(f.do("POST /v1/ingest?time=time&stream="+stream+"&"+c.query, body), 200)
		f.want(f.do("POST /v1/streams/"+stream+"/events?"+c.query, body, jsonType), 201)
		f.want(f.do("POST /v1/streams/"+stream+"/events?"+c.query, body, ndjson), 200)
		f.want(f.do("POST /v1/streams/"+stream+"/events?"+c.query, body, "Content-Type: "+typeCloudEvent), 204)
		f.want(f.do("POST /v1/logs?"+c.query, logsJSON(stream, `{"timeUnixNano":`+strings.Replace(c.time, "E9", "E18", 1)+`}`), jsonType), 200)
		if got := f.read("streams/" + stream + "/events?from=1773469800&to=1773469800.001"); len(got) != 5 {
			t.Errorf("%v: %q, refused %+v", c, got, f.refusals())
		}
	}
	v := f.want(f.do("POST /v1/ingest?stream=s&time=at", `{"at":"20260314"} {"timestamp":1} {"at":null} {"at":1773469800}`), 200)
	reason := f.refusals()[0].Reason
	if v["accepted"] != 3.0 || v["time_missing"] != 2.0 || !strings.Contains(reason, "1970-08-23") || !strings.HasSuffix(reason, "time_format=unix") {
		t.Errorf("%v, %s", v, reason)
	}
}

func TestTimesOfParameters(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	for _, at := range []string{"2026-03-13T12:00:00Z", "2026-03-14T06:30:00Z"} {
		f.want(f.post("s", `{"time":"`+at+`","data":1}`), 201)
	}
	for query, want := range map[string]int{
		"from=2026-03-14": 1, "from=2026-03-14T07:30:00+01:00": 1, "from=2026-03-14T07:30:01+01:00": 0, "to=2026-03-14+07:30:00&tz=+01:00": 1,
		"to=20260315&time_format=digits": 2, "to=20260315&time_format=s": 0,
	} {
		if got := f.read("streams/s/events?" + query); len(got) != want {
			t.Errorf("%s: %q", query, got)
		}
	}
	for request, says := range map[string]string{
		"GET /v1/streams/s/events?to=20260315": "2026-03-15", "DELETE /v1/streams/s?before=20260314": "time_format=digits",
		"GET /v1/streams/s/events?from=202603": "2026-03-01", "DELETE /v1/streams/s?before=2026": "time_format=digits",
		"GET /v1/streams/s/tail?after=20260314": "time_format=digits", "GET /v1/streams/s/events?from=noon": "noon",
		"GET /v1/streams/s/events?tz=Mars": "tz is", "GET /v1/streams/s/events?time_format=%25q": "time_format is",
	} {
		if r := f.do(request, ""); r.StatusCode != 400 || !strings.Contains(r.body, says) {
			t.Errorf("%s: %d %s", request, r.StatusCode, r.body)
		}
	}
	for _, query := range []string{"after=2026-01-02T04:04:05+01:00", "after=2026-01-02+03:04:05,678", "after=20260102&time_format=digits"} {
		f.want(f.do("HEAD /v1/streams/s/tail?"+query, ""), 200)
	}
	f.want(f.do("DELETE /v1/streams/s?before=20260314&time_format=digits", ""), 200)
	if got := f.read("streams/s/events"); len(got) != 1 {
		t.Errorf("%q", got)
	}
}

// TestBinaryCloudEventsKeepAnyBody, which never touches the attributes.
func TestBinaryCloudEventsKeepAnyBody(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	deep := strings.Repeat("[", 513) + strings.Repeat("]", 513)
	for i, c := range []struct{ media, body, form string }{
		{"", `{"a":1}`, "JSON"},
		{"", "hello", "text"},
		{"", "\x00\xff", "base64"},
		{"", string(packed("gzip", []byte("x"))), "base64"},
		{"text/plain; charset=iso-8859-1", "Gr\xfc\xdfe", "base64"},
		{"text/plain; charset=iso-8859-1", "hello", "text"},
		{"text/plain; charset=utf-16le", utf16LE("hello"), "base64"},
		{"text/plain", "17", "text"},
		{"application/xml", `<order id="7"/>`, "text"},
		{"application/atom+xml", "<feed>é</feed>", "text"},
		{"application/xml", "<a>\xe9</a>", "base64"},
		{"application/yaml", "a: 1\n", "text"},
		{"application/x-own; charset=UTF-8", "a", "text"},
		{"application/octet-stream", "a", "base64"},
		{"text/plain", strings.Repeat("\x01", 500_000), "base64"},
		{typeJSON, `1,"id":"other","type":"forged"`, "base64"},
		{typeJSON, "1}\n{\"id\":\"other\"", "base64"},
		{typeJSON, deep, "base64"},
		{"application/x+json ; charset=utf-8", `"a"`, "JSON"},
	} {
		stream := fmt.Sprint("s", i)
		f.want(f.do("POST /v1/events", c.body, "Content-Type: "+c.media, "Ce-Specversion: 1.0", "Ce-Id: 1", "Ce-Type: made", "Ce-Source: "+stream), 204)
		got := f.data(stream)
		var e struct {
			ID, Type string
			Data     json.RawMessage
			Raw      []byte `json:"data_base64"`
		}
		if len(got) != 1 || json.Unmarshal([]byte(got[0]), &e) != nil || e.ID != "1" || e.Type != "made" {
			t.Fatalf("%.50q: %.200q", c.body, got)
		}
		var text string
		_ = json.Unmarshal(e.Data, &text) // it stays empty if that is no string
		if kept := map[string][]byte{"JSON": e.Data, "text": []byte(text), "base64": e.Raw}[c.form]; !bytes.Equal(kept, []byte(c.body)) {
			t.Errorf("%.50q is not kept as %s: %.200s", c.body, c.form, got[0])
		}
	}
}

// TestOneCloudEventInManySpellings is stored once.
func TestOneCloudEventInManySpellings(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	for _, source := range []string{`/a&\"ü`, `\/a\u0026\u0022\u00fc`} {
		f.want(f.do("POST /v1/streams/s/events", `{"id":"1","source":"`+source+`","time":"2026-03-14t06:30:00z"}`, "Content-Type: "+typeCloudEvent+" ; charset=utf-8"), 204)
	}
	f.want(f.do("POST /v1/streams/s/events", "", "Ce-Specversion: 1.0", `Ce-Id: "1"`, `Ce-Source: "/a&\"%C3%BC"`, `Ce-Time: "2026-03-14T06:30:00Z"`), 204)
	if got := f.data("s"); len(got) != 1 || len(f.refusals()) > 0 {
		t.Errorf("%q, refused %+v", got, f.refusals())
	}
}

func TestWebhookHandshake(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	for _, path := range []string{"/v1/events", "/v1/streams/s/events", "/v1/stream/events?stream=s"} {
		r := f.do("OPTIONS "+path, "", "WebHook-Request-Origin: grid.example")
		if r.StatusCode != 200 || r.Header.Get("WebHook-Allowed-Origin") != "grid.example" || !strings.Contains(r.Header.Get("Allow"), "POST") {
			t.Errorf("%s: %d %v", path, r.StatusCode, r.Header)
		}
	}
}

// TestIDsOfReleases: a request that is repeated across an upgrade must get the ids that it had.
// Each is of the last event of its request, and from release 0.2 except for OTLP's, where the ids
// of that release did not tell all requests apart.
func TestIDsOfReleases(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	for _, c := range []struct{ stream, path, media, body, id string }{
		{"a", "/v1/ingest?stream=a&time=t&key=line", typeJSON, "[{\"t\":1773469800},\r\n {\"t\":1773469800}]", "39fe6400-1f6f-11f1-97d3-94f65aebd9e3"},
		{"b", "/v1/ingest?stream=b&time=t&key=f,o", typeJSON, `{"t":1773469800,"f":"C:\\ü","o":5}`, "39fe6400-1f6f-11f1-840b-ff78174c82b4"},
		{"c", "/v1/streams/c/events?key=line", "application/x-ndjson", "\r\n{\"time\":1773469800,\"data\":1}\r\n", "39fe6400-1f6f-11f1-8a74-89a5ddeef47e"},
		{"d", "/v1/streams/d/events", typeCloudEvent, `{"id":"1","source":"/a&b","time":"2026-03-14T06:30:00Z"}`, "39fe6400-1f6f-11f1-8104-bddf150c0cfa"},
		{"e", logsPath, typeJSON, logsJSON("e", logAt(0, "a"), logAt(1, "b")), "3a96fa80-1f6f-11f1-8fa8-44fdc3f4d1ee"},
	} {
		f.do("POST "+c.path, c.body, "Content-Type: "+c.media)
		f.want(f.do("GET /v1/streams/"+c.stream+"/events/"+c.id, ""), 200)
	}
}
