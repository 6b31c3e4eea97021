package httpapi

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// Update decides twice, as after a lost round of Paxos, and commits the first run. It is for one
// client at a time: internal/test/conformance has real coordinators that contend.
func (f *fakeStore) Update(ctx context.Context, req *coordinator.UpdateRequest) (*coordinator.UpdateResult, error) {
	current, err := f.Read(ctx, &req.Read)
	if err != nil {
		return nil, err
	}
	result := &coordinator.UpdateResult{Clock: current.Clock}
	for run := range 2 {
		w, err := f.NewWrite(ctx, coordinator.WriteOptions{Session: current.Clock, Whole: true})
		if err != nil {
			return nil, err
		}
		defer w.Release()
		answer, err := req.Decide(current, w)
		if err != nil {
			return nil, err
		}
		if run > 0 {
			break
		}
		result.Answer = answer
		if w.Rows() > 0 {
			result.Timestamp = w.Timestamp()
			if _, err := f.Commit(ctx, w); err != nil {
				return nil, err
			}
		}
	}
	return result, nil
}

const (
	ifAbsent  = "If-None-Match: *"
	linesType = "Content-Type: application/x-ndjson"
)

func TestConditionalValues(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	const put, get, del = "PUT /v1/kv/b/k", "GET /v1/kv/b/k", "DELETE /v1/kv/b/k"
	wantFailure := func(r reply, tag string) {
		t.Helper()
		version, _ := f.want(r, 412)["version"].(string)
		if r.Header.Get("ETag") != tag || version != strings.Trim(tag, `"`) {
			t.Errorf("ETag %s and %s, want %s", r.Header.Get("ETag"), r.body, tag)
		}
	}
	store := func(value string, headers ...string) (tag string) {
		t.Helper()
		r := f.do(put, value, headers...)
		f.want(r, 200)
		if read := f.do(get, ""); read.body != value || read.Header.Get("ETag") != r.Header.Get("ETag") {
			t.Fatalf("stored %s as %s, read %s as %s", value, r.Header.Get("ETag"), read.body, read.Header.Get("ETag"))
		}
		return r.Header.Get("ETag")
	}
	wantFailure(f.do(put, "x", "If-Match: *"), "")
	wantFailure(f.do(del, "", `If-Match: "1-2"`), "")
	first := store("a", ifAbsent)
	wantFailure(f.do(put, "x", ifAbsent), first)
	wantFailure(f.do(put, "x", "If-None-Match: "+first), first)
	second := store("a", `If-Match: "other",, `+first+",", "Content-Type: text/plain")
	third := store("a", "If-Match: "+second, "Content-Type: text/plain") // the same content is another version
	wantFailure(f.do(put, "x", "If-Match: "+second), third)
	wantFailure(f.do(del, "", "If-Match: "+first), third)
	f.want(f.do(del+"?conditional=1", "", "If-Match: "+third), 200)
	f.want(f.do(get, ""), 404)
	store("b", "If-None-Match: "+third)
}

// TestConditionsOfValues follows RFC 9110, section 13. In the headers, V is the current version.
func TestConditionsOfValues(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	const past, future = "Thu, 01 Jan 2015 00:00:00 GMT", "Sat, 01 Jan 2050 00:00:00 GMT"
	for _, c := range []struct {
		headers     []string
		read, write int
	}{
		{[]string{`If-None-Match: "V"`}, 304, 412},
		{[]string{`If-None-Match: W/"V"`}, 304, 412},
		{[]string{`If-None-Match: "x,y",W/"V" ,`}, 304, 412},
		{[]string{`If-None-Match: *`}, 304, 412},
		{[]string{`If-None-Match: W/"x", "y"`}, 200, 200},
		{[]string{`If-None-Match: V`}, 200, 400},
		{[]string{`If-None-Match: "*"`}, 200, 400},
		{[]string{`If-Match: *`}, 200, 200},
		{[]string{`If-Match: W/"x", "V"`}, 200, 200},
		{[]string{`If-Match: "x"`}, 412, 412},
		{[]string{`If-Match: "x,V"`}, 412, 412},
		{[]string{`If-Match: W/"V", "x"`}, 412, 412},
		{[]string{`If-Match: W/"V"`}, 412, 400},
		{[]string{`If-Match: V`}, 412, 400},
		{[]string{`If-Match: "V"`, `If-None-Match: "x"`}, 200, 200},
		{[]string{`If-Match: "V"`, `If-None-Match: "V"`}, 304, 412},
		{[]string{`If-Match: "x"`, `If-None-Match: "V"`}, 412, 412},
		{[]string{`If-Match: "V"`, "If-Unmodified-Since: " + past}, 200, 200},
		{[]string{`If-Match: "x"`, "If-Unmodified-Since: " + future}, 412, 412},
		{[]string{`If-None-Match: "x"`, "If-Modified-Since: " + future}, 200, 200},
		{[]string{"If-Modified-Since: " + future}, 200, 200},
		{[]string{"If-Unmodified-Since: " + past}, 200, 501},
	} {
		for method, want := range map[string]int{"GET": c.read, "HEAD": c.read, "PUT": c.write, "DELETE": c.write} {
			f.want(f.do("PUT /v1/kv/b/k", "v"), 200)
			tag := f.do("GET /v1/kv/b/k", "").Header.Get("ETag")
			var headers []string
			for _, h := range c.headers {
				headers = append(headers, strings.ReplaceAll(h, "V", strings.Trim(tag, `"`)))
			}
			r := f.do(method+" /v1/kv/b/k", "", headers...)
			if r.StatusCode != want || (want == 304 || want == 412) && r.Header.Get("ETag") != tag {
				t.Errorf("%s %v: %d with ETag %s, want %d", method, c.headers, r.StatusCode, r.Header.Get("ETag"), want)
			}
			written := f.do("GET /v1/kv/b/k", "").Header.Get("ETag") != tag
			if written != (want == 200 && (method == "PUT" || method == "DELETE")) {
				t.Errorf("%s %v: written: %v", method, c.headers, written)
			}
		}
	}
	f.want(f.do("GET /v1/kv/b/missing", "", "If-Match: *"), 404)
	f.want(f.do("GET /v1/kv/b/missing", "", ifAbsent), 404)
}

