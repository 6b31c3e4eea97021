package httpapi

import (
	"fmt"
	"strings"
	"testing"
)

const (
	timedEvent    = `{"time":"2026-03-14T06:00:00.123456789Z","data":1}`
	timelessEvent = `{"data":1}`
	postToS       = "POST /v1/streams/s/events"
)

func keyed(key string) string { return headerIdempotencyKey + ": " + key }

func (f *front) wantEvents(n int) {
	f.t.Helper()
	if got := f.read("streams/s/events?limit=5000"); len(got) != n {
		f.t.Fatalf("the stream has %d events, want %d", len(got), n)
	}
}

func TestAnIdempotencyKeyMergesOnlyRepeatedRequests(t *testing.T) {
	const named = `{"stream":"s","time":1773468000,"data":1}` + "\n"
	for _, c := range []struct {
		name, request, body string
		events              int
		headers             []string
	}{
		{"single", postToS, timedEvent, 1, []string{jsonType}},
		{"bulk", postToS, timedEvent + "\n" + timedEvent, 2, []string{linesType}},
		{"bulk in several batches", "POST /v1/events?ack=errors", strings.Repeat(named, 5), 5, []string{linesType}},
		{"ingest", "POST /v1/ingest?stream=s&time=time", timedEvent + timedEvent, 2, []string{jsonType}},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := start(t, newFakeStore(t), func(c *Config) { fixBatches(c, 2) })
			ann, an := f.users.Add("ann", "append s", "read s"), f.users.Add("an", "append s")
			stored := 0
			for i, step := range []struct {
				user, key, body string
				fresh           bool
			}{
				{ann, "k", c.body, true},
				{ann, "k", c.body, false},
				{ann, `"k"`, c.body, false},
				{ann, "K", c.body, true},
				{an, "k", c.body, true},
				{an, "nk", c.body, true}, // name and key together spell those of ann
				{ann, "k", strings.ReplaceAll(c.body, `"data":1`, `"data":2`), true},
				{ann, "\xff\"%s" + strings.Repeat("long", 5000), c.body, true},
				{ann, "\xfe\"%s" + strings.Repeat("long", 5000), c.body, true},
				{ann, "\xfe\"%s" + strings.Repeat("long", 5000), c.body, false},
			} {
				from := fmt.Sprint("X-Forwarded-For: 10.0.0.", i) // a retry may come from another address
				r := f.do(c.request, step.body, append(c.headers, step.user, from, keyed(step.key))...)
				if r.StatusCode/100 != 2 || strings.Contains(r.body, "warnings") || strings.Contains(r.body, "may_double") {
					t.Fatalf("key %.10q: %d %s", step.key, r.StatusCode, r.body)
				}
				if step.fresh {
					stored += c.events
				}
				page := f.want(f.do("GET /v1/streams/s/events", "", ann), 200)
				if got := len(page["events"].([]any)); got != stored {
					t.Fatalf("after the key %.10q the stream has %d events, want %d", step.key, got, stored)
				}
			}
		})
	}
}

// A retry may reach a later release, which must derive the same ids.
func TestTheIDsOfAnIdempotencyKeyNeverChange(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	conditional := f.want(f.do(postToS, timedEvent, jsonType, keyed("k"), ifAbsent), 201)["id"]
	plain := f.want(f.do(postToS, timedEvent, jsonType, keyed("k")), 201)["id"]
	if conditional != "092f0687-1f6b-11f1-8080-8080b54e02a7" || plain != "092f0687-1f6b-11f1-8cb1-e01495871f06" {
		t.Errorf("%s and %s", conditional, plain)
	}
}

func TestAnIdempotencyKeyKeepsTheOrderOfLines(t *testing.T) {
	const body = `{"time":1773468000,"data":1}` + "\n" + `{"time":1773468000,"data":2}` + "\n" + `{"time":1773468000,"data":3}`
	f := start(t, newFakeStore(t), nil)
	for i := range 10 {
		f.want(f.do(fmt.Sprintf("POST /v1/streams/plain%d/events", i), body, linesType, keyed(fmt.Sprint(i))), 200)
		f.want(f.do(fmt.Sprintf("POST /v1/streams/if%d/events", i), body, linesType, keyed(fmt.Sprint(i)), ifAbsent), 201)
		for _, stream := range []string{"plain", "if"} {
			if got := numbers(f.read(fmt.Sprintf("streams/%s%d/events", stream, i))); got != "1,2,3" {
				t.Errorf("%s%d has %s", stream, i, got)
			}
		}
	}
}

