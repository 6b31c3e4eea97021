package replica

import (
	"testing"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// countingDiscards starts a replica. The counts are by table, and complete once a group is acknowledged.
func countingDiscards(t *testing.T) (*fixture, map[string]int) {
	f, counts := start(t, 2, nil), map[string]int{}
	f.env.Discarded = func(table *schema.TableView, rows int) { counts[table.Name] += rows }
	return f, counts
}

func asHint(g wire.Group) wire.Group {
	g.Replayed = true
	return g
}

func TestWhichHintsCountAsDiscarded(t *testing.T) {
	for _, table := range []kit.Table{kit.Rows, kit.Days} {
		at := func(timestamp int64) record.Deletion { return record.Deletion{Timestamp: timestamp, Seconds: 1} }
		row := func(r record.Row) []byte { return record.AppendEntry(nil, table.Key("p", 1), r.Append(nil)) }
		cells := func(c ...record.Cell) []byte { return row(record.Row{Cells: c}) }
		put := func(timestamp int64, value string) []byte { return table.Entry("p", 1, timestamp, value) }
		deleted := func(timestamp int64) []byte { return row(record.Row{Deletion: at(timestamp)}) }
		whole := func(timestamp int64) []byte { return table.HeadEntry("p", record.Head{Deletion: at(timestamp)}) }
		element := func(timestamp int64, key, value string) record.Cell {
			return record.Cell{Column: 9, Path: []byte(key), Timestamp: timestamp, Value: []byte(value)}
		}
		without := func(timestamp int64, key string) record.Cell {
			return record.Cell{Column: 9, Path: []byte(key), Timestamp: timestamp, Tombstone: true, Expiry: 1}
		}
		static := func(c record.Cell) []byte {
			return table.HeadEntry("p", record.Head{Static: record.Row{Cells: []record.Cell{c}}})
		}
		for name, c := range map[string]struct {
			held, hinted []byte
			want         int
		}{
			"a value after a newer one":             {put(20, "new"), put(10, "old"), 1},
			"a value after an older one":            {put(10, "old"), put(20, "new"), 0},
			"a duplicate":                           {put(10, "v"), put(10, "v"), 0},
			"the first round of a write":            {put(20, "v"), put(10, "v"), 0},
			"a value after a newer delete":          {deleted(20), put(10, "v"), 1},
			"a value in a deleted partition":        {whole(20), put(10, "v"), 1},
			"a delete after a newer value":          {put(20, "v"), deleted(10), 1},
			"a delete after a newer delete":         {deleted(20), deleted(10), 0},
			"a partition's delete, and a newer row": {put(20, "v"), whole(10), 1},
			"a partition's delete, twice":           {whole(10), whole(10), 0},
			"a column beside a newer one":           {cells(element(20, "", "v")), put(10, "v"), 0},
			"an element beside a newer one":         {cells(element(20, "a", "1")), cells(element(10, "b", "2")), 0},
			"an element after a newer value":        {cells(element(20, "a", "1")), cells(element(10, "a", "2")), 1},
			"an element of a replaced map":          {cells(without(19, ""), element(20, "a", "1")), cells(element(10, "b", "2")), 1},
			"a whole map beside a newer element":    {cells(element(20, "a", "1")), cells(without(9, ""), element(10, "b", "2")), 0},
			"a removal beside a newer element":      {cells(element(20, "a", "1")), cells(without(10, "b")), 0},
			"a removal of a newer element":          {cells(element(20, "a", "1")), cells(without(10, "a")), 1},
			"a static value after a newer one":      {static(element(20, "a", "1")), static(element(10, "a", "2")), 1},
			"a static value beside a newer one":     {static(element(20, "a", "1")), static(element(10, "b", "2")), 0},
		} {
			t.Run(table.Name+"/"+name, func(t *testing.T) {
				f, counts := countingDiscards(t)
				f.mustApply(t, group(c.held))
				f.mustApply(t, asHint(group(c.hinted)))
				if counts[table.Name] != c.want {
					t.Errorf("the counts are %v, want %d", counts, c.want)
				}
			})
		}
	}
}

func TestOnlyHintsAndRepairsCountAsDiscarded(t *testing.T) {
	for name, c := range map[string]struct {
		mark func(*wire.Group)
		want int
	}{
		"a client's write": {func(g *wire.Group) { g.Ordered = true }, 0},
		"its second round": {func(*wire.Group) {}, 0},
		"a hint":           {func(g *wire.Group) { g.Replayed = true }, 1},
		"a repair":         {func(g *wire.Group) { g.Pulled = true }, 1},
	} {
		f, counts := countingDiscards(t)
		f.mustApply(t, group(kit.Rows.Entry("p", 1, 20, "new")))
		g := group(kit.Rows.Entry("p", 1, 10, "old"))
		c.mark(&g)
		f.mustApply(t, g)
		if counts[kit.Rows.Name] != c.want {
			t.Errorf("%s: the counts are %v, want %d", name, counts, c.want)
		}
	}
}

func TestHintIsStoredUncheckedBeyondTheLimit(t *testing.T) {
	f, counts := countingDiscards(t)
	f.mustApply(t, group(kit.Rows.Entry("p", 1, 20, "new")))
	f.discardChecks.Spend(3600*discardChecksPerSecond, discardChecksPerSecond)
	f.mustApply(t, asHint(group(kit.Rows.Entry("p", 1, 10, "old"), kit.Rows.Entry("p", 2, 10, "v"))))
	if rows := f.count(t, kit.Rows.ID, "p"); rows != 2 || len(counts) > 0 {
		t.Errorf("the partition has %d rows, and the counts are %v", rows, counts)
	}
}
