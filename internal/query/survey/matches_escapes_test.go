package survey

import (
	"bytes"
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/storage"
)

type noEvents struct{}

func (noEvents) SearchStored(context.Context, *storage.SearchRequest, storage.SearchVisitor) ([]byte, time.Duration, error) {
	return nil, 0, nil
}

func (noEvents) DropVersions(context.Context, [][]byte, int64) error { return nil }

// Without the flag, release 0.7 would wait for this member in each erasure of a text that JSON escapes.
func TestEachPageSaysThatEscapesAreDecoded(t *testing.T) {
	n := newNodes(t)[0]
	n.env.Events = noEvents{}
	s := Selection{Table: schema.EventsTable, Program: `@3 {app="a"} |= "a&b"`, From: event.MinTime, To: event.MaxTime}
	finished := matchCursor{Positions: map[string][]byte{n.env.Self.String(): nil}}
	for _, at := range []matchCursor{{}, finished} {
		page, err := n.localMatches(t.Context(), &matchQuestion{s, at})
		if text, _ := json.Marshal(page); err != nil || !bytes.Contains(text, []byte(`"decodes_escapes":true`)) {
			t.Errorf("at %+v: %s, %v", at, text, err)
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
