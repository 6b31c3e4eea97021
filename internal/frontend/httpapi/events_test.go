package httpapi

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
)

func TestAppendAnswersWithWhatWasStored(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	r := f.post("s", `{"time":"2026-01-02T03:04:05.1234567Z","type":"t","data":{"b": 1,  "a":[1e3]}}`)
	v := f.want(r, http.StatusCreated)
	if v["time"] != "2026-01-02T03:04:05.1234567Z" || v["acks"].(float64) < 2 || v["replicas"] != 3.0 {
		t.Errorf("answer %s", r.body)
	}
	id, err := event.ParseID(v["id"].(string))
	if err != nil || !id.Time().Equal(time.Date(2026, 1, 2, 3, 4, 5, 123456700, time.UTC)) {
		t.Errorf("id %v: %v", v["id"], err)
	}
	if r.Header.Get(headerTimestamp) == "" {
		t.Error("the answer does not say the write timestamp, which retries need")
	}
	one := f.do("GET /v1/streams/s/events/"+id.String(), "")
	f.want(one, 200)
	want := fmt.Sprintf(`{"id":"%s","time":"2026-01-02T03:04:05.1234567Z","type":"t","data":{"b": 1,  "a":[1e3]}}`+"\n", id)
	if one.body != want {
		t.Errorf("read back\n%swant\n%s", one.body, want)
	}
}

func TestAbsentTypeReplacesAnEarlierOne(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	for _, body := range []string{`{"key":"k","time":1,"type":"old","data":1}`, `{"key":"k","time":1,"data":2}`} {
		f.want(f.post("s", body), 201)
	}
	if got := f.read("streams/s/events"); !slices.Equal(got, []string{"1970-01-01T00:00:01Z  2"}) {
		t.Errorf("%q", got)
	}
}

func TestIdempotentByIDAndByKey(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	ids := map[any]bool{}
	for range 3 {
		ids[f.want(f.post("s", `{"key":"order-1","time":"2026-01-01T00:00:00Z","data":1}`), 201)["id"]] = true
	}
	id := event.FirstID(time.Unix(5000, 0))
	for range 3 {
		ids[f.want(f.post("s", `{"id":"`+id.String()+`","data":2}`), 201)["id"]] = true
	}
	if len(ids) != 2 {
		t.Errorf("ids %v", ids)
	}
	if got := f.read("streams/s/events"); len(got) != 2 {
		t.Errorf("%q", got)
	}
}

// TestDeletionsByTimeHaveABound: one that reaches farther replaces the others, one that
// does not stays beside them; too many of these are refused, with what to do.
func TestDeletionsByTimeHaveABound(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	f := start(t, newFakeStore(t), nil)
	before := func(ms, status int) reply {
		t.Helper()
		r := f.do(fmt.Sprintf("DELETE /v1/streams/s?before=%d", ms), "")
		f.want(r, status)
		return r
	}
	const first = 1_700_000_000_000
	for i := range deletionsMax {
		before(first-i, 200)
	}
	if r := before(first-deletionsMax, 409); !strings.Contains(r.body, `"field":"before"`) || !strings.Contains(r.body, "delete up to a later time") {
		t.Errorf("refused with %s", r.body)
	}
	f.want(f.do("DELETE /v1/streams/other?before=1700000000000", ""), 200)
	before(first+1, 200)
	before(first-deletionsMax, 200)
}

func TestNamesWithSlashesAndTheirSiblings(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	for _, name := range []string{"a/b", "..", "a b?#%2F", "ü\x01", "."} {
		escaped := strings.NewReplacer(".", "%2E").Replace(url.PathEscape(name))
		v := f.want(f.post(escaped, `{"data":1}`), 201)
		sibling := "/v1/stream/events?stream=" + url.QueryEscape(name)
		f.want(f.do("POST "+sibling, `{"data":2}`, "Content-Type: application/json"), 201)
		if got := f.read("streams/" + escaped + "/events"); len(got) != 2 {
			t.Errorf("%q: %q", name, got)
		}
		if got := f.read(strings.TrimPrefix(sibling, "/v1/")); len(got) != 2 {
			t.Errorf("%q: %q", name, got)
		}
		one := fmt.Sprintf("/v1/stream/events/%s?stream=%s", v["id"], url.QueryEscape(name))
		f.want(f.do("GET "+one, ""), 200)
		f.want(f.do("DELETE "+one, ""), 200)
		f.want(f.do("GET "+one, ""), 404)
		f.want(f.do("DELETE /v1/stream?stream="+url.QueryEscape(name), ""), 200)
		if got := f.read("streams/" + escaped + "/events"); len(got) != 0 {
			t.Errorf("%q after the delete: %q", name, got)
		}
	}
	if got := f.want(f.do("GET /v1/streams", ""), 200)["streams"].([]any); len(got) != 0 {
		t.Errorf("deleted streams are listed: %v", got)
	}
}

