package restore

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/client/groupsync"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

var erasedTime = time.Date(2027, 1, 8, 12, 0, 0, 0, time.UTC)

// namedEvents is a table of a backup. Each event's name gives it its id.
type namedEvents struct {
	names   []string
	records []*rowchunk.Record
}

func idOf(name string) event.ID { return event.KeyID(erasedTime, []byte(name)) }

func (n *namedEvents) add(name, stream string, written int64, typ, data string) {
	id, stamp := idOf(name), rowchunk.Stamp{Timestamp: written}
	n.names = append(n.names, name)
	n.records = append(n.records, &rowchunk.Record{
		Partition: [][]byte{[]byte(stream)}, Clustering: [][]byte{id[:]}, HasMarker: true, Marker: stamp,
		Cells: []rowchunk.Cell{
			{Column: schema.EventsData, Stamp: stamp, Value: []byte(data)},
			{Column: schema.EventsType, Stamp: stamp, Value: []byte(typ)},
		},
	})
}

func (n *namedEvents) addLetter(name string, written int64, stream, of string) {
	n.add(name, "failed", written, groupsync.LetterType, fmt.Sprintf(`{"event":{"stream":%q,"id":%q}}`, stream, idOf(of)))
}

func (n *namedEvents) checkKept(t *testing.T, e *erasedRows, want ...string) {
	t.Helper()
	err := e.search(func(visit func(*rowchunk.Record)) error {
		for _, r := range n.records {
			visit(r)
		}
		return nil
	})
	var kept []string
	for i, r := range n.records {
		if e.remainder(r) != nil {
			kept = append(kept, n.names[i])
		}
	}
	if err != nil || !slices.Equal(kept, want) {
		t.Errorf("the restore keeps %q, %v; want %q", kept, err, want)
	}
}

func TestErasedRows(t *testing.T) {
	at := erasedTime.UnixMicro()
	var n namedEvents
	n.addLetter("old letter", at-1, "ada", "at the erasure")
	n.addLetter("late letter", at+1, "ada", "at the erasure")
	n.addLetter("letter of a later event", at+2, "ada", "later")
	n.addLetter("letter of another stream", at-1, "adam", "longer name")
	n.add("at the erasure", "ada", at, "", "1")
	n.add("later", "ada", at+1, "", "1")
	n.add("longer name", "adam", at-1, "", "1")
	n.add("in the prefix", "shop/1", at-10, "", "1")
	n.add("after the prefix's erasure", "shop/1", at-9, "", "1")
	n.add("old refusal", "dunlin/refused", at, "", `{"stream":"ada"}`)
	n.add("later refusal", "dunlin/refused", at+1, "", `{"stream":"ada"}`)

	listed := []protocol.Erasure{{Stream: "ada", At: at}, {Stream: "ada", At: at - 5}, {Prefix: "shop/", At: at - 10}, {At: at + 10}}
	e := newErasedRows(listed, time.Time{})
	n.checkKept(t, e, "letter of a later event", "letter of another stream", "later", "longer name", "after the prefix's erasure", "later refusal")
	if all := e.tombstones(); len(all) != 5 {
		t.Errorf("the tombstones are %+v, want those of two streams and three copies", all)
	}
}

// A dead letter may outlive a plain delete. So that the backup lacks its event does not show that it was erased.
func TestLettersThatOutlastAnErasureAreRestored(t *testing.T) {
	at := erasedTime.UnixMicro()
	ended := at + 100
	var n namedEvents
	n.addLetter("before the end", ended, "ada", "gone")
	n.addLetter("after the end", ended+1, "ada", "gone")
	n.addLetter("after the end, of an erased event", ended+1, "ada", "erased")
	n.add("erased", "ada", at, "", "1")

	for name, c := range map[string]struct {
		ended, backup int64
		kept          []string
	}{
		"a running erasure":       {backup: ended + 2},
		"a backup before the end": {ended: ended, backup: ended, kept: []string{"after the end"}},
		"a backup after the end":  {ended: ended, backup: ended + 2, kept: []string{"before the end", "after the end"}},
	} {
		t.Run(name, func(t *testing.T) {
			e := newErasedRows([]protocol.Erasure{{Stream: "ada", At: at, Ended: c.ended}}, time.UnixMicro(c.backup))
			n.checkKept(t, e, c.kept...)
		})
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

func TestBackupBelowQuorumMayUndoAnErasureUntilItsEnd(t *testing.T) {
	started := erasedTime.UnixMicro()
	for _, c := range []struct {
		level          string
		deleted, ended int64
		want           bool
	}{
		{"each_quorum", started - 1, 0, false},
		{"each_quorum", started, 0, true},
		{"one", started - 1, 0, true},
		{"local_quorum", started - 1, started + 1, true},
		{"one", started - 2, started - 1, false},
	} {
		r := Restore{cluster: nilCluster{}, manifest: &backup.Manifest{Started: erasedTime, Source: backup.SourceCluster, Level: c.level}}
		if got := r.mayUndo(protocol.Erasure{Deleted: c.deleted, Ended: c.ended}); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

// nilCluster has the id of a manifest that names none.
type nilCluster struct{ Cluster }

func (nilCluster) ID() (id uuid.UUID) { return id }
