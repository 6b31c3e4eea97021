package admin

import (
	"strings"
	"testing"
)

type fillingNode struct{}

func (fillingNode) Lacking() []string  { return []string{"it is filling"} }
func (fillingNode) Unready() []string  { return nil }
func (fillingNode) LocallyReady() bool { return true }

func TestReadinessNeedsDataOnlyIfAsked(t *testing.T) {
	s := newServer(t, &fakeNode{}, nil)
	s.env.Data = fillingNode{}
	s.env.Readiness = fillingNode{}
	for query, want := range map[string]int{
		"": 200, "?data=false": 200, "?quorum=false": 200,
		"?data=true": 503, "?data=1&quorum=false": 503,
		"?data=yes": 400, "?data": 400,
	} {
		if w := do(s, "GET /readyz"+query, ""); w.Code != want || (want == 503) != strings.Contains(w.Body.String(), "it is filling") {
			t.Errorf("%s: %d %s", query, w.Code, w.Body)
		}
	}
}
