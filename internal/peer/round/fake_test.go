package round

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/format/columns"
	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/format/synopsis"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// This file gives collectors events without a store: as rows, or in batches that note what is read.

// fakeBatch is a columns.Batch.
type fakeBatch struct {
	events []Event
	rows   []uint16
	lacks  map[string]bool // labels without a column
	broken string          // the column that fails
	asked  map[string]bool
	// details is a real synopsis of the events. Until describe is called, it has nothing.
	details  synopsis.Reader
	filtered bool // see filterByShapes
}

var errBroken = errors.New("the column is damaged")

func newBatch(events []Event) *fakeBatch {
	b := &fakeBatch{events: events, lacks: map[string]bool{}, asked: map[string]bool{}}
	for row := range events {
		b.rows = append(b.rows, uint16(row))
	}
	return b
}

func columnOf[T any](b *fakeBatch, name string, value func(*Event) T) (values []T, err error) {
	b.asked[name] = true
	if name == b.broken {
		return nil, errBroken
	}
	for i := range b.events {
		values = append(values, value(&b.events[i]))
	}
	return values, nil
}

func dictionaryOf(values [][]byte, err error) (d columns.Dictionary, _ error) {
	codes := map[string]uint16{}
	for _, value := range values {
		if _, known := codes[string(value)]; !known {
			codes[string(value)] = uint16(len(d.Values))
			d.Values = append(d.Values, value)
		}
		d.Codes = append(d.Codes, codes[string(value)])
	}
	return d, err
}

func timeOf(e *Event) int64 { return e.ID.Time().UnixNano() }

func (b *fakeBatch) Rows() []uint16          { return b.rows }
func (b *fakeBatch) Times() ([]int64, error) { return columnOf(b, "times", timeOf) }

func (b *fakeBatch) Bounds() (least, greatest int64) {
	least, greatest = math.MaxInt64, math.MinInt64
	for i := range b.events {
		least, greatest = min(least, timeOf(&b.events[i])), max(greatest, timeOf(&b.events[i]))
	}
	return least, greatest
}

func (b *fakeBatch) IDs() ([][16]byte, error) {
	return columnOf(b, "ids", func(e *Event) [16]byte { return e.ID })
}

func (b *fakeBatch) Streams() (columns.Dictionary, error) {
	return dictionaryOf(columnOf(b, "streams", func(e *Event) []byte { return e.Stream }))
}

func (b *fakeBatch) Types() (columns.Dictionary, error) {
	return dictionaryOf(columnOf(b, "types", func(e *Event) []byte { return e.Type }))
}

func (b *fakeBatch) Data() ([][]byte, error) {
	return columnOf(b, "data", func(e *Event) []byte { return e.Data })
}

func (b *fakeBatch) describe(shape *record.Shape) {
	builder := new(synopsis.Builder)
	builder.Reset(synopsis.Version2)
	for _, e := range b.events {
		suffix, _ := shape.AppendSuffix(nil, e.ID[:])
		builder.Add(synopsis.Row{Time: binary.BigEndian.Uint64(suffix[1:]), Rest: binary.BigEndian.Uint64(suffix[9:]), Data: e.Data})
	}
	b.details.Open(builder.Append(nil, synopsis.Binding{}))
}

func (b *fakeBatch) Lengths() ([]int64, bool)       { return b.details.Lengths() }
func (b *fakeBatch) MetadataKeys() ([][]byte, bool) { return b.details.MetadataKeys() }

func (b *fakeBatch) Seconds(ofLines bool) ([]int64, bool) {
	seconds, ok := b.details.Seconds()
	return seconds, ok && (!ofLines || b.details.SecondsHoldForLines())
}

func (b *fakeBatch) Field(label string) (columns.Dictionary, bool) {
	if b.lacks[label] {
		return columns.Dictionary{}, false
	}
	var values [][]byte
	for _, e := range b.events {
		values = append(values, fieldOf(e.Data, label))
	}
	d, _ := dictionaryOf(values, nil)
	return d, true
}

func fieldOf(data []byte, label string) (text []byte) {
	if label == columns.Form {
		return columns.FormOf(data)
	}
	if bytes.HasPrefix(data, []byte("{")) {
		new(jsonwalk.Walker).Flatten(data, nil, func(name, value []byte) bool {
			if string(name) == label {
				text = jsonwalk.Text(value, new([]byte))
			}
			return len(text) == 0
		})
	}
	return text
}

