package restore

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client/groupsync"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

func TestErasedRows(t *testing.T) {
	erased := time.Date(2027, 1, 8, 12, 0, 0, 0, time.UTC)
	at := erased.UnixMicro()
	idOf := func(name string) event.ID { return event.KeyID(erased, []byte(name)) }
	var names []string
	var records []*rowchunk.Record
	add := func(name, stream string, written int64, typ, data string) {
		id, stamp := idOf(name), rowchunk.Stamp{Timestamp: written}
		names = append(names, name)
		records = append(records, &rowchunk.Record{
			Partition: [][]byte{[]byte(stream)}, Clustering: [][]byte{id[:]}, HasMarker: true, Marker: stamp,
			Cells: []rowchunk.Cell{
				{Column: schema.EventsData, Stamp: stamp, Value: []byte(data)},
				{Column: schema.EventsType, Stamp: stamp, Value: []byte(typ)},
			},
		})
	}
	addLetter := func(name string, written int64, stream, of string) {
		add(name, "failed", written, groupsync.LetterType, fmt.Sprintf(`{"event":{"stream":%q,"id":%q}}`, stream, idOf(of)))
	}
	addLetter("old letter", at-1, "ada", "at the erasure")
	addLetter("late letter", at+1, "ada", "at the erasure")
	addLetter("letter of a later event", at+2, "ada", "later")
	addLetter("letter of another stream", at-1, "adam", "longer name")
	add("at the erasure", "ada", at, "", "1")
	add("later", "ada", at+1, "", "1")
	add("longer name", "adam", at-1, "", "1")
	add("in the prefix", "shop/1", at-10, "", "1")
	add("after the prefix's erasure", "shop/1", at-9, "", "1")
	add("old refusal", "dunlin/refused", at, "", `{"stream":"ada"}`)
	add("later refusal", "dunlin/refused", at+1, "", `{"stream":"ada"}`)

	e := newErasedRows([]protocol.Erasure{{Stream: "ada", At: at}, {Stream: "ada", At: at - 5}, {Prefix: "shop/", At: at - 10}, {At: at + 10}})
	err := e.search(func(visit func(*rowchunk.Record)) error {
		for _, r := range records {
			visit(r)
		}
		return nil
	})
	var kept []string
	for i, r := range records {
		if e.remainder(r) != nil {
			kept = append(kept, names[i])
		}
	}
	want := []string{"letter of a later event", "letter of another stream", "later", "longer name", "after the prefix's erasure", "later refusal"}
	if err != nil || !slices.Equal(kept, want) {
		t.Errorf("the restore keeps %q, %v", kept, err)
	}
	if all := e.tombstones(); len(all) != 5 {
		t.Errorf("the tombstones are %+v, want those of two streams and three copies", all)
	}
}

func TestWrittenAfterKeepsLaterCells(t *testing.T) {
	old, later := rowchunk.Stamp{Timestamp: 1}, rowchunk.Stamp{Timestamp: 2}
	r := &rowchunk.Record{HasMarker: true, Marker: old, Cells: []rowchunk.Cell{{Column: schema.EventsData, Stamp: old}, {Column: schema.EventsType, Stamp: later}}}
	left := writtenAfter(r, 1)
	if left == nil || left.HasMarker || len(left.Cells) != 1 || left.Cells[0].Column != schema.EventsType || len(r.Cells) != 2 {
		t.Errorf("%+v is left of %+v", left, r)
	}
}
