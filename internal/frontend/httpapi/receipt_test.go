package httpapi

import (
	"strings"
	"testing"
)

// TestShippersRoutesRefuseAReceipt for good: a 503 would be retried for ever.
func TestShippersRoutesRefuseAReceipt(t *testing.T) {
	const cloudEvent = `{"specversion":"1.0","id":"1","source":"s","type":"t"}`
	for _, c := range []struct{ request, body, header string }{
		{"POST /v1/ingest?stream=s&", `{"a":1}`, jsonType},
		{"POST /v1/logs?", `{}`, jsonType},
		{"POST /v1/events?", cloudEvent, "Content-Type: " + typeCloudEvent},
		{"POST /v1/streams/s/events?", "[" + cloudEvent + "]", "Content-Type: " + typeCloudEvents},
	} {
		store := newFakeStore(t)
		f := start(t, store, nil)
		for _, query := range []string{"receipt=1", "receipt=true", "colour=red&receipt=1"} {
			if r := f.do(c.request+query, c.body, c.header); r.StatusCode != 400 || !strings.Contains(r.body, "receipt is not available") {
				t.Errorf("%s%s: %d %s", c.request, query, r.StatusCode, r.body)
			}
		}
		if len(store.commits) > 0 {
			t.Errorf("%s: %d writes were committed", c.request, len(store.commits))
		}
		if r := f.do(c.request+"receipt=0", c.body, c.header); r.StatusCode/100 != 2 {
			t.Errorf("%sreceipt=0: %d %s", c.request, r.StatusCode, r.body)
		}
	}
}
