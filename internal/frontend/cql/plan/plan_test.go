package plan

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/cql/define"
	"github.com/dunlindb/dunlin/internal/frontend/cql/function"
	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// viewOf has the keyspace dunlin with some more definitions.
func viewOf(tb testing.TB, definitions ...string) *schema.View {
	c := kit.Cluster(tb, kit.Members(1), 1)
	for _, text := range definitions {
		s, _, err := parse.Parse(text)
		c = c.WithSchema(must(define.Plan(must(s, err), "dunlin", c.View())).Change(c.Schema))
	}
	return c.View()
}

func planOf(v *schema.View, text string) (*Plan, error) {
	s, markers, err := parse.Parse(text)
	if err != nil {
		return nil, err
	}
	return New(s, markers, "dunlin", v)
}

func newRun(values ...wire.Value) *Run {
	id := func() [16]byte { return event.FirstID(kit.Day(1)) }
	return &Run{Values: values, Now: 1, Functions: &function.Env{Now: func() time.Time { return kit.Day(1) }, UUID: id, TimeUUID: id}}
}

// oneRow is a store of one row, whatever its key. It wants fragments that can be read again.
type oneRow struct {
	key    []byte
	static record.Row
	row    coordinator.Row
}

func (o *oneRow) Tick() (int64, error) { return 1, nil }

func (o *oneRow) Get(*Write, []byte, []byte, bool) (*record.Row, error) { return &o.row.Row, nil }

func (o *oneRow) Put(_ *Write, m *Fragment) (err error) {
	var head record.Head
	var row record.Row
	if o.key = slices.Clone(m.Partition); m.Head != nil {
		err = record.DecodeHead(m.Head.Append(nil), &head)
	} else {
		o.row.Suffix, err = slices.Clone(m.Suffix), record.DecodeRow(m.Row.Append(nil), &row)
	}
	record.MergeRow(&o.static, &head.Static)
	record.MergeRow(&o.row.Row, &row)
	o.static.Visible(record.NoShadow, 1)
	o.row.Row.Visible(record.NoShadow, 1)
	return err
}

// run returns an error that is no *wire.Error if a result has what its type does not allow.
func (o *oneRow) run(p *Plan, r *Run, timestamp int64) error {
	if p.Conditional {
		return o.transact(p, r, timestamp)
	}
	for _, w := range p.Writes {
		_, _, err := w.Timestamp(r)
		if err != nil {
			return err
		}
		if err := w.Mutate(r, timestamp, o); err != nil {
			return err
		}
	}
	if p.Select == nil {
		return nil
	}
	page, err := p.Select.Page(r, 1, Position{})
	if err == nil && p.Select.Table.Name == "t" {
		err = page.Add(o.key, &o.static, []coordinator.Row{o.row})
	}
	if err != nil {
		return err
	}
	values, _, _, err := page.End()
	for i, v := range values {
		if c := p.Select.Columns[i]; v != nil && c.Type.IsScalar() && c.Type.Check(v) != nil {
			return fmt.Errorf("%s is %x, which is no %s", c.Name, v, c.Type)
		}
	}
	return err
}

// transact writes whether or not the conditions hold.
func (o *oneRow) transact(p *Plan, r *Run, timestamp int64) error {
	t := Transaction{Batch: p.Batch}
	for _, w := range p.Writes {
		if err := t.Bind(r, w); err != nil {
			return err
		}
	}
	t.Narrow(new(coordinator.ReadRequest))
	found := []coordinator.Row{o.row}
	if _, _, err := t.Check(r, &o.static, found); err != nil {
		return err
	}
	return t.Mutate(r, timestamp, &o.static, found, o)
}

