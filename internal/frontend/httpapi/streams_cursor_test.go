package httpapi

import (
	"fmt"
	"net/url"
	"testing"
)

// TestStreamsPageByCursor pages as programs written for release 0.1 do.
func TestStreamsPageByCursor(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	for _, stream := range []string{"c", "a", "e", "b", "d"} {
		f.want(f.post(stream, `{"data":1}`), 201)
	}
	var names []any
	query := ""
	for range 5 {
		page := f.want(f.do("GET /v1/streams?limit=2"+query, ""), 200)
		names = append(names, page["streams"].([]any)...)
		next, more := page["next"].(string)
		if !more {
			break
		}
		query = "&cursor=" + url.QueryEscape(next)
	}
	if got := fmt.Sprint(names); got != "[a b c d e]" {
		t.Errorf("got %s", got)
	}
}