// load stores an event each second from 1000 to 1000+n-1 s of the epoch, whose
// data is its number.
func (f *front) load(stream string, n int) {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, `{"time":%d,"data":%d}`+"\n", 1000+i, i)
	}
	r := f.do("POST /v1/stream/events?stream="+url.QueryEscape(stream), b.String(), "Content-Type: application/x-ndjson")
	f.want(r, 200)
}

func numbers(lines []string) string {
	var out []string
	for _, l := range lines {
		out = append(out, l[strings.LastIndex(l, " ")+1:])
	}
	return strings.Join(out, ",")
}

func TestBoundsOrderAndLimit(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	f.load("s", 10)
	var ids []string
	var page struct{ Events []struct{ ID string } }
	if err := json.Unmarshal([]byte(f.do("GET /v1/streams/s/events", "").body), &page); err != nil {
		t.Fatal(err)
	}
	for _, e := range page.Events {
		ids = append(ids, e.ID)
	}
	for _, c := range []struct{ query, want string }{
		{"", "0,1,2,3,4,5,6,7,8,9"},
		{"?order=desc", "9,8,7,6,5,4,3,2,1,0"},
		{"?limit=3", "0,1,2"},
		{"?limit=3&order=desc", "9,8,7"},
		{"?from=1003", "3,4,5,6,7,8,9"},
		{"?to=1003", "0,1,2"},
		{"?from=1970-01-01T00:16:43Z&to=1970-01-01T00:16:45Z", "3,4"},
		{"?from=1003&to=1003", ""},
		{"?from=1005&to=1003", ""},
		{"?after=" + ids[7], "8,9"},
		{"?after=" + ids[7] + "&order=desc", "9,8"},
		{"?after=" + ids[3] + "&from=1006", "6,7,8,9"},
		{"?after=" + ids[6] + "&from=1003&to=1009", "7,8"},
		{"?after=" + ids[9], ""},
	} {
		if got := numbers(f.read("streams/s/events" + c.query)); got != c.want {
			t.Errorf("%s: %s, want %s", c.query, got, c.want)
		}
	}
}

func TestPagesByCursor(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	f.load("s", 25)
	for _, query := range []string{"limit=10", "limit=10&order=desc", "limit=4&from=1003&to=1020", "limit=1&order=desc&from=1020", "limit=5&after=" + event.FirstID(time.Unix(1003, 0)).String()} {
		whole := numbers(f.read("streams/s/events?" + dropLimit(query)))
		var got []string
		cursor := ""
		for {
			r := f.do("GET /v1/streams/s/events?"+query+cursor, "")
			v := f.want(r, 200)
			for _, e := range v["events"].([]any) {
				got = append(got, fmt.Sprint(e.(map[string]any)["data"]))
			}
			if v["next"] == nil {
				break
			}
			cursor = "&cursor=" + v["next"].(string)
		}
		if strings.Join(got, ",") != whole {
			t.Errorf("%s: pages %v, at once %s", query, got, whole)
		}
	}
	r := f.do("GET /v1/streams/s/events?limit=5", "", "Accept: application/x-ndjson")
	if next := r.Header.Get(headerNext); next == "" || numbers(f.read("streams/s/events?limit=2&cursor="+next)) != "5,6" {
		t.Errorf("NDJSON pages: next %q", next)
	}
}

func dropLimit(query string) string {
	parts := strings.Split(query, "&")
	return strings.Join(slices.DeleteFunc(parts, func(p string) bool { return strings.HasPrefix(p, "limit=") }), "&")
}

func TestPageEndsAtFourMebibytes(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	data := strings.Repeat("x", 900<<10)
	for i := range 7 {
		f.want(f.post("s", fmt.Sprintf(`{"time":%d,"data":"%s"}`, i, data)), 201)
	}
	v := f.want(f.do("GET /v1/streams/s/events", ""), 200)
	if n := len(v["events"].([]any)); n != 5 || v["next"] == nil {
		t.Errorf("%d events, next %v", n, v["next"])
	}
	v = f.want(f.do("GET /v1/streams/s/events?cursor="+v["next"].(string), ""), 200)
	if n := len(v["events"].([]any)); n != 2 || v["next"] != nil {
		t.Errorf("%d events, next %v", n, v["next"])
	}
}

