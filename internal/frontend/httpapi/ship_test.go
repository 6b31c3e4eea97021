package httpapi

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"compress/zlib"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/quorum"
)

const refusedQuery = "stream/events?stream=" + ingest.RefusedStream

// refusal is an event of dunlin/refused.
type refusal struct {
	Reason, Stream, Sender, Text, Type string
	Raw                                []byte `json:"text_base64"`
	Bytes                              int
	Cut                                bool
	Event                              json.RawMessage
}

// refusals are what is kept of what is no event.
func (f *front) refusals() (all []refusal) {
	f.t.Helper()
	for _, line := range f.read(refusedQuery + "&limit=10000") {
		var v refusal
		head, data, _ := strings.Cut(line, "{")
		if err := json.Unmarshal([]byte("{"+data), &v); err != nil {
			f.t.Fatalf("%s: %v", line, err)
		}
		v.Type = strings.Fields(head)[1]
		all = append(all, v)
	}
	return all
}

// TestShippers sends what they send, as their sources and documentation have it.
func TestShippers(t *testing.T) {
	const at = "2026-01-02T03:04:05"
	for name, c := range map[string]struct{ query, media, body, stream, want string }{
		"vector": {"stream=app&time=timestamp&key=host,file,offset", "application/json",
			`[{"file":"/var/log/app.log","host":"web-1","message":"a","offset":0,"source_type":"file","timestamp":"2026-01-02T03:04:05.678901234Z"},` +
				`{"file":"/var/log/app.log","host":"web-1","message":"b","offset":2,"source_type":"file","timestamp":"2026-01-02T03:04:05.678901234Z"}]`,
			"app", at + `.6789012Z {"file":"/var/log/app.log","host":"web-1","message":"a"`},
		"vector, newline_delimited": {"stream_field=service&time=timestamp&type=level", "application/x-ndjson",
			`{"level":"info","message":"a","service":"app","timestamp":"2026-01-02T03:04:05Z"}` + "\n" + `{"message":"b","service":"app","timestamp":"2026-01-02T03:04:06Z"}`,
			"app", at + `Z info {"level":"info","message":"a"`},
		"fluent bit": {"stream=app&time=date&key=host,path,offset", "application/json",
			`[{"date":1767323045.678901,"host":"web-1","path":"/var/log/app.log","offset":0,"log":"a"},{"date":1767323045.678901,"host":"web-1","path":"/var/log/app.log","offset":2,"log":"b"}]`,
			"app", at + `.678901Z {"date":1767323045.678901`},
		"logstash": {"stream=app&time=@timestamp&key=line", "application/json",
			`[{"host":{"name":"web-1"},"message":"a","@timestamp":"2026-01-02T03:04:05.678901Z","@version":"1"},{"host":{"name":"web-1"},"message":"b","@timestamp":"2026-01-02T03:04:05.678901Z","@version":"1"}]`,
			"app", at + `.678901Z {"host":{"name":"web-1"},"message":"a"`},
		"telegraf": {"stream_field=name&stream=x&time=timestamp&key=name,tags,fields", "text/plain; charset=utf-8",
			`[{"fields":{"used":1},"name":"app","tags":{"host":"web-1"},"timestamp":1767323045},{"fields":{"used":2},"name":"app","tags":{"host":"web-2"},"timestamp":1767323046}]`,
			"app", at + `Z {"fields":{"used":1}`},
		"kafka connect": {"stream_field=topic&time=ts&key=topic,partition,offset", "application/json",
			`{"id":1,"topic":"app","partition":3,"offset":41,"ts":1767323045678}` + "\n" + `{"id":2,"topic":"app","partition":3,"offset":42,"ts":1767323045678}` + "\n",
			"app", at + `.678Z {"id":1,`},
		"redpanda connect": {"stream=app&time=ts&key=topic,partition,offset", "application/octet-stream",
			`{"offset":41,"partition":3,"topic":"t","ts":1767323045678}` + "\n" + `{"offset":42,"partition":3,"topic":"t","ts":1767323045678}`,
			"app", at + `.678Z {"offset":41,`},
		"rsyslog": {"stream=app&time=timereported&key=line", "application/json; charset=utf-8",
			`{"host":"web-1","message":"a","timereported":"2026-01-02T03:04:05.678901+00:00"}` + "\n" + `{"host":"web-1","message":"b","timereported":"2026-01-02T03:04:05.678901+00:00"}`,
			"app", at + `.678901Z {"host":"web-1"`},
		"curl -d":      {"stream=app", "application/x-www-form-urlencoded", "{\n  \"a\": 1\n}\n{\"a\":2}", "app", ""},
		"nothing said": {"stream=app", "", `{"a":1},{"a":2}`, "app", ""},
	} {
		f := start(t, newFakeStore(t), nil)
		v := f.want(f.do("POST /v1/ingest?"+c.query, c.body, "Content-Type: "+c.media), 200)
		got := f.read("streams/" + c.stream + "/events")
		if v["accepted"] != 2.0 || v["refused"] != nil || len(got) != 2 || !strings.HasPrefix(strings.Replace(got[0], "Z  ", "Z ", 1), c.want) {
			t.Errorf("%s: %v, %q, want %s", name, v, got, c.want)
		}
		f.want(f.do("POST /v1/ingest?"+c.query, c.body, "Content-Type: "+c.media), 200)
		if got := f.read("streams/" + c.stream + "/events"); strings.Contains(c.query, "key") != (len(got) == 2) {
			t.Errorf("%s, sent again: %q", name, got)
		}
	}
}

