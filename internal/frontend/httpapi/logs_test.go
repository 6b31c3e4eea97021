package httpapi

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

const protobufType = "Content-Type: " + typeProtobuf

// logsJSON is a request of OTLP with the records of one service.
func logsJSON(service string, records ...string) string {
	return `{"resourceLogs":[{"resource":{"attributes":[{"key":"service.name","value":{"stringValue":"` + service + `"}}]},` +
		`"scopeLogs":[{"logRecords":[` + strings.Join(records, ",") + `]}]}]}`
}

func logAt(second int, body string) string {
	return fmt.Sprintf(`{"timeUnixNano":"%d000000000","body":{"stringValue":%q}}`, 1773469800+second, body)
}

// TestEqualLogRecords are distinct events, unless a request of several is repeated.
func TestEqualLogRecords(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	a, b, c := logAt(0, "declined"), logAt(1, "declined"), logAt(1, "paid")
	want := 0
	for _, request := range []struct {
		records []string
		fresh   int
	}{
		{[]string{a}, 1}, {[]string{a}, 1},
		{[]string{a, a}, 2}, {[]string{a, a}, 0},
		{[]string{a, a, a}, 3},
		{[]string{a, a, b}, 3}, {[]string{a, a, b}, 0},
		{[]string{a, b}, 2}, {[]string{a, c}, 2}, {[]string{a, b, c}, 3}, {[]string{a, c}, 0},
	} {
		f.want(f.do("POST /v1/logs", logsJSON("s", request.records...), jsonType), 200)
		want += request.fresh
		if got := len(f.data("s")); got != want {
			t.Fatalf("%d events after %v, want %d", got, request.records, want)
		}
	}
}

// TestOneLogRecordBesideOtherContent is still a request of one record.
func TestOneLogRecordBesideOtherContent(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	for range 2 {
		f.want(f.do("POST /v1/logs", logsJSON("s", logAt(0, "declined"))+`{"level":"info"}`, jsonType), 200)
	}
	if got := f.data("s"); len(got) != 2 {
		t.Errorf("%q", got)
	}
}

