package coordinator

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
)

// The columns of a modelled table. Its partition key is a name and one letter.
const (
	colName uint16 = iota + 1
	colLetter
	colA
	colB
	colDropped
	colTime // clustering
	colStatic
)

// modelled is a table, and what it has when all writes are carried out in the order of their time.
type modelled struct {
	*replicas
	t          *rapid.T
	random     *rand.Rand
	table      *schema.TableView
	level      quorum.Level
	suffixes   [][]byte // of the rows that a partition can have, in order
	partitions []*modelledPartition
}

type modelledPartition struct {
	key    []byte
	static map[uint16]string
	rows   []map[uint16]string // as suffixes; column 0 is the liveness
}

// modelKeys are partitions in the order of their tokens: many share a range, also at the ends of the ring.
func modelKeys() (keys [][]byte) {
	for i := 0; len(keys) < 14; i++ {
		key := record.AppendCompositeKey(nil, fmt.Append(nil, i), []byte{'x' + byte(i%3)})
		if id := token.Of(key).Range(); i < 4 || id < 2 || id == token.Ranges-1 {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, func(a, b []byte) int { return cmp.Compare(token.Of(a), token.Of(b)) })
	return keys
}

func drawTable(t *rapid.T, id uint32) *schema.Table {
	table := &schema.Table{ID: id, Keyspace: schema.BuiltinKeyspace, Name: "t", NextColumn: colStatic + 1, Columns: []schema.Column{
		{ID: colName, Name: "name", Type: types.Text, Role: schema.Partition},
		{ID: colLetter, Name: "letter", Type: types.Text, Role: schema.Partition, Position: 1},
		{ID: colA, Name: "a", Type: types.Text, Role: schema.Regular},
		{ID: colB, Name: "b", Type: types.Text, Role: schema.Regular},
		{ID: colDropped, Name: "dropped", Type: types.Text, Role: schema.Regular},
		{ID: colTime, Name: "time", Type: types.Timestamp, Role: schema.Clustering, Desc: rapid.Bool().Draw(t, "descending")},
		{ID: colStatic, Name: "s", Type: types.Text, Role: schema.Static},
	}}
	table.ReadRepair = rapid.SampledFrom([]schema.Repair{schema.RepairOff, schema.RepairBlocking}).Draw(t, "repair")
	switch rapid.SampledFrom([]string{"static", "static", "windows", "one row"}).Draw(t, "shape") {
	case "windows":
		table.Columns, table.Window = table.Columns[:colTime], schema.Seconds(48*time.Hour)
	case "one row":
		table.Columns = table.Columns[:colDropped]
	}
	return table
}

func dayValue(day int) []byte {
	return binary.BigEndian.AppendUint64(nil, uint64(kit.Day(day).UnixMilli()))
}

func (m *modelled) begin(keys [][]byte) {
	m.suffixes = [][]byte{{}}
	if m.table.Column(colTime) != nil {
		m.suffixes = make([][]byte, 7)
		for day := range m.suffixes {
			m.suffixes[day], _ = m.table.Shape.AppendSuffix(nil, dayValue(day))
		}
		slices.SortFunc(m.suffixes, bytes.Compare)
	}
	for _, key := range keys {
		if p := (&modelledPartition{key: key, static: map[uint16]string{}}); m.partitions == nil || m.random.IntN(2) == 0 {
			for range m.suffixes {
				p.rows = append(p.rows, map[uint16]string{})
			}
			m.partitions = append(m.partitions, p)
		}
	}
}

func (m *modelled) letter() []byte { return []byte{'x' + byte(m.random.IntN(3))} }

// cell sets or deletes a cell, or lets it expire.
func (m *modelled) cell(of map[uint16]string, at int64, columns ...uint16) []record.Cell {
	c := record.Cell{Column: columns[m.random.IntN(len(columns))], Timestamp: at, Value: m.letter()}
	delete(of, c.Column)
	switch n := m.random.IntN(8); {
	case n == 0:
		c.Tombstone, c.Expiry, c.Value = true, 1, nil
	case n == 1:
		c.TTL, c.Expiry = 1, 2
	case c.Column != colDropped:
		of[c.Column] = string(c.Value)
	}
	return []record.Cell{c}
}

// write changes the model, and returns the entry that does the same.
func (m *modelled) write(p *modelledPartition, at int64) []byte {
	var head record.Head
	var row record.Row
	i, deletion := m.random.IntN(len(m.suffixes)), record.Deletion{Timestamp: at, Seconds: 1}
	switch n := m.random.IntN(20); {
	case n == 0:
		head.Deletion = deletion
		for _, cells := range append(p.rows, p.static) {
			clear(cells)
		}
	case n == 1:
		head.Ranges = []record.RangeTombstone{{Start: m.suffixes[i], Deletion: deletion}}
		for _, cells := range p.rows[i:] {
			clear(cells)
		}
	case n < 5 && m.table.Column(colStatic) != nil:
		head.Static.Cells = m.cell(p.static, at, colStatic, colStatic, colDropped)
	case n < 8 || p.key[len(p.key)-2] == 'z' && n < 19: // some partitions have hardly anything else
		row.Deletion = deletion
		clear(p.rows[i])
	case n < 10:
		row.Liveness, p.rows[i][0] = record.Live(at, 0, 0), ""
	default:
		row.Cells = m.cell(p.rows[i], at, colA, colA, colB, colDropped)
	}
	if row.IsZero() {
		return record.AppendEntry(nil, m.table.Shape.AppendHeadKey(nil, token.Of(p.key), p.key), head.Append(nil))
	}
	key, _ := m.table.Shape.AppendRowKey(nil, token.Of(p.key), p.key, m.suffixes[i])
	return record.AppendEntry(nil, key, row.Append(nil))
}

// spread writes, and now and then leaves out as many replicas as the level makes up for.
func (m *modelled) spread(writes, missedPercent int) {
	ring := m.current().Ring
	need, _ := m.level.Need(3)
	entries := make([][][]byte, len(m.nodes))
	for at := range writes {
		p := m.partitions[m.random.IntN(len(m.partitions))]
		entry, to := m.write(p, int64(at+1)), slices.Clone(ring.Writers(m.table.Placement, token.Of(p.key).Range()))
		if m.random.IntN(100) < missedPercent {
			m.random.Shuffle(len(to), func(i, j int) { to[i], to[j] = to[j], to[i] })
			to = to[need-1:]
		}
		for _, n := range to {
			entries[n] = append(entries[n], entry)
		}
	}
	for n := range entries {
		m.store(m.t, n, entries[n]...)
	}
}

func (m *modelled) drawSpans() (spans []record.Span) {
	if m.random.IntN(3) > 0 {
		return nil
	}
	spans = []record.Span{}
	for i := m.random.IntN(3); i < len(m.suffixes); i += 1 + m.random.IntN(3) {
		s := record.Span{Start: m.suffixes[i]}
		if i += m.random.IntN(2); i < len(m.suffixes) {
			s.End = append(slices.Clone(m.suffixes[i]), 0)
		}
		spans = append(spans, s)
	}
	return spans
}

func (m *modelled) drawScan() ScanRequest {
	n := m.random.IntN
	q := ScanRequest{
		Table: m.table, First: token.Min, Last: token.Max, Spans: m.drawSpans(), Columns: [][]uint16{nil, nil, {}, {colStatic, colB}}[n(4)],
		PerPartition: max(0, n(6)-3), Count: n(5) == 0, MaxRows: n(5), MaxBytes: 60 * max(0, n(8)-4), Options: ReadOptions{Level: m.level},
	}
	for _, bound := range []*token.Token{&q.First, &q.Last} {
		if n(4) == 0 {
			*bound = token.Of(m.partitions[n(len(m.partitions))].key) + token.Token(n(3)-1)
		}
	}
	for range n(4) - 1 + min(len(m.table.Indexes), 1) {
		c := schema.Condition{Column: []uint16{colLetter, colA, colA, colTime, colStatic}[n(5)], Op: schema.GreaterOrEqual, Values: [][]byte{m.letter()}}
		if c.Column == colTime {
			c.Values[0] = dayValue(n(7))
		}
		c.Op = []schema.Op{schema.GreaterOrEqual, schema.Equal}[n(2)]
		q.Filter = append(q.Filter, c)
	}
	return q
}

// shown is a row of an answer; without a suffix, a static row alone.
type shown struct {
	Position
	text string
}

func show(key, suffix []byte, static, a, b string) shown {
	return shown{Position{Partition: key, Suffix: suffix}, fmt.Sprintf("%q %x s=%s a=%s b=%s\n", key, suffix, static, a, b)}
}

func (s shown) String() string { return s.text }

func showAll(partitions ...Partition) (all []shown) {
	for _, p := range partitions {
		if len(p.Rows) == 0 {
			p.Rows = []Row{{}}
		}
		for _, r := range p.Rows {
			all = append(all, show(p.Key, r.Suffix, string(p.Static.Value(colStatic, types.Text)), string(r.Row.Value(colA, types.Text)), string(r.Row.Value(colB, types.Text))))
		}
	}
	return all
}

// expect is all that a request selects, whatever its limits and its position.
func (m *modelled) expect(q *ScanRequest) (all []shown) {
	for _, p := range m.partitions {
		add := func(suffix []byte, cells map[uint16]string) {
			values := map[uint16]string{colLetter: string(p.key[len(p.key)-2]), colStatic: p.static[colStatic], colA: cells[colA], colB: cells[colB]}
			if len(suffix) > 0 {
				clustering, _ := m.table.Shape.DecodeSuffix(suffix)
				values[colTime] = string(clustering[0])
			}
			fails := func(c schema.Condition) bool {
				return values[c.Column] < string(c.Values[0]) || c.Op == schema.Equal && values[c.Column] != string(c.Values[0])
			}
			if t := token.Of(p.key); t < q.First || t > q.Last || slices.ContainsFunc(q.Filter, fails) {
				return
			}
			for id := range values {
				if q.Columns != nil && !slices.Contains(q.Columns, id) {
					delete(values, id)
				}
			}
			all = append(all, show(p.key, suffix, values[colStatic], values[colA], values[colB]))
		}
		bare := q.Spans == nil && len(p.static) > 0
		for i, suffix := range m.suffixes {
			has := func(s record.Span) bool {
				return string(s.Start) <= string(suffix) && (s.End == nil || string(suffix) < string(s.End))
			}
			if len(p.rows[i]) > 0 && (q.Spans == nil || slices.ContainsFunc(q.Spans, has)) {
				bare = false
				add(suffix, p.rows[i])
			}
		}
		if bare {
			add(nil, nil)
		}
	}
	return all
}

// upTo splits off what a page must have that has ended there.
func upTo(all []shown, page *ScanResult, perPartition int) (wanted, rest []shown) {
	taken, end := map[string]int{}, page.End
	for i, r := range all {
		d := cmp.Compare(token.Of(r.Partition), token.Of(end.Partition))
		if page.More && (d > 0 || d == 0 && end.Suffix != nil && (r.Suffix == nil || string(r.Suffix) > string(end.Suffix))) {
			return wanted, all[i:]
		}
		if taken[string(r.Partition)]++; perPartition == 0 || taken[string(r.Partition)] <= perPartition {
			wanted = append(wanted, r)
		}
	}
	return wanted, nil
}

// decodeRows turns the encoded rows of a page into its rows.
func (m *modelled) decodeRows(page *ScanResult) {
	for i := range page.Partitions {
		p := &page.Partitions[i]
		for _, encoded := range p.Encoded {
			row := Row{Suffix: encoded.Suffix}
			if err := record.DecodeRow(encoded.Fragment, &row.Row); err != nil || encoded.Newest != row.Row.Newest() {
				m.t.Fatalf("%+v is decoded as %+v: %v", encoded, row, err)
			}
			p.Rows = append(p.Rows, row)
		}
	}
}

// checkScan pages through any nodes, and has every other page encoded. Pages in a hurry end as soon as they may.
func (m *modelled) checkScan(q ScanRequest, hurry bool) {
	rest, start := m.expect(&q), time.Now()
	if hurry {
		start = start.Add(-time.Hour)
	}
	for range 1000 {
		c := m.nodes[m.random.IntN(len(m.nodes))].coordinator
		ctx, cancel := context.WithTimeout(m.t.Context(), time.Minute)
		q.Encoded = !q.Encoded
		page, err := newScanner(execution{c: c, op: opScan, view: m.current(), table: m.table, start: start}, &q).run(ctx)
		if cancel(); err != nil {
			m.t.Fatal(err)
		}
		if q.Encoded {
			m.decodeRows(page)
		}
		var want []shown
		want, rest = upTo(rest, page, q.PerPartition)
		got := showAll(page.Partitions...)
		if page.Count != int64(len(want)) || !q.Count && fmt.Sprint(got) != fmt.Sprint(want) {
			m.t.Fatalf("%+v: %d rows up to %+v:\n%v, want\n%v", q, page.Count, page.End, got, want)
		}
		if q.MaxRows > 0 && len(got) > q.MaxRows || page.More && !hurry && q.MaxBytes == 0 && len(got) != q.MaxRows {
			m.t.Fatalf("%+v: a page of %d rows", q, len(got))
		}
		if q.After = page.End; !page.More {
			return
		}
	}
	m.t.Fatalf("%+v does not end", q)
}

func (m *modelled) checkRead(p *modelledPartition) {
	q := ReadRequest{Table: m.table, Partition: p.key, Spans: m.drawSpans(), Reverse: m.random.IntN(2) == 0, MaxRows: m.random.IntN(3), Options: ReadOptions{Level: m.level, Timeout: time.Minute}}
	want := m.expect(&ScanRequest{First: token.Of(p.key), Last: token.Of(p.key), Spans: q.Spans})
	all := Partition{Key: p.key}
	for more := true; more; {
		page, err := m.nodes[0].coordinator.Read(m.t.Context(), &q)
		if err != nil {
			m.t.Fatal(err)
		}
		if all.Rows, all.Static, more = append(all.Rows, page.Rows...), page.Static, page.More; q.Reverse {
			q.End = page.End
		} else {
			q.Start = append(slices.Clone(page.End), 0)
		}
	}
	if q.Reverse {
		slices.Reverse(all.Rows)
	}
	var got []shown
	if len(all.Rows) > 0 || q.Spans == nil && !all.Static.IsZero() {
		got = showAll(all)
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		m.t.Fatalf("%+v:\n%v, want\n%v", q, got, want)
	}
}

// serve makes a table the only one beside the built-in ones.
func (m *modelled) serve(c *kit.Catalog, table schema.Table) {
	s := c.Schema.Clone()
	s.Tables, s.NextTable = append(s.Tables[:2:2], &table), table.ID+1
	*c = c.WithSchema(s, nil)
	m.adopt(c.View())
	m.table = m.current().Table(table.ID)
}

// index gives a table indexes on some of the columns that scans filter by.
func (m *modelled) index(table *schema.Table) {
	table.Indexes = nil
	for _, id := range []uint16{colLetter, colA, colTime, colStatic} {
		if table.Column(id) != nil && m.random.IntN(3) > 0 {
			table.Indexes = append(table.Indexes, schema.Index{Name: fmt.Sprint("i", id), Column: id})
		}
	}
}

// buildIndexes has most replicas build theirs. The others find their candidates in the table.
func (m *modelled) buildIndexes() {
	if len(m.table.Indexes) == 0 {
		return
	}
	for _, n := range m.nodes {
		r := m.by[n.id]
		if err := r.Adopt(m.t.Context(), m.current()); err != nil {
			m.t.Fatal(err)
		}
		unbuilt := func(x schema.Index) bool { return r.Indexes.Progress(m.table, x) < 1 }
		for build := m.random.IntN(4) > 0; build && slices.ContainsFunc(m.table.Indexes, unbuilt); {
			if _, err := r.TendIndexes(m.t.Context()); err != nil {
				m.t.Fatal(err)
			}
		}
	}
}

// TestScansAndReadsAgainstModel: replicas that have missed writes, and end their answers early,
// give exactly what one table would that has had all writes, with and without indexes.
func TestScansAndReadsAgainstModel(t *testing.T) {
	keys := modelKeys()
	for _, c := range []struct{ nodes, looks int }{{3, 2}, {5, 5}, {5, 1000}} {
		t.Run(fmt.Sprintf("nodes=%d,looks=%d", c.nodes, c.looks), func(t *testing.T) {
			catalog := kit.Cluster(t, kit.Members(c.nodes), 3)
			r := newReplicasOf(t, catalog.View(), func(cfg *replica.Config) { cfg.MaxLooked = c.looks })
			rapid.Check(t, func(t *rapid.T) {
				m := &modelled{replicas: r, t: t, random: rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))}
				m.level = rapid.SampledFrom([]quorum.Level{quorum.Quorum, quorum.All, quorum.LocalQuorum, quorum.One}).Draw(t, "level")
				table := drawTable(t, catalog.Schema.NextTable)
				indexed := rapid.Bool().Draw(t, "indexed")
				if indexed { // those that stay have stale entries
					m.index(table)
				}
				m.serve(&catalog, *table)
				m.begin(keys)
				m.spread(10*rapid.IntRange(1, 15).Draw(t, "tens of writes"), rapid.SampledFrom([]int{5, 30, 100}).Draw(t, "missed"))
				table.Columns = slices.Delete(slices.Clone(table.Columns), int(colDropped-1), int(colDropped))
				if indexed {
					m.index(table)
				}
				m.serve(&catalog, *table)
				m.buildIndexes()
				for i := range 4 {
					m.checkScan(m.drawScan(), i%2 == 0)
					m.checkRead(m.partitions[m.random.IntN(len(m.partitions))])
				}
				whole := ScanRequest{Table: m.table, First: token.Min, Last: token.Max, Options: ReadOptions{Level: m.level}}
				if m.checkScan(whole, true); m.level == quorum.All && table.ReadRepair == schema.RepairBlocking {
					whole.Options.Level = quorum.One // each has all by now
					m.checkScan(whole, false)
				}
			})
		})
	}
}