func TestAStreamDeletedAndLoadedAgainShowsAll(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	f.load("s", 10)
	f.want(f.do("DELETE /v1/streams/s", ""), 200)
	if got := f.read("streams/s/events"); len(got) != 0 {
		t.Fatalf("after the delete: %q", got)
	}
	f.load("s", 10)
	if got := numbers(f.read("streams/s/events")); got != "0,1,2,3,4,5,6,7,8,9" {
		t.Errorf("loaded again: %s", got)
	}
	f.want(f.do("DELETE /v1/streams/s?before=1004", ""), 200)
	if got := numbers(f.read("streams/s/events")); got != "4,5,6,7,8,9" {
		t.Errorf("after deleting the past: %s", got)
	}
	f.load("s", 2)
	if got := numbers(f.read("streams/s/events")); got != "0,1,4,5,6,7,8,9" {
		t.Errorf("the past loaded again: %s", got)
	}
}

func TestStreamsInOrderOfName(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	var want []any
	for i := range 12 {
		want = append(want, fmt.Sprintf("harbour/%02d", i))
		f.load(want[i].(string), i+1)
	}
	f.load("other", 1)
	var paged []any
	after := ""
	for {
		v := f.want(f.do("GET /v1/streams?prefix=harbour/&limit=5&after="+after, ""), 200)
		paged = append(paged, v["streams"].([]any)...)
		if v["next"] == nil {
			break
		}
		after = url.QueryEscape(v["next"].(string))
	}
	if !slices.Equal(paged, want) {
		t.Errorf("pages %v", paged)
	}
	v := f.want(f.do("GET /v1/streams?details=1&after=harbour/10", ""), 200)["streams"].([]any)
	if s := v[0].(map[string]any); len(v) != 2 || s["stream"] != "harbour/11" || s["last"] != "1970-01-01T00:16:51Z" || s["events"] != 12.0 || s["about"] != false || s["bytes"].(float64) < 12 {
		t.Errorf("details %v", v)
	}
	f.want(f.do("GET /v1/streams?details=yes", ""), 400)
}

func TestReceipts(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	v := f.want(f.do("POST /v1/streams/s/events?receipt=1", `{"data":1}`, "Content-Type: application/json"), 201)
	receipt := v["receipt"].(map[string]any)
	if receipt["catalog_version"] != 1.0 || len(receipt["replicas"].([]any)) != 3 {
		t.Errorf("%v", receipt)
	}
	if v := f.want(f.do("GET /v1/streams/s/events?receipt=1", ""), 200); v["receipt"] == nil {
		t.Errorf("%v", v)
	}
	if r := f.do(fmt.Sprintf("GET /v1/streams/s/events/%s?receipt=1", v["id"]), ""); r.Header.Get(headerReceipt) == "" {
		t.Error("no receipt for one event")
	}
	r := f.do("POST /v1/streams/s/events?receipt=1&ack=each", `{"data":1}`, "Content-Type: application/x-ndjson")
	if !strings.Contains(r.body, `"receipt":{"catalog_version":1`) {
		t.Errorf("%s", r.body)
	}
}

func TestClockHeaders(t *testing.T) {
	store := newFakeStore(t)
	f := start(t, store, nil)
	ahead := store.Clock() + 2_000_000
	r := f.do("POST /v1/streams/s/events", `{"data":1}`, "Content-Type: application/json", fmt.Sprintf("Dunlin-Clock: %d", ahead))
	f.want(r, 201)
	if got := r.Header.Get(headerTimestamp); got != fmt.Sprint(int64(ahead)+1) {
		t.Errorf("stamped %s after the session %d", got, ahead)
	}
	if got := r.Header.Get(headerClock); got < fmt.Sprint(int64(ahead)+1) {
		t.Errorf("clock %s after the session %d", got, ahead)
	}
	r = f.do("PUT /v1/kv/b/k", `v`, "Dunlin-Timestamp: 12345")
	f.want(r, 200)
	if got := f.do("GET /v1/kv/b/k", "").Header.Get(headerTimestamp); got != "12345" {
		t.Errorf("timestamp %s", got)
	}
	f.want(f.do("PUT /v1/kv/b/ahead", `v`, fmt.Sprintf("Dunlin-Timestamp: %d", ahead+1_000_000)), 200)
	if got := f.do("GET /v1/kv/b/ahead", "").Header.Get(headerClock); got < fmt.Sprint(int64(ahead)+1_000_000) {
		t.Errorf("who overwrites what it read would be below it: clock %s", got)
	}
}

