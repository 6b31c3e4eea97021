package survey

import (
	"context"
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