// TestPositionsAreExact: a sender that cuts its batches anew, from another address, stores
// nothing twice, and events of one instant are in the order of their positions.
func TestPositionsAreExact(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	line := func(file, offset string) string {
		return fmt.Sprintf(`{"host":"a","log":{"file":%s,"offset":%s},"ts":1767323045}`+"\n", file, offset)
	}
	post := func(address, body string) map[string]any {
		return f.want(f.do("POST /v1/ingest?stream=s&time=ts&key=host,log.file,log.offset", body, "X-Forwarded-For: "+address), 200)
	}
	post("10.0.0.1", line(`"x"`, "9")+line(`"x"`, "10")+line(`"x"`, "100"))
	post("10.0.0.2", line(`"x"`, "10"))
	post("10.0.0.2", "["+line(`"x"`, "100")+","+line(`"x"`, "101")+"]")
	post("10.0.0.3", line(`"y"`, "10"))
	got := f.read("streams/s/events")
	order := ""
	for _, e := range got {
		_, rest, _ := strings.Cut(e, `"offset":`)
		order += rest[:strings.Index(rest, "}")] + " "
	}
	if order != "9 10 10 100 101 " {
		t.Errorf("%s: %q", order, got)
	}
	// Without all of its fields an event could be taken for another one.
	for range 2 {
		if v := post("10.0.0.1", line("null", "9")); v["may_double"] != 1.0 {
			t.Errorf("%v", v)
		}
	}
	if got := f.read("streams/s/events"); len(got) != 7 {
		t.Errorf("%d events, want 7", len(got))
	}
}

