package httpapi

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
)

// TestNDJSONCanBeLoadedAgain: each route's line is one line for every reader, and has the TTL. It loads
// even if the escapes have made it three times as long as an event may be.
func TestNDJSONCanBeLoadedAgain(t *testing.T) {
	const limit = 200_000
	f := start(t, newFakeStore(t), func(c *Config) { c.EventBytes = limit })
	expires := fmt.Sprintf(`"expires":%q`, time.Now().Add(time.Hour).UTC().Format(time.RFC3339))
	data := `"` + "\u2028\u2029" + strings.Repeat("\u0085", limit/2-100) + `"`
	f.want(f.do("POST /v1/streams/otp/events", `{`+expires+`,"type":"a`+"\u2028"+`b","data":`+data+`}`, jsonType), 201)
	search := "/loki/api/v1/query_range?" + url.Values{"query": {`{stream="otp"}`}, "end": {time.Now().Add(time.Minute).Format(time.RFC3339)}}.Encode()
	for _, path := range []string{search, search + "&expires=1"} {
		r := f.do("GET "+path, "", "Accept: "+ingest.MediaType)
		f.want(r, 200)
		if !strings.Contains(r.body, expires) || r.Header.Get(headerExpires) != "1" {
			t.Errorf("%s lacks the TTL or its header: %.200s", path, r.body)
		}
		if strings.ContainsAny(r.body, "\u0085\u2028\u2029") {
			t.Errorf("%s has a line separator", path)
		}
		f.want(f.do("POST /v1/events", r.body, "Content-Type: "+ingest.MediaType), 200)
	}
	if r := f.do("GET /v1/streams/otp/events", ""); !strings.Contains(r.body, data) {
		t.Errorf("after the load: %.200s", r.body)
	}
}
