package cursor

import (
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring/token"
)

// Tables are truncated, undropped and merged at random, and a consumer reads now and then, by the text
// of its cursor. Whenever it has caught up, it has had every event of the present table.
func TestCursorsGoBackForEventsThatReturn(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		source := schema.EventSource{Table: schema.TableRef{Cluster: 7, ID: 1}}
		events := map[uint32][]hlc.Timestamp{1: nil} // by table
		got := map[hlc.Timestamp]bool{}
		text := "start"
		for at := range hlc.Timestamp(rapid.IntRange(1, 80).Draw(t, "steps")) {
			present := source.Table.ID
			events[present] = append(events[present], at+1)
			other := schema.TableRef{Cluster: 7, ID: rapid.Uint32Range(1, uint32(len(events))).Draw(t, "table")}
			action := rapid.SampledFrom([]string{"truncate", "undrop", "merge", "read", "read"}).Draw(t, "action")
			switch action {
			case "truncate":
				source.Table.ID = uint32(len(events)) + 1
				events[source.Table.ID] = nil
			case "undrop":
				source.Table = other
			case "merge":
				if other != source.Table {
					events[present] = append(events[present], events[other.ID]...)
				}
			case "read":
				before := parsed(t, text)
				c := before.Follow(source)
				to := max(c.Low(), at+1-hlc.Timestamp(rapid.IntRange(0, 3).Draw(t, "lag")))
				for _, e := range events[present] {
					got[e] = got[e] || (e > c.Low() && e <= to)
					if e <= to && !got[e] {
						t.Fatalf("the cursor %+v skips event %d", c, e)
					}
				}
				c.Move(token.AllRanges(), to)
				if text = c.String(); !reflect.DeepEqual(parsed(t, text), c) {
					t.Fatalf("%+v is not its text", c)
				}
			}
			if action == "undrop" || action == "merge" {
				source.Returns = append(source.Returns, schema.Return{Number: source.LastReturn() + 1, From: other})
				source.Returns = source.Returns[max(0, len(source.Returns)-3):]
			}
		}
	})
}

func TestCursorsGoNoFurtherBackThanTheyMust(t *testing.T) {
	old := schema.TableRef{Cluster: 1, ID: 1}
	empty, restored := schema.TableRef{Cluster: 2, ID: 1}, schema.TableRef{Cluster: 2, ID: 5}
	c := Begin(10, Part{})
	for i, table := range []schema.TableRef{old, empty} {
		c = c.Follow(schema.EventSource{Table: table})
		c.Move(token.AllRanges(), hlc.Timestamp(20+10*i))
	}
	for from, want := range map[schema.TableRef]hlc.Timestamp{old: 20, {}: 10} {
		source := schema.EventSource{Table: restored, Returns: []schema.Return{{Number: 1, From: from}}}
		back := c.Follow(source)
		if back.Low() != want {
			t.Errorf("after a restore of %v the cursor is at %d, want %d", from, back.Low(), want)
		}
		back.Move(token.AllRanges(), 40)
		if again := back.Follow(source); again.Low() != 40 {
			t.Errorf("the cursor goes back twice, to %d", again.Low())
		}
	}
}

// A table was truncated before cursors had a history, and comes back.
func TestCursorsWithoutHistoryGoBackToTheStart(t *testing.T) {
	old, empty := schema.TableRef{Cluster: 1, ID: 1}, schema.TableRef{Cluster: 1, ID: 5}
	undropped := schema.EventSource{Table: old, Returns: []schema.Return{{Number: 1, From: old}}}
	for name, c := range map[string]struct {
		from           Cursor
		reading, later hlc.Timestamp // where it goes if it has read before the undrop, and if not
	}{
		"a time":       {At(20, Part{}), 0, 20},
		"a part's":     {At(20, Part{Number: 1, Of: 2}), 0, 0},
		"a new reader": {Begin(20, Part{Number: 1, Of: 2}), 20, 20},
	} {
		upgraded := c.from.Follow(schema.EventSource{Table: empty})
		reading, later := upgraded.Follow(undropped), c.from.Follow(undropped)
		if upgraded.Low() != 20 || reading.Low() != c.reading || later.Low() != c.later || parsed(t, later.String()).History.Table != old {
			t.Errorf("%s: at %d after the upgrade, and at %d or %d after the undrop", name, upgraded.Low(), reading.Low(), later.Low())
		}
	}
}

func TestCursorsOfTheSameBackupKeepTheirPosition(t *testing.T) {
	truncated, saved := schema.TableRef{Cluster: 1, ID: 1}, schema.TableRef{Cluster: 1, ID: 5}
	restore := []schema.Return{{Number: 1, From: saved}, {Number: 2}}
	inPlace := schema.EventSource{Table: schema.TableRef{Cluster: 1, ID: 6}, Returns: restore}
	elsewhere := schema.EventSource{Table: schema.TableRef{Cluster: 2, ID: 6}, Returns: restore}
	merged := schema.EventSource{Table: inPlace.Table, Returns: append(restore, schema.Return{Number: 3, From: truncated})}
	for name, c := range map[string]struct {
		history History
		source  schema.EventSource
		want    hlc.Timestamp
	}{
		"in place":               {History{Table: saved, First: 10, Left: []Left{{truncated, 20}}}, inPlace, 30},
		"in a new cluster":       {History{Table: saved, First: 10}, elsewhere, 30},
		"perhaps before a merge": {History{Table: saved, First: 10, Left: []Left{{truncated, 20}}}, elsewhere, 20},
		"of another table":       {History{Table: truncated, First: 10}, inPlace, 10},
		"without a history":      {History{}, elsewhere, 30},
		"after a further return": {History{Table: saved, First: 10}, merged, 10},
	} {
		from := At(30, Part{Number: 1, Of: 2})
		from.History = c.history
		next := from.FollowRestored(c.source)
		if next = next.Follow(c.source); next.Low() != c.want {
			t.Errorf("%s: the cursor is at %d, want %d", name, next.Low(), c.want)
		}
	}
}