// TestRefused: what is no event takes nothing else with it, and can be found for a week.
func TestRefused(t *testing.T) {
	store := newFakeStore(t)
	f := start(t, store, func(c *Config) { c.EventBytes = 10_000 })
	body := strings.Join([]string{
		`{"s":"a","t":1767323045}`, `{"s":"a","t":"noon","x":[1]}`, "plain text\x00\xff", `{"s":["a"],"t":1}`, `{"s":null}`, `{"t":1}`, `{"s":"a","v":None}`, `[]`, `42`,
		`{"s":"a","long":"` + strings.Repeat("x", 20_000) + `"}`, `{"s":7,"t":1767323045}`, `{"s":"","t":1}`, `{"s":"a","t":99999999999}`, `{"s":"a","s":"b","t":1767323045}`,
		`{"s":"a","deep":` + strings.Repeat(`[`, 4000) + strings.Repeat(`]`, 4000) + `}`, `{"s":"a","half":`,
	}, "\n")
	v := f.want(f.do("POST /v1/ingest?stream_field=s&time=t&sender=web-1", body), 200)
	if v["accepted"] != 3.0 || v["refused"] != 12.0 || v["cut"] != 1.0 || v["failed"] != 0.0 {
		t.Errorf("%v", v)
	}
	for stream, want := range map[string]int{"a": 1, "7": 1, "b": 1} {
		if got := f.read("streams/" + stream + "/events"); len(got) != want {
			t.Errorf("%s: %q", stream, got)
		}
	}
	got := f.refusals()
	if len(got) != 12 || string(got[0].Event) != `{"s":"a","t":"noon","x":[1]}` || !strings.Contains(got[0].Reason, "t is no time") || got[0].Sender != "web-1" || got[0].Type != "bad-input" ||
		got[1].Text != "plain text\x00\\xFF" || string(got[1].Raw) != "plain text\x00\xff" {
		t.Errorf("%d: %+v", len(got), got)
	}
	for _, r := range got {
		if r.Type == "too-large" && (r.Bytes != 20_019 || len(r.Text) != 8<<10) {
			t.Errorf("a long one: %d bytes, of which %d are kept", r.Bytes, len(r.Text))
		}
	}
	store.ahead.Store(int64(6 * 24 * time.Hour))
	if n := len(f.refusals()); n != 12 {
		t.Errorf("%d after six days", n)
	}
	store.ahead.Store(int64(7*24*time.Hour + time.Minute))
	if n := len(f.refusals()); n != 0 {
		t.Errorf("%d after a week", n)
	}
}

// TestRefusedAfterTrouble: what is no event is kept, however often it was sent while nothing could be
// written.
func TestRefusedAfterTrouble(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	store := newFakeStore(t)
	f := start(t, store, nil)
	store.commit = func(int) error { return &quorum.TimeoutError{Need: 2, Got: 1, Write: true} }
	line := `{"t":"noon","x":"` + strings.Repeat("x", 1_000_000) + `"}` + "\n"
	for range 18 { // each ends after some lines
		f.want(f.do("POST /v1/ingest?stream=s&time=t", strings.Repeat(line, 10)), 503)
	}
	store.commit = nil
	f.want(f.do("POST /v1/ingest?stream=s&time=t", line), 200)
	if n := len(f.refusals()); n != 1 {
		t.Errorf("%d are kept", n)
	}
}

// TestShippersHearDoneOrAgain, and never a status at which they drop what they have.
func TestShippersHearDoneOrAgain(t *testing.T) {
	store := newFakeStore(t)
	f := start(t, store, nil)
	logs := "application/x-protobuf"
	for _, c := range []struct{ request, body, header, says string }{
		{"/v1/ingest", `{}`, "", "stream is missing"},
		{"/v1/ingest?stream=s&tiem=t", `{}`, "", "tiem is not a parameter"},
		{"/v1/ingest?stream=s&key=a,,b", `{}`, "", "key"},
		{"/v1/ingest?stream=s&w=9", `{}`, "", "w"},
		{"/v1/ingest?stream=s", `{}`, "Content-Encoding: br", "use gzip"},
		{"/v1/logs", `{}`, "Content-Type: text/plain", "Content-Type"},
		{"/v1/logs?stream=s", ``, "Content-Type: " + logs, "stream"},
		{"/v1/events", `{}`, "Content-Type: application/cloudevents+avro", "cloudevents+json"},
	} {
		r := f.do("POST "+c.request, c.body, cmp.Or(c.header, "Content-Type: application/json"))
		f.want(r, 503)
		isProblem := !strings.HasPrefix(c.request, logsPath)
		if !strings.Contains(r.body, c.says) || strings.Contains(r.body, `"status":503`) != isProblem {
			t.Errorf("%v: %s", c, r.body)
		}
	}
	for _, err := range []error{
		&quorum.TimeoutError{Need: 2, Got: 1, Write: true}, &quorum.OverloadedError{Local: true, RetryAfter: time.Second},
	} {
		store.rowError = func(i int) error {
			if i == 1 {
				return err
			}
			return nil
		}
		for _, request := range []string{"/v1/ingest?stream=s", "/v1/events"} {
			f.want(f.do("POST "+request, `[{"source":"a"},{"source":"b"},7]`, "Content-Type: application/cloudevents-batch+json"), 503)
		}
	}
	store.rowError = nil
	f.want(f.do("HEAD /v1/ingest", ""), 200)
	f.want(f.do("PUT /v1/ingest?stream=s", "{}"), 503)
	full := newAPI(t, store, func(c *Config) { c.Requests = 1 })
	if err := full.api.requests.Take(t.Context(), bounds.NewHolder(httptest.NewRequest("POST", "/", nil), func() {}), 1); err != nil {
		t.Fatal(err)
	}
	answer := httptest.NewRecorder()
	full.api.ServeHTTP(answer, httptest.NewRequest("POST", "http://localhost/v1/ingest?stream=s", strings.NewReader("{}")))
	if answer.Code != 503 || !strings.Contains(answer.Body.String(), "overloaded") {
		t.Errorf("while there is no place: %d %s", answer.Code, answer.Body)
	}
}

