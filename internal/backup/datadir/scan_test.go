package datadir

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/dunlindb/dunlin/hinted"
	"github.com/dunlindb/dunlin/internal/backup/segment"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
)

// model is a table as a list of writes, whose result it works out without package record.
type model struct {
	table   kit.Table
	rows    map[modelKey]modelWrite
	deleted map[modelKey]int64
}

type modelKey struct {
	partition string
	number    int // static: the static row
}

const (
	static     = 0
	modelRows  = 6 // numbered from 1; each is a window of kit.Days
	modelFloor = 2 // the first of them that retention keeps
)

type modelWrite struct {
	timestamp int64
	text      string
	expired   bool
}

// write makes a random write, and returns it as an entry.
func (m *model) write(rng *rand.Rand, timestamp int64) []byte {
	key := modelKey{fmt.Sprint("p", rng.IntN(60)), 1 + rng.IntN(modelRows)}
	text := fmt.Sprint("v", timestamp)
	deletion := record.Deletion{Timestamp: timestamp, Seconds: 1}
	remove := func(first, last int) {
		for n := first; n <= last; n++ {
			k := modelKey{key.partition, n}
			m.deleted[k] = max(m.deleted[k], timestamp)
		}
	}
	put := func(k modelKey, expired bool) record.Row {
		if timestamp > m.rows[k].timestamp {
			m.rows[k] = modelWrite{timestamp, text, expired}
		}
		cell := record.Cell{Column: kit.Column, Timestamp: timestamp, Value: []byte(text), TTL: 9, Expiry: now + 1}
		if expired {
			cell.Expiry = now
		}
		return record.Row{Cells: []record.Cell{cell}}
	}
	switch kind := rng.IntN(20); {
	case kind == 0:
		remove(static, modelRows)
		return m.table.HeadEntry(key.partition, record.Head{Deletion: deletion})
	case kind == 1:
		remove(key.number, key.number+1)
		span := record.RangeTombstone{Start: m.table.Suffix(key.number), End: m.table.Suffix(key.number + 2), Deletion: deletion}
		return m.table.HeadEntry(key.partition, record.Head{Ranges: []record.RangeTombstone{span}})
	case kind == 2:
		remove(key.number, key.number)
		return tombstone(m.table, key.partition, key.number, timestamp)
	case kind <= 4:
		return m.table.HeadEntry(key.partition, record.Head{Static: put(modelKey{key.partition, static}, false)})
	default:
		row := put(key, kind == 5)
		return record.AppendEntry(nil, m.table.Key(key.partition, key.number), row.Append(nil))
	}
}

// visible returns the text of each visible row by its key.
func (m *model) visible() map[string]string {
	all := map[string]string{}
	for k, w := range m.rows {
		retired := m.table.Windowed() && k.number != static && k.number < modelFloor
		if w.expired || retired || w.timestamp <= m.deleted[k] {
			continue
		}
		p := []byte(k.partition)
		key := segment.AppendEndKey(nil, token.Of(p), p)
		if k.number != static {
			key = segment.AppendRowKey(nil, token.Of(p), p, m.table.Suffix(k.number))
		}
		all[string(key)] = w.text
	}
	return all
}

// Each write reaches one place only: a replica, a counted hint or the batchlog. Nodes that are no
// replica have rows that must not show. Any span must then read as the model says.
func TestScanMatchesModel(t *testing.T) {
	seeds := 20
	if testing.Short() {
		seeds = 2
	}
	shape := kit.Days.Shape()
	floor, _ := shape.WindowAt(kit.Day(modelFloor))
	c := kit.Cluster(t, kit.Members(5), 3, kit.Rows, kit.Days).Raise(kit.Days.ID, floor)
	view := c.View()
	for seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(uint64(seed), 0))
			disks := newDisks(t, c, 5)
			var models []*model
			for _, table := range []kit.Table{kit.Rows, kit.Days} {
				m := &model{table: table, rows: map[modelKey]modelWrite{}, deleted: map[modelKey]int64{}}
				models = append(models, m)
				for _, timestamp := range rng.Perm(600) {
					scatter(rng, view, disks, m.write(rng, int64(timestamp+1)), int64(table.ID)*1000+int64(timestamp))
				}
			}
			r := open(t, eachQuorum(), disks...)
			for _, m := range models {
				checkSpans(t, rng, r, m)
			}
			if len(r.Warnings()) > 0 {
				t.Errorf("warnings: %q", r.Warnings())
			}
		})
	}
}

func scatter(rng *rand.Rand, view *schema.View, disks []*disk, entry []byte, born int64) {
	key, _, _, _ := record.NextEntry(entry)
	tok, _ := record.KeyToken(key)
	replicas := view.Ring.Replicas(0, tok.Range())
	other := rng.IntN(len(disks))
	switch rng.IntN(8) {
	case 0:
		disks[other].hint(hinted.Counted, born, entry)
	case 1:
		disks[other].logBatch(born, entry)
	default:
		disks[replicas[rng.IntN(len(replicas))]].write(entry)
	}
	if space, _ := record.KeySpace(key); space != record.SpaceHeads && !slices.Contains(replicas, uint16(other)) {
		disks[other].write(record.AppendEntry(nil, key, kit.Fragment(1e6, "left over")))
	}
}

// checkSpans reads the table in spans between random keys, and ends some scans early.
func checkSpans(t *testing.T, rng *rand.Rand, r *reader, m *model) {
	want := m.visible()
	keys := slices.Sorted(maps.Keys(want))
	if len(keys) < 100 {
		t.Fatalf("the model has only %d rows", len(keys))
	}
	for span, next := (segment.Span{}), 0; next < len(keys); {
		last := next + rng.IntN(12)
		span.Until = nil
		if last < len(keys) {
			span.Until = segment.Key(keys[last])
		}
		stopped := false
		err := r.Scan(t.Context(), m.table.ID, span, func(key segment.Key, row *record.Row) bool {
			if text := string(row.Cell(kit.Column).Value); next > last || next == len(keys) || string(key) != keys[next] || text != want[keys[next]] {
				t.Fatalf("%s: row %d is %x = %s, which the model does not have there", m.table.Name, next, key, text)
			}
			next++
			span.After = bytes.Clone(key)
			stopped = rng.IntN(10) == 0
			return !stopped
		})
		if err != nil || !stopped && next != min(last+1, len(keys)) {
			t.Fatalf("%s: the span up to row %d ends before row %d (%v)", m.table.Name, last, next, err)
		}
	}
}

func TestBestEffortHintsAreLeftOut(t *testing.T) {
	d := newDisk(t, kit.Cluster(t, kit.Members(1), 1, kit.Rows), 1)
	d.hint(hinted.Plain, 10, kit.Rows.Entry("p", 1, 10, "plain"))
	d.hint(hinted.Counted, 10, kit.Rows.Entry("p", 2, 10, "counted"))
	open(t, eachQuorum(), d).expect(kit.Rows.ID, "counted")
}

func TestDroppedColumnsAreLeftOut(t *testing.T) {
	table := kit.Rows
	table.NextColumn++
	d := newDisk(t, kit.Cluster(t, kit.Members(1), 1, table), 1)
	dropped := record.Row{Cells: []record.Cell{{Column: kit.Column + 1, Timestamp: 1, Value: []byte("x")}}}
	d.write(table.Entry("p", 1, 1, "kept"))
	d.write(record.AppendEntry(nil, table.Key("p", 2), dropped.Append(nil)), table.HeadEntry("p", record.Head{Static: dropped}))
	open(t, eachQuorum(), d).expect(table.ID, "kept")
}