// FuzzStatement: whatever the text and its values, it runs or is refused, and what it wrote can be read.
func FuzzStatement(f *testing.F) {
	v := viewOf(f, `CREATE TYPE p (x int, y text)`, `CREATE TABLE t (k int, j text, a int, b timestamp, z text STATIC, v int, d decimal, w duration,
		l list<int>, s set<text>, m map<int, text>, u p, f frozen<list<tuple<int, p>>>, PRIMARY KEY ((k, j), a, b)) WITH CLUSTERING ORDER BY (a DESC, b ASC)`)
	const first = `INSERT INTO t (k, j, a, b, z, v, d, w, l, s, m, u, f) VALUES (1, 'j', 2, 3, 'z', 4, 1.5, 1h, [1, 2], {'', 'a'}, {1: 'x'}, {x: 1}, [(1, {y: 'y'})])`
	for _, text := range []string{
		first,
		`INSERT INTO t JSON '{"k": 1, "j": "j", "a": 1, "b": "2020-01-01", "u": {"x": 1}, "m": {"1": "a"}}' DEFAULT UNSET USING TTL ?`,
		`UPDATE t USING TIMESTAMP 0 SET l[0] = ?, l = [3] + l, l -= [2], s += {'b'}, m[?] = null, u.y = 'y', z = to_json(?) WHERE k IN (1, ?) AND j = 'j' AND (a, b) = (2, 3)`,
		`BEGIN BATCH DELETE l[1], m[1], u.x FROM t WHERE k = 1 AND j = 'j' AND a = 2 AND b = 3; DELETE FROM t WHERE k = 1 AND j = '' AND (a, b) > (1, 2) APPLY BATCH`,
		`SELECT JSON m[1], s['a'..], u.x, ttl(l), writetime(m[1]), cast(d AS text), -v * 2 + d / 3, b + w, [v, 1], {k: j}, (v, (int)?) FROM t WHERE token(k, j) > token(1, 'j')`,
		`SELECT count(*), avg(d), max(l), sum(v), blob_as_int(text_as_blob(j)), collection_max(s) FROM t WHERE k = ? AND j IN ('j', 'i') GROUP BY k, j, a, floor(b, 1h) ORDER BY a LIMIT 1`,
		`SELECT * FROM t WHERE a IN ? AND b <= to_timestamp(now()) - 1d AND s CONTAINS 'a' AND m[1] = 'x' AND f > from_json('[]') PER PARTITION LIMIT ? ALLOW FILTERING`,
		`UPDATE t SET l += [1] WHERE k = 1 AND j = 'j' AND a = 2 AND b = 3 IF v IN (?, 4) AND l[?] != 1 AND m CONTAINS KEY 1 AND u.x <= 1 AND z != null`,
		`BEGIN BATCH INSERT INTO t (k, j, z) VALUES (1, 'j', ?) IF NOT EXISTS DELETE FROM t WHERE k = 1 AND j = 'j' AND a > 1 APPLY BATCH`,
		`SELECT DISTINCT k, j, z FROM t`, `SELECT count(key), tokens FROM system.local`,
		`CREATE TABLE n (k frozen<p> PRIMARY KEY, v map<int, frozen<set<text>>>) WITH comment = 'c' AND compaction = {'class': 'LeveledCompactionStrategy'}`,
		`ALTER TYPE p RENAME x TO q`, `ALTER TABLE t DROP (v, l)`, `CREATE KEYSPACE n WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}`,
	} {
		f.Add(text, []byte{0, 0, 0, 1})
	}
	before, after := must(planOf(v, first)), must(planOf(v, `SELECT JSON * FROM t`))
	f.Fuzz(func(t *testing.T, text string, value []byte) {
		s, markers, err := parse.Parse(text)
		var p *Plan
		if err == nil && !Handles(s) {
			_, err = define.Plan(s, "dunlin", v)
		} else if err == nil {
			p, err = New(s, markers, "dunlin", v)
		}
		if err == nil && p != nil && !slices.ContainsFunc(p.Writes, func(w *Write) bool { return w.Table.Name != "t" }) {
			if slices.ContainsFunc(p.Markers, func(c wire.Column) bool { return c.Type == nil }) {
				t.Fatal("a marker has no type")
			}
			var store oneRow
			check(store.run(before, newRun(), 10))
			err = store.run(p, newRun(slices.Repeat([]wire.Value{{Bytes: value}}, markers)...), 20)
			err = cmp.Or(store.run(after, newRun(), 0), err)
		}
		if _, told := err.(*wire.Error); err != nil && !told {
			t.Fatal(err)
		}
	})
}