// TestShippersCompress with whatever they have.
func TestShippersCompress(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	f := start(t, newFakeStore(t), nil)
	want := 0
	for name, pack := range map[string]func(io.Writer) io.WriteCloser{
		"gzip":            func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) },
		"deflate":         func(w io.Writer) io.WriteCloser { return zlib.NewWriter(w) },
		"zstd":            func(w io.Writer) io.WriteCloser { z, _ := zstd.NewWriter(w); return z },
		"snappy":          func(w io.Writer) io.WriteCloser { return snappy.NewBufferedWriter(w) },
		"x-snappy-framed": func(w io.Writer) io.WriteCloser { return s2.NewWriter(w, s2.WriterSnappyCompat()) },
	} {
		var b bytes.Buffer
		w := pack(&b)
		fmt.Fprintf(w, `[%s{"a":1}]`, strings.Repeat(`{"message":"the same"},`, 20_000))
		w.Close()
		v := f.want(f.do("POST /v1/ingest?stream=s", b.String(), "Content-Encoding: "+name), 200)
		if want += 20_001; v["accepted"] != 20_001.0 {
			t.Errorf("%s: %v", name, v)
		}
		// Damage is the same the next time: what came before it is stored, and the request fails for good.
		before := len(f.refusals())
		v = f.want(f.do("POST /v1/ingest?stream=s", b.String()[:b.Len()*2/3], "Content-Encoding: "+name), 400)
		if v["refused"] != 1.0 || len(f.refusals()) != before+1 {
			t.Errorf("%s, cut: %v", name, v)
		}
	}
	v := f.want(f.do("POST /v1/ingest?stream=s", string(s2.EncodeSnappy(nil, []byte(`{"a":1}`))), "Content-Encoding: snappy"), 200)
	if v["accepted"] != 1.0 {
		t.Errorf("a block: %v", v)
	}
}

// TestWrongCompressionDropsNothing: bodies are read whatever their size. A window that is too large for this node, and
// a name for what is no compression, are settings, so nothing may be dropped for them.
func TestWrongCompressionDropsNothing(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	line := `{"message":"` + strings.Repeat("the same ", 50_000) + `"}` + "\n"
	plain := []byte(strings.Repeat(line, 20)) // 9 MB
	whole, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	if v := f.want(f.do("POST /v1/ingest?stream=s", string(whole.EncodeAll(plain, nil)), "Content-Encoding: zstd"), 200); v["accepted"] != 20.0 {
		t.Errorf("at once: %v", v)
	}
	var b bytes.Buffer
	w, err := zstd.NewWriter(&b, zstd.WithWindowSize(16<<20))
	if err != nil {
		t.Fatal(err)
	}
	w.Write(plain)
	w.Close()
	r := f.do("POST /v1/ingest?stream=s", b.String(), "Content-Encoding: zstd")
	if f.want(r, 503); !strings.Contains(r.body, "window") || len(f.refusals()) > 0 {
		t.Errorf("a large window: %s", r.body)
	}
	for _, name := range []string{"gzip", "deflate", "zstd"} {
		r := f.do("POST /v1/ingest?stream=s", `{"not":"compressed"}`, "Content-Encoding: "+name)
		if f.want(r, 503); !strings.Contains(r.body, "first bytes do not match") || len(f.refusals()) > 0 {
			t.Errorf("%s that is none: %s", name, r.body)
		}
	}
}