func TestNoWriteIgnoresADateThatGuardsIt(t *testing.T) {
	store := newFakeStore(t)
	f := start(t, store, nil)
	const date = "If-Unmodified-Since: Thu, 01 Jan 2015 00:00:00 GMT"
	f.want(f.do("DELETE /v1/streams/s", "", date), 501)
	f.want(f.do("DELETE /v1/streams/s/events/5bb8c44c-e712-11f1-8080-80809253c8f0", "", date), 501)
	f.want(f.do("POST /v1/streams/s/events", `{"data":1}`, jsonType, date), 501)
	f.want(f.do("POST /v1/streams/s/events", `{"data":1}`, linesType, date), 501)
	if len(store.commits) > 0 {
		t.Errorf("%d writes were committed", len(store.commits))
	}
}

func TestConditionalAppends(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	const post = "POST /v1/streams/s/events"
	match := func(id any) string { return fmt.Sprintf(`If-Match: "%s"`, id) }
	idIn := func(d time.Duration) event.ID { return event.FirstID(time.Now().Add(d)) }

	f.want(f.do(post, `{"data":0}`, jsonType, "If-Match: *"), 412)
	ahead := idIn(time.Minute) // as from a node whose clock is fast
	opening := fmt.Sprintf(`{"id":"%s","data":1}`, ahead)
	f.want(f.do(post, opening, jsonType, ifAbsent), 201)
	if v := f.want(f.do(post, `{"data":0}`, jsonType, ifAbsent), 412); v["version"] != ahead.String() {
		t.Errorf("%v", v)
	}
	last := f.want(f.do(post, "{\"data\":2}\r\n\n{\"data\":3}", linesType, match(strings.ToUpper(ahead.String()))), 201)["id"]
	f.want(f.do(post, `{"data":0}`, jsonType, match(ahead)), 412)
	f.want(f.do(post, `{"data":0}`, jsonType, match(last), fmt.Sprintf(`If-None-Match: W/"%s"`, last)), 412)

	// Nothing of these is stored.
	f.want(f.do(post, "{\"data\":0}\n{\"date\":0}\n", linesType, match(last)), 400)
	f.want(f.do(post, fmt.Sprintf("{\"data\":0}\n{\"id\":\"%s\",\"data\":0}", idIn(0)), linesType, match(last)), 400)

	// A repetition is recognised by all its ids and contents, whatever came after it.
	own := fmt.Sprintf("{\"id\":\"%s\",\"data\":4}\n{\"id\":\"%s\",\"data\":5}\n", idIn(2*time.Minute), idIn(3*time.Minute))
	stored := f.want(f.do(post, own, linesType, match(last)), 201)
	f.want(f.do(post, `{"data":6}`, jsonType, "If-Match: *"), 201)
	for _, condition := range []string{match(last), "If-Match: *"} {
		if again := f.want(f.do(post, own, linesType, condition), 200); again["id"] != stored["id"] || again["timestamp"] != stored["timestamp"] {
			t.Errorf("first %v, then %v", stored, again)
		}
	}
	f.want(f.do(post, strings.Replace(own, ":5}", ":0}", 1), linesType, match(last)), 412)
	f.want(f.do(post, own+fmt.Sprintf(`{"id":"%s","data":5}`, idIn(4*time.Minute)), linesType, match(last)), 412)
	f.want(f.do(post, opening, jsonType, ifAbsent), 200)

	var data []string
	for _, line := range f.read("streams/s/events") {
		data = append(data, line[len(line)-1:])
	}
	if !slices.Equal(data, strings.Split("123456", "")) {
		t.Errorf("the stream has %v", data)
	}
}