// TestTimestampsFarBehind: such a write is acknowledged and hidden by newer ones, so
// its client is told.
func TestTimestampsFarBehind(t *testing.T) {
	store := newFakeStore(t)
	f := start(t, store, nil)
	late, early := fmt.Sprintf("Dunlin-Timestamp: %d", store.Clock()-60_000_000), fmt.Sprintf("Dunlin-Timestamp: %d", store.Clock()-1_000_000)
	for _, write := range []struct{ request, body, kind string }{
		{"PUT /v1/kv/b/k", "v", "text/plain"},
		{"DELETE /v1/kv/b/k", "", ""},
		{"DELETE /v1/streams/s", "", ""},
		{"POST /v1/streams/s/events", `{"data":1}`, "application/json"},
		{"POST /v1/streams/s/events", `{"data":1}`, "application/x-ndjson"},
	} {
		r := f.do(write.request, write.body, "Content-Type: "+write.kind, late)
		if ms, err := strconv.Atoi(r.Header.Get(headerBehind)); err != nil || ms < 60_000 || ms > 120_000 {
			t.Errorf("%s: a minute behind, told %q", write.request, r.Header.Get(headerBehind))
		}
		if write.kind != "application/x-ndjson" && !strings.Contains(r.body, `"behind_ms":60`) {
			t.Errorf("%s: %s", write.request, r.body)
		}
		if r = f.do(write.request, write.body, "Content-Type: "+write.kind, early); r.Header.Get(headerBehind) != "" {
			t.Errorf("%s: a second behind, told %q", write.request, r.Header.Get(headerBehind))
		}
	}
	if n := f.metric("dunlin_httpapi_timestamps_behind_total"); n != 5 {
		t.Errorf("%v counted", n)
	}
}

// TestHalfAnAnswerDoesNotLookWhole: an event that cannot be read ends an answer that has begun.
func TestHalfAnAnswerDoesNotLookWhole(t *testing.T) {
	store := newFakeStore(t)
	f := start(t, store, nil)
	for range 3 {
		f.want(f.post("s", `{"data":"`+strings.Repeat("x", pieceBytes)+`"}`), 201)
	}
	writeDamaged(t, store, "s")
	for _, accept := range []string{"application/json", "application/x-ndjson"} {
		req, err := http.NewRequestWithContext(t.Context(), "GET", f.url+"/v1/streams/s/events", nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Accept", accept)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		n, err := io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
		if err == nil {
			t.Errorf("%s: %d bytes look like all events", accept, n)
		}
	}
}

// writeDamaged adds a row to a stream, after all others, whose key is none of an event.
func writeDamaged(t *testing.T, store *fakeStore, stream string) {
	t.Helper()
	w, err := store.NewWrite(t.Context(), coordinator.WriteOptions{})
	if err != nil {
		t.Fatal(err)
	}
	table, tok, now := store.view.Table(schema.EventsTable), token.Of([]byte(stream)), time.Now().Add(time.Minute)
	window, err := table.Shape.WindowAt(now)
	if err != nil {
		t.Fatal(err)
	}
	key := table.Shape.AppendPartitionPrefix(nil, window, tok, []byte(stream))
	key = append(append(key, rows.EventSuffix(table, event.FirstID(now))...), "damaged"...)
	row := record.Row{Liveness: record.Liveness{Timestamp: int64(w.Timestamp())}}
	if _, err := w.Add(table, tok, key, row.Append(nil)); err != nil {
		t.Fatal(err)
	}
	if result, err := store.Coordinator.Commit(t.Context(), w); err != nil || result.Err() != nil {
		t.Fatal(err, result.Err())
	}
}

// TestWrittenIsJSON: writes are answered as the type that clients read says.
func TestWrittenIsJSON(t *testing.T) {
	f := newAPI(t, newFakeStore(t), nil)
	id, at := event.FirstID(time.Now()).String(), string(event.AppendTime(nil, time.Now()))
	for _, a := range []client.Appended{
		{Timestamp: 1, Acks: 2, Replicas: 3},
		{ID: id, Time: at, Timestamp: 1 << 52, Acks: 0, Replicas: 12},
		{ID: id, Time: at, Timestamp: 5, Behind: 70_000, MayDouble: true, Acks: 1, Replicas: 1},
		{ID: id, Time: at, Timestamp: 5, Receipt: &client.Receipt{Version: 3}},
	} {
		recorder := httptest.NewRecorder()
		w := f.api.newAnswer(recorder, httptest.NewRequest("POST", "/", nil))
		if err := w.written(http.StatusCreated, &a); err != nil {
			t.Fatal(err)
		}
		w.holder.Close()
		want, err := json.Marshal(a)
		if err != nil {
			t.Fatal(err)
		}
		if got := recorder.Body.String(); got != string(want)+"\n" {
			t.Errorf("%s, want %s", got, want)
		}
	}
}