// TestLogsOfALongResource: each record repeats its resource, such as the command line of a Java program.
// A batch that is small when it is compressed is no bomb for that.
func TestLogsOfALongResource(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	fmt.Fprintf(w, `{"resourceLogs":[{"resource":{"attributes":[{"key":"process.command_line","value":{"stringValue":"%s"}}]},"scopeLogs":[{"logRecords":[`, strings.Repeat("java ", 3000))
	const records = 4000
	for i := range records {
		fmt.Fprintf(w, `{"timeUnixNano":"%d","body":{"stringValue":"tug %d has left the harbour, and nobody knows for how long it will be away this time"}},`, 1767323045000000000+1000*i, i)
	}
	fmt.Fprint(w, `{}]}]}]}`)
	w.Close()
	r := f.do("POST /v1/logs", b.String(), "Content-Type: application/json", "Content-Encoding: gzip")
	if v := f.want(r, 200); len(v) > 0 {
		t.Errorf("%d bytes: %.300s", b.Len(), r.body)
	}
}

// TestBombs take neither memory nor time, and end.
func TestBombs(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	f := start(t, newFakeStore(t), nil)
	size := 1 << 20 // KiB
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	io.Copy(w, &generator{n: size, line: []byte(strings.Repeat(" ", 1<<10))})
	w.Close()
	for _, header := range []string{"Content-Encoding: gzip", "Content-Encoding: identity"} {
		r := f.do("POST /v1/ingest?stream=s", b.String(), header)
		f.want(r, 503)
		if !strings.Contains(r.body, "200 times") {
			t.Errorf("%s: %s", header, r.body)
		}
	}
	bomb := append([]byte{0xff, 0xff, 0xff, 0x07}, 0, 'a') // a block of snappy that says that it has 16 MB
	v := f.want(f.do("POST /v1/ingest?stream=s", string(bomb), "Content-Encoding: snappy"), 400)
	if v["refused"] != 1.0 {
		t.Errorf("%v", v)
	}
}