// read returns the columns that have been asked for, apart from fields.
func (b *fakeBatch) read() string { return strings.Join(slices.Sorted(maps.Keys(b.asked)), " ") }

// bench makes collectors for one table.
type bench struct {
	testing.TB
	shape  *record.Shape
	grid   logql.Grid
	absent []string
}

// at returns the time so many milliseconds after the first point of the usual grid.
func at(ms int) time.Time { return kit.Day(0).Add(time.Duration(ms) * time.Millisecond) }

func newBench(t testing.TB) *bench {
	shape := &kit.Cluster(t, kit.Members(1), 1).View().Table(schema.EventsTable).Shape
	return &bench{t, shape, logql.Grid{Start: at(0).UnixNano(), End: at(6000).UnixNano(), Step: 1e9}, nil}
}

func (b *bench) program(tenant, text string) *logql.Program {
	b.Helper()
	q, err := logql.ParseFor(tenant, text)
	if err != nil {
		b.Fatalf("%s: %v", text, err)
	}
	return q.Programs()[0]
}

func (b *bench) collector(p *logql.Program, role Role) *Collector {
	b.Helper()
	call := &Call{Role: role, Program: p.Encode(), Grid: b.grid, Streams: Select(p, nil), RecentFrom: 100, Seed: 7}
	call.AbsentLabels = b.absent
	c, err := NewCollector(call, b.shape, DefaultLimits())
	if err != nil {
		b.Fatal(err)
	}
	return c
}

func (b *bench) key(e Event) []byte {
	suffix, _ := b.shape.AppendSuffix(nil, e.ID[:])
	key, _ := b.shape.AppendRowKey(nil, 0, e.Stream, suffix)
	return key
}

// rowOf returns the stored form of a settled event.
func rowOf(e Event) record.Row {
	row := record.Row{Liveness: record.Liveness{Timestamp: 1}}
	for column, value := range map[uint16][]byte{schema.EventsType: e.Type, schema.EventsData: e.Data} {
		if value != nil {
			row.Cells = append(row.Cells, record.Cell{Column: column, Timestamp: 1, Value: value})
		}
	}
	slices.SortFunc(row.Cells, func(a, b record.Cell) int { return cmp.Compare(a.Column, b.Column) })
	return row
}

// giveRows gives a collector the events that it wants, as rows.
func (b *bench) giveRows(c *Collector, events ...Event) *Collector {
	b.Helper()
	for _, e := range events {
		if !c.Wants(e.Stream) {
			continue
		}
		row := rowOf(e)
		if err := c.Row(b.key(e), row.Append(nil), record.NoShadow); err != nil {
			b.Fatal(err)
		}
	}
	return c
}

// giveBatch gives a collector the batch's rows that it wants.
func (b *bench) giveBatch(c *Collector, batch *fakeBatch) (work int) {
	b.Helper()
	batch.rows = slices.DeleteFunc(batch.rows, func(row uint16) bool { return !c.Wants(batch.events[row].Stream) })
	if len(batch.rows) == 0 {
		return 0
	}
	work, err := c.Batch(batch)
	if err != nil {
		b.Fatal(err)
	}
	return work
}

func newEvent(ms int, stream, typ, data string) Event {
	e := Event{ID: event.KeyID(at(ms), []byte(stream)), Stream: []byte(stream)}
	if typ != "" {
		e.Type = []byte(typ)
	}
	if data != "" {
		e.Data = []byte(data)
	}
	return e
}

// pushed returns the stream of some names and values.
func pushed(pairs ...string) string {
	var labels []labelset.Label
	for pair := range slices.Chunk(pairs, 2) {
		labels = append(labels, labelset.Label{Name: pair[0], Value: pair[1]})
	}
	name, err := labelset.Name("", labels)
	if err != nil {
		panic(err)
	}
	return name
}

