package survey

import (
	"bytes"
	"context"
	"slices"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/storage"
)

type noEvents struct{}

func (noEvents) SearchStored(context.Context, *storage.SearchRequest, storage.SearchVisitor) ([]byte, time.Duration, error) {
	return nil, 0, nil
}

func (noEvents) DropVersions(context.Context, [][]byte, int64) error { return nil }

// TestMemberThatMissesEscapes: the third member replies as release 0.6 does.
func TestMemberThatMissesEscapes(t *testing.T) {
	nodes := newNodes(t)
	for _, n := range nodes {
		n.env.Events = noEvents{}
	}
	ask, upgraded := nodes[0].env.Ask, false
	nodes[0].env.Ask = func(ctx context.Context, to ring.NodeID, kind string, body []byte) ([]byte, error) {
		reply, err := ask(ctx, to, kind, body)
		if to == kit.Node(3) && !upgraded {
			reply = bytes.ReplaceAll(reply, []byte(`,"decodes_escapes":true`), nil)
		}
		return reply, err
	}
	for _, c := range []struct {
		filter          string
		upgraded, named bool
	}{
		{filter: `|= "a&b"`, named: true},
		{filter: `!= "Müller"`, named: true},
		{filter: `|~ "a.b"`, named: true},
		{filter: `|= "hunter2"`},
		{filter: `| json | a="a&b"`},
		{filter: `|= "a&b"`, upgraded: true},
	} {
		upgraded = c.upgraded
		s := Selection{Table: schema.EventsTable, Program: `@3 {app="a"} ` + c.filter, From: event.MinTime, To: event.MaxTime}
		page, searchErr := nodes[0].Matches(t.Context(), s, nil)
		waiting, checkErr := nodes[0].MatchesErased(t.Context(), DeletedMatches{Selection: s})
		if searchErr != nil || checkErr != nil {
			t.Fatal(searchErr, checkErr)
		}
		for step, places := range map[string][]Waiting{"search": page.Unsearched, "check": waiting} {
			places = slices.DeleteFunc(places, func(w Waiting) bool { return w.Why != whyNoEscapes })
			if (len(places) > 0) != c.named || slices.ContainsFunc(places, func(w Waiting) bool { return w.Node != kit.Node(3) }) {
				t.Errorf("%+v: the %s names %v", c, step, places)
			}
		}
	}
}

func TestLastPageRemembersMatches(t *testing.T) {
	nodes := newNodes(t)
	for _, n := range nodes {
		n.env.Events = noEvents{}
	}
	s := Selection{Table: schema.EventsTable, Program: `@3 {app="a"}`, From: event.MinTime, To: event.MaxTime}
	epoch, _, _ := nodes[0].searchedTables(s.Table)
	for cursor, want := range map[string]bool{"": false, `{"epoch":"` + epoch + `","found":true}`: true} {
		if page, err := nodes[0].Matches(t.Context(), s, []byte(cursor)); err != nil || page.Found != want {
			t.Errorf("with the cursor %q: %+v, %v", cursor, page, err)
		}
	}
}