// TestRequestsThatAreReadWholeKeepTheirConnection.
func TestRequestsThatAreReadWholeKeepTheirConnection(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	conn, err := net.Dial("tcp", strings.TrimPrefix(f.url, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	responses := bufio.NewReader(conn)
	body := logsJSON("s", logAt(0, "a"))
	for _, path := range []string{logsPath, "/v1/streams/s/events", logsPath} {
		fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: localhost\r\nCe-Specversion: 1.0\r\n%s\r\nContent-Length: %d\r\n\r\n%s", path, jsonType, len(body), body)
		r, err := http.ReadResponse(responses, nil)
		if err != nil || r.StatusCode >= 300 {
			t.Fatalf("%s: %v %v", path, r, err)
		}
		r.Body.Close()
	}
}

// status reads a google.rpc.Status in the form of its response.
func status(t *testing.T, r reply) (code uint64, message string) {
	t.Helper()
	media := r.Header.Get("Content-Type")
	if media != r.Request.Header.Get("Content-Type") {
		t.Fatalf("%d in %s: %q", r.StatusCode, media, r.body)
	}
	if media == typeJSON {
		var s struct {
			Code    uint64
			Message string
		}
		decoder := json.NewDecoder(strings.NewReader(r.body))
		decoder.DisallowUnknownFields()
		if err := decoder.Decode(&s); err != nil {
			t.Fatalf("%s: %v", r.body, err)
		}
		return s.Code, s.Message
	}
	rest, _ := strings.CutPrefix(r.body, "\x08")
	code, n := protowire.ConsumeVarint([]byte(rest))
	rest, _ = strings.CutPrefix(rest[max(n, 0):], "\x12")
	message, n = protowire.ConsumeString([]byte(rest))
	if n != len(rest) {
		t.Fatalf("%q is no Status", r.body)
	}
	return code, message
}

func TestLogsErrorsAreStatuses(t *testing.T) {
	store := newFakeStore(t)
	f := start(t, store, nil)
	sound := logsJSON("s", logAt(0, "a"))
	want := func(path, body string, httpStatus int, code uint64, says string, headers ...string) {
		t.Helper()
		for _, media := range []string{jsonType, protobufType} {
			r := f.do("POST "+path, body, append(headers, media)...)
			if got, message := status(t, r); r.StatusCode != httpStatus || got != code || !strings.Contains(message, says) {
				t.Errorf("%.40q as %s: %d, code %d, %s", body, media, r.StatusCode, got, message)
			}
		}
	}
	want(logsPath, sound+"\n"+sound[:50], 400, 3, "ends in the middle")
	want(logsPath, `{"resourceLogs":[{oops}]}`, 400, 3, "at byte 18")
	want(logsPath, "\x0a\x7fshort", 400, 3, "ExportLogsServiceRequest")
	want(logsPath, string(packed("gzip", []byte(sound)))[:40], 400, 3, "is truncated")
	want(logsPath, sound, 503, 3, "use gzip", "Content-Encoding: br")
	want(logsPath+"?w=9", sound, 503, 3, "replicas")
	if got := f.data("s"); len(got) > 0 {
		t.Errorf("requests that failed stored %q", got)
	}
	store.commit = func(int) error { return &quorum.UnavailableError{Need: 2, Alive: 1} }
	want(logsPath, sound, 503, 14, "replicas")
	other := f.users.Add("other", "append other")
	want(logsPath, sound, 503, 7, "dunlin user", other)
	want(logsPath, sound, 503, 16, "dunlin user", kit.Basic("other", "wrong"))
}

// TestLargestLogsRequest is stored with the default memory, which is less, and leaves some for others.
func TestLargestLogsRequest(t *testing.T) {
	null := newNullStore(t)
	f := newAPIOn(t, null, newFakeStore(t), nil)
	var body strings.Builder
	body.Grow(otlpMax + 1)
	request := protoLogs(&shipment{stream: "s", records: []sample{{mark: strings.Repeat("x", 8000)}}})
	records := otlpMax/len(request) - 1
	body.WriteString(strings.Repeat(request, records))
	unknown := protowire.AppendTag(nil, 15, protowire.BytesType)
	body.Write(protowire.AppendBytes(unknown, make([]byte, otlpMax-body.Len()-3)))
	post := func(body string, length int64) *httptest.ResponseRecorder {
		r := httptest.NewRequest("POST", "http://localhost"+logsPath, strings.NewReader(body))
		r.Header.Set("Content-Type", typeProtobuf)
		r.ContentLength = length
		w := httptest.NewRecorder()
		f.api.ServeHTTP(&watched{w, func() {
			if used := f.api.memory.Load().Used; used > f.api.cfg.MemoryBytes/2 {
				t.Errorf("it holds %d bytes of the memory that all requests share", used)
			}
		}}, r)
		return w
	}
	if w := post(body.String(), otlpMax); body.Len() != otlpMax || w.Code != 200 || w.Body.Len() > 0 || null.rows.Load() != int64(records) {
		t.Errorf("%d bytes: %d %q, %d of %d records", body.Len(), w.Code, w.Body, null.rows.Load(), records)
	}
	body.WriteByte(0)
	for _, length := range []int64{otlpMax + 1, -1} {
		if w := post(body.String(), length); w.Code != 413 || !strings.Contains(w.Body.String(), "smaller batches") || null.rows.Load() != int64(records) {
			t.Errorf("one byte more: %d %q", w.Code, w.Body)
		}
	}
}

// TestTooLargeIsHeard by a client that sends all before it reads.
func TestTooLargeIsHeard(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	conn, err := net.Dial("tcp", strings.TrimPrefix(f.url, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	const mebibytes = otlpMax>>20 + 1
	fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: localhost\r\n%s\r\nContent-Length: %d\r\n\r\n", logsPath, protobufType, mebibytes<<20)
	if _, err := io.Copy(conn, &generator{n: mebibytes, line: make([]byte, 1<<20)}); err != nil {
		t.Fatal(err)
	}
	r, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil || r.StatusCode != http.StatusRequestEntityTooLarge {
		t.Fatalf("%v %v", r, err)
	}
	r.Body.Close()
}

// watched calls a function when the response begins.
type watched struct {
	http.ResponseWriter
	look func()
}

func (w *watched) WriteHeader(status int) {
	w.look()
	w.ResponseWriter.WriteHeader(status)
}
