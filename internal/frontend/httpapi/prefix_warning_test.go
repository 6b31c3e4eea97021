package httpapi

import (
	"strings"
	"testing"
)

func TestAStarredPrefixThatFindsNothingHasAWarning(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	for _, stream := range []string{"web/a", "odd/*a"} {
		f.want(f.do("POST /v1/stream/events?stream="+stream, `{"data":1}`, "Content-Type: application/json"), 201)
	}
	for request, warned := range map[string]bool{
		"/v1/streams?prefix=web/*":             true,
		"/v1/streams?prefix=*":                 true,
		"/v1/streams?prefix=none/":             false,
		"/v1/streams?prefix=odd/*":             false,
		"/v1/streams?prefix=odd/*&after=odd/z": false,
		"/v1/events?prefix=web/*&wait=1ms":     true,
		"/v1/events?prefix=odd/*&wait=1ms":     false,
		"/v1/events?prefix=none/&wait=1ms":     false,
		"/v1/keys?bucket=b&prefix=web/*":       true,
		"/v1/keys?bucket=b&prefix=web/":        false,
	} {
		r := f.do("GET "+request, "")
		if r.StatusCode != 200 || strings.Contains(r.body, "The star is an ordinary character") != warned || strings.Contains(r.body, "web/a") {
			t.Errorf("%s: %d %s", request, r.StatusCode, r.body)
		}
	}
}
