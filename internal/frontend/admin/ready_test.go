package admin

import (
	"strings"
	"testing"
)

type fillingNode struct{}

func (fillingNode) Lacking() []string  { return []string{"it is filling"} }
func (fillingNode) Unready() []string  { return nil }
func (fillingNode) LocallyReady() bool { return true }
func (fillingNode) HadQuorum() bool    { return true }

func TestReadinessNeedsDataOnlyIfAsked(t *testing.T) {
	s := newServer(t, &fakeNode{}, nil)
	s.env.Data = fillingNode{}
	s.env.Readiness = fillingNode{}
	for query, want := range map[string]int{
		"": 200, "?data=false": 200, "?quorum=false": 200,
		"?data=true": 503, "?data=1&quorum=false": 503, "?data=true&quorum_once=true": 503,
		"?data=yes": 400, "?data": 400,
	} {
		if w := do(s, "GET /readyz"+query, ""); w.Code != want || (want == 503) != strings.Contains(w.Body.String(), "it is filling") {
			t.Errorf("%s: %d %s", query, w.Code, w.Body)
		}
	}
}

// isolatedNode reaches no quorum now.
type isolatedNode struct{ hadQuorum, stopping bool }

func (isolatedNode) Unready() []string    { return []string{"it reaches no quorum"} }
func (n isolatedNode) LocallyReady() bool { return !n.stopping }
func (n isolatedNode) HadQuorum() bool    { return n.hadQuorum }

func TestAnEarlierQuorumSufficesOnlyIfAsked(t *testing.T) {
	s := newServer(t, &fakeNode{}, nil)
	survivor := isolatedNode{hadQuorum: true}
	for _, c := range []struct {
		node  isolatedNode
		query string
		want  int
	}{
		{survivor, "?quorum_once=true", 200},
		{survivor, "?data=true&quorum_once=true", 200},
		{survivor, "", 503},
		{survivor, "?data=true", 503},
		{survivor, "?quorum_once=false", 503},
		{survivor, "?quorum_once=yes", 400},
		{survivor, "?quorum_once", 400},
		{isolatedNode{}, "?quorum_once=true", 503},
		{isolatedNode{}, "?quorum_once=true&quorum=false", 200},
		{isolatedNode{hadQuorum: true, stopping: true}, "?quorum_once=true", 503},
	} {
		s.env.Readiness = c.node
		if w := do(s, "GET /readyz"+c.query, ""); w.Code != c.want {
			t.Errorf("%+v, %s: %d %s", c.node, c.query, w.Code, w.Body)
		}
	}
}
