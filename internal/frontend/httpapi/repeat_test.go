package httpapi

import (
	"fmt"
	"strings"
	"testing"
)

// TestEventsOfOneInstantKeepTheirOrder where they bring their place, such as Kafka's
// offset, and are stored once however often they are sent.
func TestEventsOfOneInstantKeepTheirOrder(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	var b strings.Builder
	for _, offset := range []int{1<<32 - 2, 1<<33 + 7, 44, 41, 43, 42} {
		fmt.Fprintf(&b, `{"stream":"s","time":1767323045678,"key":"3/%d","seq":%d,"data":%d}`+"\n", offset, offset, offset)
	}
	for range 2 {
		f.want(f.do("POST /v1/events", b.String(), ndjson), 200)
	}
	f.want(f.post("s", `{"time":1767323045678,"key":"3/45","seq":"45","data":45}`), 201)
	if got := numbers(f.read("streams/s/events")); got != "8589934599,41,42,43,44,45,4294967294" {
		t.Errorf("in order of the last 32 bits: %s", got)
	}
	for _, event := range []string{
		`{"seq":1,"time":1767323045,"data":1}`, `{"seq":1,"id":"a5d06a00-0000-11f1-8000-000000000000","data":1}`,
		`{"seq":-1,"key":"k","time":1767323045,"data":1}`, `{"seq":1.5,"key":"k","time":1767323045,"data":1}`,
		`{"seq":"","key":"k","time":1767323045,"data":1}`, `{"seq":true,"key":"k","time":1767323045,"data":1}`,
		`{"seq":1,"seq":1,"key":"k","time":1767323045,"data":1}`, `{"seq":99999999999999999999,"key":"k","time":1767323045,"data":1}`,
	} {
		if v := f.want(f.post("s", event), 400); v["field"] != "seq" {
			t.Errorf("%s: %v", event, v)
		}
	}
}

// TestARepeatedRequestStoresNothingTwice, in each form of answer, however it is cut
// into batches.
func TestARepeatedRequestStoresNothingTwice(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	const tick = `{"stream":"s","time":1767323045,"data":0}` + "\n" // twice in a second
	body := tick + tick
	for i := 1; i < 1200; i++ {
		body += fmt.Sprintf(`{"stream":"s","time":1767323045,"data":%d}`+"\n", i)
	}
	for _, query := range []string{"key=line", "key=line&ack=errors", "key=line"} {
		f.want(f.do("POST /v1/events?"+query, body, ndjson), 200)
	}
	got := strings.Split(numbers(f.read("streams/s/events?limit=5000")), ",")
	if len(got) != 1201 || got[1] != "0" || got[2] != "1" || got[1200] != "1199" {
		t.Errorf("%d events, from %s to %s", len(got), got[:3], got[len(got)-1])
	}
}

// TestTheSameLineOfTwoSenders is two events.
func TestTheSameLineOfTwoSenders(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	const line = `{"time":1767323045,"data":1}`
	count := 0
	for _, sender := range []struct {
		query, header string
		fresh         bool
	}{
		{"", "", true},
		{"", "", false}, // from another port
		{"", "X-Forwarded-For: 10.0.0.1", true},
		{"", "X-Forwarded-For: 10.0.0.1, 10.9.9.9", false}, // through another proxy
		{"", "X-Forwarded-For: 10.0.0.2", true},
		{"&sender=web-1", "X-Forwarded-For: 10.0.0.2", true},
		{"&sender=web-1", "", false},
		{"&sender=web-2", "", true},
	} {
		if sender.fresh {
			count++
		}
		headers := []string{"Connection: close", "Content-Type: application/json"}
		if sender.header != "" {
			headers = append(headers, sender.header)
		}
		f.want(f.do("POST /v1/streams/s/events?key=line"+sender.query, line, headers...), 201)
		if got := len(f.read("streams/s/events")); got != count {
			t.Errorf("%+v: %d events, want %d", sender, got, count)
		}
	}
	for query, field := range map[string]string{"key=id": "key", "key=": "key", "sender=x": "sender", "key=line&sender=": "sender"} {
		if v := f.want(f.do("POST /v1/streams/s/events?"+query, line, "Content-Type: application/json"), 400); v["field"] != field {
			t.Errorf("%s: %v", query, v)
		}
	}
}

// TestLinesWithoutTimeMayDouble: the answer says so, in each of its forms. Those with
// an id or a key do not.
func TestLinesWithoutTimeMayDouble(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	const body = `{"data":1}` + "\n" + `{"time":1767323045,"data":2}` + "\n" + `{"data":3}` + "\n" + `{"time":1767323045,"key":"k","data":4}` + "\n"
	post := func(query string, headers ...string) string {
		t.Helper()
		r := f.do("POST /v1/streams/s/events?"+query, body, append(headers, ndjson)...)
		f.want(r, 200)
		return r.body
	}
	if got := post("key=line"); !strings.Contains(got, `"may_double":2`) {
		t.Errorf("summary: %s", got)
	}
	if got := post("key=line&ack=errors"); !strings.Contains(got, `{"through":4,"may_double":2}`) {
		t.Errorf("errors: %s", got)
	}
	if got := post("key=line&ack=each"); strings.Count(got, `"may_double":true`) != 2 {
		t.Errorf("lines: %s", got)
	}
	if got := post(""); strings.Contains(got, "may_double") {
		t.Errorf("nobody asked: %s", got)
	}
	// Those without time four times, the one with a key once, the other once for
	// key=line and once without.
	if got := len(f.read("streams/s/events")); got != 2*4+1+2 {
		t.Errorf("%d events", got)
	}
	if v := f.want(f.do("POST /v1/streams/s/events?key=line", `{"data":1}`, "Content-Type: application/json"), 201); v["may_double"] != true {
		t.Errorf("one event: %v", v)
	}
}

// TestBulkKeepsASessionsOrder: a session's clock may be ahead of this node's. What comes
// later in the body is written later, and what the client writes next is later still.
func TestBulkKeepsASessionsOrder(t *testing.T) {
	store := newFakeStore(t)
	f := start(t, store, nil)
	const id = "b282c080-e787-11f0-8080-808080808080"
	body := `{"id":"` + id + `","data":"zzz"}` + "\n" + strings.Repeat(`{"data":0}`+"\n", 1100) + `{"id":"` + id + `","data":"aaa"}` + "\n"
	for _, query := range []string{"", "?ack=each"} {
		ahead := store.Clock() + 3_000_000
		r := f.do("POST /v1/streams/s/events"+query, body, ndjson, fmt.Sprintf("Dunlin-Clock: %d", ahead))
		f.want(r, 200)
		told := r.Header.Get(headerClock)
		if trailer := r.Trailer.Get(headerClock); trailer != "" {
			told = trailer
		}
		if told <= fmt.Sprint(int64(ahead)+1) {
			t.Errorf("%s: the session was at %d and is told %s: what it writes next would be older", query, ahead, told)
		}
		if got := f.do("GET /v1/streams/s/events/"+id, "").body; !strings.Contains(got, "aaa") {
			t.Errorf("%s: the last line is not the last write: %s", query, got)
		}
	}
}