func number(n int) []byte { return types.FromInt64(types.Int, int64(n)) }

func TestSpansHaveTheRowsThatMeetTheRelations(t *testing.T) {
	var views []*schema.View
	order := [...]string{"ASC", "DESC"}
	for i := range 8 {
		views = append(views, viewOf(t, fmt.Sprintf(`CREATE TABLE t (k int, a int, b int, c int, PRIMARY KEY (k, a, b, c))
			WITH CLUSTERING ORDER BY (a %s, b %s, c %s)`, order[i&1], order[i>>1&1], order[i>>2])))
	}
	rapid.Check(t, func(t *rapid.T) {
		text, meets := drawRelations(t)
		s := must(planOf(views[rapid.IntRange(0, 7).Draw(t, "order")], "SELECT * FROM t WHERE k = 0"+text)).Select
		spans := s.where.spans(newRun(), &s.Table.Shape)
		for i := range 27 {
			row := []int{i / 9, i / 3 % 3, i % 3}
			suffix := must(s.Table.Shape.AppendSuffix(nil, number(row[0]), number(row[1]), number(row[2])))
			rest := record.SpansFrom(spans, suffix)
			want := !slices.ContainsFunc(meets, func(meets func([]int) bool) bool { return !meets(row) })
			if got := len(rest) > 0 && bytes.Compare(rest[0].Start, suffix) <= 0; got != want {
				t.Fatalf("%s: row %v is read: %t", text, row, got)
			}
		}
	})
}

func drawRelations(t *rapid.T) (text string, meets []func(row []int) bool) {
	columns, fixed := []string{"a", "b", "c"}, rapid.IntRange(0, 3).Draw(t, "fixed")
	tuple := strings.NewReplacer("[", "(", "]", ")", " ", ", ")
	for i := range fixed {
		in := rapid.SliceOfN(rapid.IntRange(0, 2), 0, 3).Draw(t, "in")
		text += " AND " + columns[i] + " IN " + tuple.Replace(fmt.Sprint(in))
		meets = append(meets, func(row []int) bool { return slices.Contains(in, row[i]) })
	}
	for i, op := range []string{"<", ">"} {
		limit, equal := rapid.SliceOfN(rapid.IntRange(0, 2), 0, 3-fixed).Draw(t, "limit"), rapid.SampledFrom([]string{"", "="}).Draw(t, "equal")
		if end := fixed + len(limit); end > fixed {
			text += " AND " + tuple.Replace(fmt.Sprint(columns[fixed:end], op, equal, limit))
			meets = append(meets, func(row []int) bool {
				d := slices.Compare(row[fixed:end], limit)
				return d == 2*i-1 || d == 0 && equal != ""
			})
		}
	}
	return text, meets
}

func TestShortStatementsCannotMakeMuch(t *testing.T) {
	v := viewOf(t, `CREATE TABLE t (k int, a int, b int, v text, PRIMARY KEY (k, a, b))`)
	in := "(0"
	for i := range 100 {
		in += fmt.Sprint(",", i)
	}
	for text, want := range map[string]string{
		"INSERT INTO t (k, a, b, v) VALUES (1, 1, 1, " + strings.Repeat("to_json(", 28) + "'x'" + strings.Repeat(")", 29): "MiB",
		fmt.Sprintf("DELETE FROM t WHERE k IN %[1]s) AND a IN %[1]s) AND b IN %[1]s)", in):                                "split the statement",
	} {
		if err := new(oneRow).run(must(planOf(v, text)), newRun(), 1); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60s: %v", text, err)
		}
	}
}

// encoder is a store that does with a row what the executor does.
type encoder struct {
	oneRow
	fragment []byte
}

