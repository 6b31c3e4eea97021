package late

import (
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

func TestOnlyTheFirstCopyOfALateEventIsNoted(t *testing.T) {
	engine := kit.Open(t, vfs.NewMem(), kit.Store())
	notes := &Notes{Engine: engine, Self: kit.Node(1), Clock: hlc.New(time.Now, 0, time.Second), Horizon: func(token.RangeID) int64 { return 0 }}

	view := kit.Cluster(t, kit.Members(1), 1).View()
	shape := view.Builtin(schema.EventsTable).Table.Shape()
	id := uuid.MustParse("06a449b0-ff2c-11f1-baef-1d7aa4dba178")
	suffix, err := shape.AppendSuffix(nil, id[:])
	must(t, err)
	stream := []byte("orders")
	key, err := shape.AppendRowKey(nil, token.Of(stream), stream, suffix)
	must(t, err)

	past := UpTo(20 * second)
	for _, c := range []struct {
		name     string
		ingested int64
		want     int
	}{
		{"the first copy", 10, 1},
		{"a second copy", 10, 0},
		{"another write that tails have passed", 15, 1},
		{"a write that tails have yet to reach", 30, 0},
	} {
		row := written(c.ingested, c.ingested, 0)
		fragment := row.Append(nil)
		write := item{done: make(chan error, 1), stage: func(b *storage.Batch) {
			notes.Stage(b, view, &past, key, fragment)
			b.Merge(key, fragment)
		}}
		must(t, engine.Submit(engine.CommitterOf(token.Of(stream).Range()), write))
		must(t, <-write.done)
		made, err := notes.list([]byte(notePrefix), 10)
		must(t, err)
		if len(made) != c.want {
			t.Errorf("%s has made %d notes, want %d", c.name, len(made), c.want)
		}
		must(t, notes.remove(t.Context(), made))
	}
}

// item is a function as work for a committer.
type item struct {
	stage func(*storage.Batch)
	done  chan error
}

func (i item) Bytes() int             { return 1 }
func (i item) Stage(b *storage.Batch) { i.stage(b) }
func (i item) Done(err error)         { i.done <- err }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
