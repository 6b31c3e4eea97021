package httpapi

import (
	"strings"
	"testing"
)

// TestEventSourceIsToldToRetry: by the HTML standard, any status but 200 ends an EventSource for good.
func TestEventSourceIsToldToRetry(t *testing.T) {
	const sse = "Accept: text/event-stream"
	f := start(t, newFakeStore(t), func(c *Config) { c.Tail.Readers = 1 })
	first, err := f.client.Get(f.url + "/v1/events")
	if err != nil {
		t.Fatal(err)
	}
	defer first.Body.Close()

	for _, path := range []string{"/v1/events", "/v1/streams/s/tail", "/v1/stream/tail?stream=s"} {
		r := f.do("GET "+path, "", sse, "Last-Event-ID: 2026-03-14T06:00:31Z")
		const want = "retry: 1000\nevent: problem\nid: 2026-03-14T06:00:31Z\ndata: {"
		if r.StatusCode != 200 || r.Header.Get("Content-Type") != "text/event-stream" ||
			!strings.HasPrefix(r.body, want) || !strings.Contains(r.body, `"status":429`) || !strings.HasSuffix(r.body, "}\n\n") {
			t.Errorf("%s: %d %q", path, r.StatusCode, r.body)
		}
	}
	f.want(f.do("GET /v1/events", ""), 429)
	f.want(f.do("GET /v1/events?part=9/8", "", sse), 400) // a retry would not help
}
