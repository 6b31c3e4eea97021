package httpapi

import (
	"net/url"
	"testing"
)

func TestALogQueryAtOneInstantHasAReason(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
		p := f.want(f.do("GET "+lokiPath+"query?query="+url.QueryEscape(`{stream="s"}`), "", acceptLines), 400)
		if p["reason"] != "log_query" {
			t.Errorf("the problem lacks its reason: %v", p)
		}
	})
}

func TestAnErrorInAQueryHasItsPosition(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
		query := url.QueryEscape("{stream=\"s\"}\n|= \"ü\" )")
		for _, path := range []string{lokiPath + "query_range", "/v1/events"} {
			p := f.want(f.do("GET "+path+"?query="+query, "", acceptLines), 400)
			if p["line"] != 2.0 || p["column"] != 8.0 || p["reason"] != nil {
				t.Errorf("%s: %v", path, p)
			}
		}
	})
}
