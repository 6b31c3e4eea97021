package httpapi

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

// A node that has started alone after two days keeps its old time, by which current events lie in the future.
func TestANodeWithoutATimeRejectsNoEventAsInvalid(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	current := time.Now()
	f.store.ahead.Store(int64(-48 * time.Hour))
	line := fmt.Sprintf(`{"time":%q,"data":1}`+"\n", current.Format(time.RFC3339))
	push := fmt.Sprintf(`{"streams":[{"stream":{"app":"a"},"values":[["%d","text"]]}]}`, current.UnixNano())
	const ndjson = "Content-Type: application/x-ndjson"
	requests := []struct {
		name, request, body string
		headers             []string
	}{
		{"an event", "POST /v1/streams/s/events", line, []string{jsonType}},
		{"a batch", "POST /v1/streams/s/events", line + line, []string{ndjson}},
		{"a long batch", "POST /v1/streams/s/events", strings.Repeat(line, 2*DefaultConfig().Bulk.BadLines), []string{ndjson}},
		{"a conditional event", "POST /v1/streams/s/events", line, []string{jsonType, "If-None-Match: *"}},
		{"a conditional batch", "POST /v1/streams/s/events", line + line, []string{ndjson, "If-None-Match: *"}},
		{"a shipper's record", "POST /v1/ingest?stream=s&time=time", line, []string{jsonType}},
		{"a push", "POST " + pushPath, push, []string{jsonType}},
	}

	f.store.unfit.Store(true)
	for _, c := range requests {
		r := f.do(c.request, c.body, c.headers...)
		if r.StatusCode != http.StatusServiceUnavailable || strings.Contains(r.body, "bad-input") {
			t.Errorf("%s: %d %.400s", c.name, r.StatusCode, r.body)
		}
	}

	f.store.unfit.Store(false)
	if r := f.do(requests[0].request, line, jsonType); r.StatusCode != http.StatusBadRequest || !strings.Contains(r.body, "events.max_future") {
		t.Errorf("a node that trusts its clock: %d %s", r.StatusCode, r.body)
	}
}