// TestABrokenConnectionIsNoEnd: what came is stored, and all of it comes again.
func TestABrokenConnectionIsNoEnd(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	for _, c := range []struct{ path, media, body string }{
		{"/v1/ingest?stream=s", "application/json", `[{"a":1},{"a":`},
		{"/v1/stream/events?stream=s", "text/plain\r\nCe-Specversion: 1.0\r\nCe-Id: 1\r\nCe-Source: x", `half of a te`},
	} {
		conn, err := net.Dial("tcp", strings.TrimPrefix(f.url, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: %s\r\nContent-Length: 1000\r\n\r\n%s", c.path, c.media, c.body)
		conn.(*net.TCPConn).CloseWrite()
		answer, err := io.ReadAll(conn)
		if err != nil || !strings.HasPrefix(string(answer), "HTTP/1.1 503 ") {
			t.Errorf("%s: %s %v", c.path, answer, err)
		}
		conn.Close()
	}
	if got := f.read("streams/s/events"); len(got) != 1 || len(f.refusals()) != 0 {
		t.Errorf("%q %+v", got, f.refusals())
	}
}

// TestCloudEvents in the three ways that the standard has, each sent twice.
func TestCloudEvents(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	for _, c := range []struct {
		path, body, want string
		headers          []string
	}{
		{"/v1/streams/s/events", `{"specversion":"1.0","id":"1","source":"/shop","type":"made","time":"2026-01-02T03:04:05Z","data":{"a":1}}`,
			`2026-01-02T03:04:05Z made {"specversion":"1.0","id":"1","source":"/shop"`, []string{"Content-Type: application/cloudevents+json; charset=UTF-8"}},
		{"/v1/events", `[{"specversion":"1.0","id":"2","source":"s","type":"made","time":"2026-01-02T03:04:06Z"}]`,
			`2026-01-02T03:04:06Z made {"specversion":"1.0","id":"2"`, []string{"Content-Type: application/cloudevents-batch+json"}},
		{"/v1/streams/s/events", `{"a": 1}`, `2026-01-02T03:04:07Z made {"id":"3","source":"/a b","specversion":"1.0","time":"2026-01-02T03:04:07Z","type":"made","datacontenttype":"application/json","data":{"a": 1}}`,
			[]string{"Content-Type: application/json", "ce-specversion: 1.0", "ce-id: 3", "ce-source: /a%20b", "ce-type: made", "ce-time: 2026-01-02T03:04:07Z"}},
		{"/v1/streams/s/events", "a \"b\"\n", `2026-01-02T03:04:08Z {"id":"4","source":"x","specversion":"1.0","time":"2026-01-02T03:04:08Z","datacontenttype":"text/plain","data":"a \"b\"\n"}`,
			[]string{"Content-Type: text/plain", "ce-specversion: 1.0", "ce-id: 4", "ce-source: x", "ce-time: 2026-01-02T03:04:08Z"}},
		{"/v1/streams/s/events", strings.Repeat("\x00\xff", 4000), `2026-01-02T03:04:09Z {"id":"5","source":"x","specversion":"1.0","time":"2026-01-02T03:04:09Z","datacontenttype":"image/png","data_base64":"AP8A/wD/`,
			[]string{"Content-Type: image/png", "ce-specversion: 1.0", "ce-id: 5", "ce-source: x", "ce-time: 2026-01-02T03:04:09Z"}},
		{"/v1/events", "", `2026-01-02T03:04:10Z {"id":"6","source":"s","specversion":"1.0","time":"2026-01-02T03:04:10Z"}`,
			[]string{"ce-specversion: 1.0", "ce-id: 6", "ce-source: s", "ce-time: 2026-01-02T03:04:10Z"}},
	} {
		before := len(f.read("streams/s/events"))
		for range 2 {
			if r := f.do("POST "+c.path, c.body, c.headers...); r.StatusCode != http.StatusNoContent || r.body != "" {
				t.Errorf("%s: %d %s", c.body, r.StatusCode, r.body)
			}
		}
		got := f.read("streams/s/events")
		if len(got) != before+1 || !strings.HasPrefix(strings.Replace(got[len(got)-1], "Z  ", "Z ", 1), c.want) {
			t.Errorf("%.50q: %.300q, want %s", c.body, got[before:], c.want)
		}
	}
	if got := f.refusals(); len(got) != 0 {
		t.Errorf("%+v", got)
	}
}

// TestLogs: a request of OpenTelemetry is answered in its own form.
func TestLogs(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	// One record of the service shop: time 1767323045123456789, INFO, "made".
	const body = "\x0a5\x0a\x18\x0a\x16\x0a\x0cservice.name\x12\x06\x0a\x04shop\x12\x19\x12\x17\x09\x15\xff\xf1#\xf2\xca\x86\x18\x1a\x04INFO*\x06\x0a\x04made"
	for range 2 {
		r := f.do("POST /v1/logs", body, "Content-Type: application/x-protobuf")
		if f.want(r, 200); r.Header.Get("Content-Type") != "application/x-protobuf" || r.body != "" {
			t.Errorf("%v %q", r.Header, r.body)
		}
	}
	got := f.read("streams/shop/events")
	if len(got) != 2 || !strings.HasSuffix(got[0], `Z INFO {"body":"made","severity":"INFO","resource":{"service.name":"shop"}}`) {
		t.Errorf("%q", got)
	}
	r := f.do("POST /v1/logs", `{"resourceLogs":[{"scopeLogs":[{"logRecords":[7,{"body":{"stringValue":"a"}}]}]}]}`, "Content-Type: application/json")
	if v := f.want(r, 200); v["partialSuccess"] == nil || len(f.refusals()) != 1 || len(f.read("streams/unknown_service/events")) != 1 {
		t.Errorf("%s", r.body)
	}
	r = f.do("POST /v1/logs", body[:20], "Content-Type: application/x-protobuf")
	f.want(r, 400)
	if !strings.Contains(r.body, "protobuf") {
		t.Errorf("%q", r.body)
	}
}
