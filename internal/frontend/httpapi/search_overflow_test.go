package httpapi

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"
)

// The name of such a stream shows that it has the label, but not the label's value.
func TestAnOverflowedLabelRefusesOnlyItsOwnValue(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	long := strings.Repeat("e", 2000)
	push := fmt.Sprintf(`{"streams":[{"stream":{"app":"w","stream":%q},"values":[["%d","line"]]}]}`, long, time.Now().Add(-time.Minute).UnixNano())
	f.want(f.do("POST /loki/api/v1/push", push, jsonType), 204)
	for value, want := range map[string]int{long: 400, "stderr": 200, "orders": 200} {
		r := f.do("GET /loki/api/v1/query_range?"+url.Values{"query": {`{stream="` + value + `"}`}}.Encode(), "")
		if r.StatusCode != want {
			t.Errorf("%.10s: %d %.200s, want %d", value, r.StatusCode, r.body, want)
		}
	}
}