func TestAnIdempotencyKeyOnAConditionalAppend(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	body := timedEvent + "\n" + timedEvent
	first := f.want(f.do(postToS, body, linesType, keyed("k"), ifAbsent), 201)
	f.want(f.do(postToS, body, linesType, keyed("k"), fmt.Sprintf("If-Match: %q", first["id"])), 200)
	f.want(f.do(postToS, timelessEvent, jsonType, "If-Match: *"), 201)
	for _, condition := range []string{ifAbsent, "If-Match: *"} {
		again := f.want(f.do(postToS, body, linesType, keyed("k"), condition), 200)
		if again["id"] != first["id"] || again["warnings"] != nil {
			t.Errorf("first %v, then %v", first, again)
		}
	}
	f.want(f.do(postToS, body, linesType, keyed("another writer's"), ifAbsent), 412)
	f.want(f.do(postToS, body, linesType, keyed("too early"), "If-Match: *"), 400)
	f.wantEvents(3)
}

// "If-Match: *" holds for a retry too, so only an id that derives from the key can stop that.
func TestAnIdempotencyKeyWithAWildcardStoresNothingTwice(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	f.want(f.do(postToS, `{"time":1773467999,"data":0}`, jsonType), 201)
	stored, refused := 1, 0
	for i := range 10 {
		send := func() reply {
			return f.do(postToS, fmt.Sprintf(`{"time":1773468000,"data":%d}`, i), jsonType, keyed(fmt.Sprint(i)), "If-Match: *")
		}
		r := send()
		if r.StatusCode == 400 && strings.Contains(r.body, keyNeedsLaterTime) {
			refused++
			continue
		}
		f.want(r, 201)
		f.want(send(), 200)
		stored++
	}
	f.wantEvents(stored)
	if stored == 1 || refused == 0 {
		t.Errorf("%d are stored and %d refused: both should happen", stored-1, refused)
	}
}

// With times in whole seconds, an append often has the time of the event that it follows.
func TestAnIdempotencyKeyAtTheTimeOfTheLastEvent(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	pair := func(i int) string {
		return fmt.Sprintf(`{"time":1773468000,"data":%d}`+"\n"+`{"time":1773468000,"data":%d}`, 2*i, 2*i+1)
	}
	condition := ifAbsent
	for i := range 8 {
		headers := []string{linesType, condition}
		hasKey := i%3 != 2 // the node's own ids must fit in between
		if hasKey {
			headers = append(headers, keyed(fmt.Sprint(i)))
		}
		r := f.do(postToS, pair(i), headers...)
		first := f.want(r, 201)
		condition = "If-Match: " + r.Header.Get("ETag")
		if !hasKey {
			continue
		}
		again := f.want(f.do(postToS, pair(i), headers...), 200)
		if again["id"] != first["id"] || first["warnings"] != nil {
			t.Errorf("first %v, then %v", first, again)
		}
		f.want(f.do(postToS, pair(i), linesType, headers[1], keyed("another writer's")), 412)
	}
	f.want(f.do(postToS, `{"time":1773467999,"data":0}`, jsonType, condition, keyed("too early")), 400)
	if got := numbers(f.read("streams/s/events")); got != "0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15" {
		t.Errorf("the stream has %s", got)
	}
}