// The parts of random events. Their numbers are multiples of a half, so sums are exact in any order.
var (
	someStreams = []string{
		"a", "b", "1", pushed("app", "a"), pushed("app", "b", "n", "1"), pushed("app", "a", "status", "a", "level", "x"),
		pushed(labelset.OverflowLabel, "0123456789abcdef app", "detected_level", "error"),
	}
	someTypes = []string{"", "a", "ERROR", "error", "info", "1"}
	someData  = []string{
		``, `{}`, `7`, `[1]`, `"ERROR"`, `"n=2 status=a"`, `"{\"n\":2.5}"`, ` {"n":1}`,
		`{"n":1,"status":500}`, `{"status":500,"n":1,"other":2}`, `{"n":2.5,"status":"a"}`, `{"n":"a","a":{"b":1}}`,
		`{"n":"","n":null,"n":3,"n":4}`, `{"n":[1],"a_b":"a","a":{"b":2}}`, `{"status":"\"n\"\\","level":"\u00e9\n"}`,
		`{"type":"a","type_extracted":"b","app":"c"}`, `{"type_extracted":"b","type":"a"}`, `{"\u006e":500}`,
		`{"body":"a","severity_number":17,"n":1}`, `{"body":"a","severity_number":9,"n":1}`,
		`{"n":1,"body":"a","severity":"ERROR","event_name":"a"}`,
		`["a",{"n":"2","level":"y"}]`, `[{"n":3},{"status":"500"}]`, `["a",{"n":"3"}]`, `["a",{"app":"a","n":"1"}]`, `[{"n":3},{"app":"b"}]`,
		`["a\n",{"a.b":"500"}]`,
	}
)

type random struct{ *rand.Rand }

func newRandom(seed int) random { return random{rand.New(rand.NewPCG(uint64(seed), 58))} }

func (r random) pick(options ...string) string { return options[r.IntN(len(options))] }

// event has a time in a range, often on the border of a bucket.
func (r random) event(fromMs, widthMs int) Event {
	ms := fromMs + r.IntN(widthMs)
	if r.IntN(3) == 0 {
		ms -= ms % 500
	}
	return newEvent(ms, r.pick(someStreams...), r.pick(someTypes...), r.pick(someData...))
}

// metric returns a query that columns can often answer. Package querygen rarely makes such queries.
func (r random) metric() string {
	label := func() string {
		return r.pick("stream", "type", "detected_level", "level", "n", "status", "a_b", "app", "__error__", r.pick("type_extracted", "app_extracted", "n"))
	}
	filter := func() string {
		return label() + r.pick(`="a"`, `!=""`, `=""`, `=~"error|500"`, ` > 1`, `="500"`)
	}
	text := "{" + r.pick(`stream=~".+"`, `stream=~".+"`, `app=~".+"`) +
		r.pick("", "", "", `, type="a"`, `, type!="a"`, `, detected_level="error"`, `, detected_level!="error"`, `, type="a", detected_level="error"`) + "}"
	text += r.pick("", "", "", "", ` |= "a"`, ` != "500"`) + r.pick("", " | json")
	for range r.IntN(3) {
		text += " | " + r.pick(filter(), `status="500"`, filter()+" or "+filter(), "drop __error__", "drop "+label(), "drop "+label()+`="a"`, "keep "+label(),
			r.pick(`id=~".*[0-7]"`, `label_format n="{{.type}}"`, `label_format n=stream`, `line_format "{{.n}}"`, "json", "logfmt"))
	}
	window := r.pick("[1s]", "[1s]", "[500ms]", "[2500ms]", "[1h]", "[1s] offset 500ms")
	grouping := r.pick("by ()", "by ("+label()+")", "by ("+label()+", "+label()+")", "without ("+label()+")", "by (body, severity, event_name, detected_level)")
	if r.IntN(3) > 0 {
		return fmt.Sprintf("sum %s (%s(%s %s))", grouping, r.pick("count_over_time", "count_over_time", "rate", "bytes_over_time"), text, window)
	}
	if r.IntN(4) == 0 {
		return fmt.Sprintf("approx_count_distinct(%s, %s %s) %s", label(), text, window, grouping)
	}
	text += " | unwrap " + r.pick("n", "n", "status", "type", "stream") + r.pick("", ` | __error__=""`)
	if r.IntN(3) == 0 {
		return fmt.Sprintf("sum %s (sum_over_time(%s %s))", grouping, text, window)
	}
	call := r.pick("avg_over_time(", "min_over_time(", "max_over_time(", "first_over_time(", "last_over_time(", "quantile_over_time(0.5, ")
	return fmt.Sprintf("%s%s %s) %s", call, text, window, grouping)
}
