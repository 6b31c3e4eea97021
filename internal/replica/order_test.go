package replica

import (
	"maps"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// newerThan applies one entry as a client's write, and returns what the acknowledgement names for it.
func (f *fixture) newerThan(t *testing.T, entry []byte) hlc.Timestamp {
	t.Helper()
	g, s := group(entry), newSink()
	g.Ordered = true
	f.Apply(peer, g, time.Now().Add(time.Minute), s, 0)
	v := <-s.verdict
	if v.Code != wire.OK {
		t.Fatal(v.Err())
	}
	key, _, _, _ := record.NextEntry(entry)
	return maps.Collect(v.Newer.All())[wire.RowIDOf(key)]
}

func TestAcknowledgementNamesWhatIsNewer(t *testing.T) {
	for _, table := range []kit.Table{kit.Rows, kit.Days} {
		at := func(timestamp int64) record.Deletion { return record.Deletion{Timestamp: timestamp, Seconds: 1} }
		row := func(number int, timestamp int64) []byte { return table.Entry("p", number, timestamp, "v") }
		whole := func(timestamp int64) []byte { return table.HeadEntry("p", record.Head{Deletion: at(timestamp)}) }
		rows := func(from, to int, timestamp int64) []byte {
			return table.HeadEntry("p", record.Head{Ranges: []record.RangeTombstone{{Start: table.Suffix(from), End: table.Suffix(to), Deletion: at(timestamp)}}})
		}
		static := func(timestamp int64) []byte {
			return table.HeadEntry("p", record.Head{Static: record.Row{Cells: []record.Cell{{Column: 9, Timestamp: timestamp}}}})
		}
		for name, c := range map[string]struct {
			held, written []byte
			want          hlc.Timestamp
		}{
			"a row over a newer one":            {row(1, 20), row(1, 10), 20},
			"a row over an older one":           {row(1, 10), row(1, 20), 0},
			"a row that is sent again":          {row(1, 10), row(1, 10), 0},
			"a row beside a newer one":          {row(2, 20), row(1, 10), 0},
			"a row in a deleted partition":      {whole(20), row(1, 10), 20},
			"a row in a deleted range":          {rows(1, 3, 20), row(2, 10), 20},
			"a row beside a deleted range":      {rows(1, 3, 20), row(3, 10), 0},
			"a partition with a newer row":      {row(1, 20), whole(10), 20},
			"a partition with an older row":     {row(1, 10), whole(20), 0},
			"a partition with a newer static":   {static(20), whole(10), 20},
			"a range with a newer row":          {row(2, 20), rows(1, 3, 10), 20},
			"a range beside a newer row":        {row(3, 20), rows(1, 3, 10), 0},
			"a static row over a newer one":     {static(20), static(10), 20},
			"a static row of a deleted one":     {whole(20), static(10), 20},
			"a static row beside a newer range": {rows(1, 3, 20), static(10), 0},
		} {
			t.Run(table.Name+"/"+name, func(t *testing.T) {
				f := start(t, 2, nil)
				f.mustApply(t, group(c.held)) // as a hint or a repair would
				if got := f.newerThan(t, c.written); got != c.want {
					t.Errorf("the acknowledgement names %d, want %d", got, c.want)
				}
			})
		}
	}
}

// TestNewerRowIsNamedAfterARestart also changes the number of committers.
func TestNewerRowIsNamedAfterARestart(t *testing.T) {
	const future = 1 << 60
	fs := vfs.NewMem()
	f := newFixture(t, fs, 4, nil)
	f.mustApply(t, group(kit.Rows.Entry("p", 1, future, "v")))
	f.stop(t)

	f = newFixture(t, fs, 1, nil)
	defer f.stop(t)
	if got := f.newerThan(t, entry("p", 1)); got != future {
		t.Errorf("the acknowledgement names %d, want %d", got, future)
	}
	if got := f.newerThan(t, entry("q", 1)); got != 0 {
		t.Errorf("for another partition, the acknowledgement names %d", got)
	}
}