func TestAnIdempotencyKeyIsRefusedWhereARetryWouldStoreADuplicate(t *testing.T) {
	const timelessLog = `{"body":{"stringValue":"a"}}`
	f := start(t, newFakeStore(t), nil)
	f.want(f.do(postToS, timedEvent, jsonType), 201)
	for _, c := range []struct {
		request, body string
		status        int
		reason        string
		headers       []string
	}{
		{postToS, timelessEvent, 400, keyNeedsTime, []string{jsonType}},
		{postToS + "?key=line", timelessEvent, 400, keyNeedsTime, []string{jsonType}},
		{postToS, timelessEvent, 400, keyNeedsTime, []string{jsonType, "If-Match: *"}},
		{postToS, timedEvent, 400, keyNeedsValue, []string{jsonType, keyed("")}},
		{postToS, timedEvent, 400, keyNeedsValue, []string{jsonType, keyed(""), "If-Match: *"}},
		{postToS, timelessEvent, 422, keyNeedsTime, []string{linesType}},
		{postToS + "?ack=errors", timelessEvent, 200, keyNeedsTime, []string{linesType}},
		{"POST /v1/ingest?stream=s", timedEvent, 503, keyNeedsTimeField, nil},
		{"POST /v1/ingest?stream=s&time=time&key=host", timedEvent, 503, keyNeedsKeyFields, nil},
		{postToS, tourCloud, 503, keyOnCloudEvents, []string{"Content-Type: " + typeCloudEvent}},
		{"POST " + logsPath, logsJSON("s", timelessLog), 503, keyOnLogs, []string{jsonType}},
		{"POST " + logsPath, logsJSON("s", timelessLog, timelessLog), 503, keyOnLogs, []string{jsonType}},
		{"POST " + lokiLogsPath, logsJSON("s", timelessLog), 503, keyOnLogs, []string{jsonType}},
	} {
		r := f.do(c.request, c.body, append([]string{keyed("secret")}, c.headers...)...)
		if r.StatusCode != c.status || !strings.Contains(r.body, c.reason) || strings.Contains(r.body, "secret") {
			t.Errorf("%s %v: %d %s", c.request, c.headers, r.StatusCode, r.body)
		}
	}
	f.wantEvents(1)
	if stored := f.metric("dunlin_httpapi_bulk_lines_total", "stored"); stored > 0 || len(f.refusals()) > 0 {
		t.Errorf("%v lines are stored, and %d set aside", stored, len(f.refusals()))
	}

	for range 2 { // a line without a time fails alone
		f.want(f.do(postToS, timelessEvent+"\n"+timedEvent, linesType, keyed("k")), 422)
	}
	f.wantEvents(2)
}

func TestAnIdempotencyKeyIsAcceptedWhereARetryStoresNoDuplicate(t *testing.T) {
	const timedCloud = `{"specversion":"1.0","id":"1","source":"s","type":"t","time":"2026-03-14T06:00:00Z"}`
	for _, c := range []struct {
		request, body, warning string
		events                 int
		headers                []string
	}{
		{postToS, timelessEvent, keyOnCondition, 1, []string{jsonType, ifAbsent}},
		{postToS, `{"time":1773468000,"key":"k","data":1}`, keyIsEmpty, 1, []string{jsonType, keyed("")}},
		{postToS + "?key=line", timedEvent, keyBesideKey, 1, []string{jsonType}},
		{"POST /v1/ingest?stream=s&time=time&key=data", timedEvent, keyBesideKey, 1, nil},
		{postToS, timedCloud, "", 1, []string{"Content-Type: " + typeCloudEvent}},
		{"POST " + logsPath, logsJSON("s", logAt(0, "a")), "", 1, []string{jsonType}},
		{"POST " + logsPath, logsJSON("s", logAt(0, "a"), logAt(0, "a")), "", 2, []string{jsonType}},
		{"POST " + pushPath, lokiPushes[""], "", 0, []string{jsonType}},
		{"PUT /v1/kv/b/k", "v", keyOnOtherWrites, 0, nil},
		{"DELETE /v1/streams/s", "", keyOnOtherWrites, 0, nil},
	} {
		f := start(t, newFakeStore(t), nil)
		headers := append([]string{keyed("secret")}, c.headers...)
		r := f.do(c.request, c.body, headers...)
		warnings := r.Header.Get(headerWarnings)
		if r.StatusCode/100 != 2 || !strings.Contains(r.body, c.warning) || (warnings == "") != (c.warning == "") {
			t.Errorf("%s %v: %d %s %s", c.request, c.headers, r.StatusCode, warnings, r.body)
		}
		f.do(c.request, c.body, headers...)
		f.wantEvents(c.events)
	}
}

// The header changes no id that release 0.4 derives.
func TestAnIdempotencyKeyYieldsToOtherIDs(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	for _, key := range []string{"a", "b"} {
		f.want(f.do(postToS+"?key=line", timedEvent, jsonType, keyed(key)), 201)
		for _, body := range []string{`{"id":"a5d06a00-0000-11f1-8000-000000000000","data":1}`, `{"time":1773468000,"key":"k","data":1}`} {
			if v := f.want(f.do(postToS, body, jsonType, keyed(key)), 201); v["warnings"] != nil {
				t.Errorf("a retry of %s is safe: %v", body, v)
			}
		}
	}
	f.wantEvents(3)
}