func TestConditionsAreNeverIgnored(t *testing.T) {
	store := newFakeStore(t)
	f := start(t, store, nil)
	const one, id = `{"stream":"s","data":1}`, "5bb8c44c-e712-11f1-8080-80809253c8f0"
	for _, c := range []struct {
		request, body string
		headers       []string
		status        int
		field         string
	}{
		{"PUT /v1/kv/b/k", "v", []string{"If-Match: "}, 400, "If-Match"},
		{"PUT /v1/kv/b/k", "v", []string{"If-None-Match: ,"}, 400, "If-None-Match"},
		{"PUT /v1/kv/b/k", "v", []string{"If-Match: unquoted"}, 400, "If-Match"},
		{"PUT /v1/kv/b/k", "v", []string{`If-Match: W/"weak"`}, 400, "If-Match"},
		{"PUT /v1/kv/b/k", "v", []string{`If-Match: "*"`}, 400, "If-Match"},
		{"PUT /v1/kv/b/k", "v", []string{"If-Match: *", ifAbsent}, 400, "If-None-Match"},
		{"PUT /v1/kv/b/k", "v", []string{ifAbsent, "Dunlin-Timestamp: 5"}, 400, "Dunlin-Timestamp"},
		{"PUT /v1/kv/b/k?sloppy=true", "v", []string{ifAbsent}, 400, "sloppy"},
		{"PUT /v1/kv/b/k?w=one", "v", []string{ifAbsent}, 400, "w"},
		{"PUT /v1/kv/b/k?w=serial", "v", []string{ifAbsent}, 400, "w"},
		{"PUT /v1/kv/b/k?receipt=1", "v", []string{ifAbsent}, 400, "receipt"},
		{"PUT /v1/kv/b/k?conditional=1", "v", nil, 400, "conditional"},
		{"POST /v1/streams/s/events?conditional=1", one, []string{jsonType}, 400, "conditional"},
		{"POST /v1/streams/s/events", one, []string{jsonType, `If-Match: "7"`}, 400, "If-Match"},
		{"POST /v1/streams/t/events", one, []string{jsonType, ifAbsent}, 400, "stream"},
		{"POST /v1/streams/s/events", "\n", []string{linesType, ifAbsent}, 400, "body"},
		{"POST /v1/streams/s/events", strings.Repeat(one+"\n", conditionalEvents+1), []string{linesType, ifAbsent}, 400, "body"},
		{"POST /v1/streams/s/events", strings.Repeat(" ", conditionalBytes+1), []string{linesType, ifAbsent}, 413, "body"},
		{"POST /v1/streams/s/events", "{}", []string{"Content-Type: " + typeCloudEvent, ifAbsent}, 503, "If-None-Match"}, // as all errors of senders
		{"POST /v1/events", one, []string{linesType, ifAbsent}, 400, "If-None-Match"},
		{"DELETE /v1/streams/s", "", []string{"If-Match: *"}, 400, "If-Match"},
		{"DELETE /v1/streams/s/events/" + id, "", []string{"If-Match: *"}, 400, "If-Match"},
		{"GET /v1/kv/b/k?r=seral", "", nil, 400, "r"},
		{"GET /v1/keys?r=serial", "", nil, 400, "r"},
		{"GET /v1/streams?r=serial", "", nil, 400, "r"},
		{"GET /v1/kv/b/k?r=serial&receipt=1", "", nil, 400, "receipt"},
	} {
		if v := f.want(f.do(c.request, c.body, c.headers...), c.status); v["field"] != c.field {
			t.Errorf("%s %v: %v, want the field %s", c.request, c.headers, v, c.field)
		}
	}
	if len(store.commits) > 0 {
		t.Errorf("%d writes were committed", len(store.commits))
	}
}

func TestAConditionNeedsThePermissionToRead(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	f.want(f.do("PUT /v1/kv/b/k", "v", ifAbsent, f.users.Add("a", "write table:dunlin.kv")), 403)
	f.want(f.do("POST /v1/streams/s/events", `{"data":1}`, jsonType, ifAbsent, f.users.Add("b", "append s")), 403)
	f.want(f.do("POST /v1/streams/s/events", `{"data":1}`, jsonType, ifAbsent, f.users.Add("c", "append s", "read s")), 201)
}

func TestProblemsSayWhetherAConditionalWriteMayBeApplied(t *testing.T) {
	timeout := &quorum.TimeoutError{Write: true, Need: 2, Got: 1}
	for err, want := range map[error]client.Problem{
		&coordinator.SerialError{Err: timeout}:                                     {Status: 504},
		&coordinator.SerialError{Err: timeout, Proposed: true}:                     {Status: 504, MayHaveApplied: true},
		&coordinator.SerialError{Err: &quorum.UnavailableError{Need: 2, Alive: 1}}: {Status: 503},
	} {
		if p := problem.OfWrite(err); p.Status != want.Status || p.MayHaveApplied != want.MayHaveApplied {
			t.Errorf("%v: %+v", err, p)
		}
	}
}