func (e *encoder) Put(_ *Write, m *Fragment) error {
	e.fragment = m.Row.Append(e.fragment[:0])
	return nil
}

func BenchmarkInsert(b *testing.B) {
	const text = `INSERT INTO t (k, c, kind, n, data) VALUES (?, ?, ?, ?, ?)`
	v, id := viewOf(b, `CREATE TABLE t (k text, c timeuuid, kind text, n int, data text, PRIMARY KEY (k, c))`), event.FirstID(kit.Day(1))
	b.Run("prepare", func(b *testing.B) {
		for b.ReportAllocs(); b.Loop(); {
			must(planOf(v, text))
		}
	})
	b.Run("execute", func(b *testing.B) {
		w, to := must(planOf(v, text)).Writes[0], new(encoder)
		r := newRun([]wire.Value{{Bytes: []byte("harbour/7")}, {Bytes: id[:]}, {Bytes: []byte("tide")}, {Bytes: number(1)}, {Bytes: bytes.Repeat([]byte("x"), 200)}}...)
		for b.ReportAllocs(); b.Loop(); {
			check(w.Mutate(r, 1, to))
		}
	})
}

// A partition may begin with any number of dead rows, so a static condition reads a row only to show it.
func TestStaticConditionsReadNoRows(t *testing.T) {
	v := viewOf(t, `CREATE TABLE t (k int, c int, s int STATIC, PRIMARY KEY (k, c))`)
	var stored oneRow
	check(stored.run(must(planOf(v, `INSERT INTO t (k, s) VALUES (1, 1)`)), newRun(), 1))
	for text, showsRow := range map[string]bool{
		`UPDATE t SET s = 2 WHERE k = 1 IF s = 0`:                          false,
		`DELETE s FROM t WHERE k = 1 IF s = 0`:                             false,
		`INSERT INTO t (k, s) VALUES (1, 2) IF NOT EXISTS`:                 true,
		`BEGIN BATCH UPDATE t SET s = 2 WHERE k = 1 IF s = 0; APPLY BATCH`: true,
	} {
		p := must(planOf(v, text))
		transaction := Transaction{Batch: p.Batch}
		check(transaction.Bind(newRun(), p.Writes[0]))
		var read coordinator.ReadRequest
		transaction.Narrow(&read)
		if read.Spans == nil || len(read.Spans) > 0 {
			t.Errorf("%s reads rows", text)
		}
		if got := transaction.FailureNeedsFirstRow(&stored.static); got != showsRow {
			t.Errorf("%s: a failure needs the first row: %v", text, got)
		}
		if !transaction.FailureNeedsFirstRow(new(record.Row)) {
			t.Errorf("%s: without static values, only a row tells whether nulls are shown", text)
		}
	}
}

// discard is a store that keeps nothing.
type discard struct{ oneRow }

func (*discard) Put(*Write, *Fragment) error { return nil }

// BenchmarkCompareAndSet is all that a prepared conditional UPDATE costs outside the coordinator.
func BenchmarkCompareAndSet(b *testing.B) {
	v := viewOf(b, `CREATE TABLE t (k int, c int, v int, PRIMARY KEY (k, c))`)
	var stored oneRow
	check(stored.run(must(planOf(v, `INSERT INTO t (k, c, v) VALUES (1, 1, 1)`)), newRun(), 1))
	found := []coordinator.Row{stored.row}
	w := must(planOf(v, `UPDATE t SET v = ? WHERE k = ? AND c = ? IF v = ?`)).Writes[0]
	r, store := newRun(slices.Repeat([]wire.Value{{Bytes: number(1)}}, 4)...), new(discard)
	b.ReportAllocs()
	for b.Loop() {
		var t Transaction
		var read coordinator.ReadRequest
		check(t.Bind(r, w))
		t.Narrow(&read)
		if applies, _, err := t.Check(r, &stored.static, found); !applies {
			b.Fatal("the condition does not hold:", err)
		}
		check(t.Mutate(r, 2, &stored.static, found, store))
	}
}
