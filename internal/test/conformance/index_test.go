package conformance

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// indexedTable is the table of randomStatements.
func indexedTable(name string, seed int) string {
	return fmt.Sprintf(`CREATE TYPE IF NOT EXISTS pair (x int, y int); CREATE TABLE %s (k int, a int, b int, c int, s int STATIC, z set<int> STATIC,
		v int, e set<int>, m map<int, int>, l list<int>, u pair, PRIMARY KEY (k, a, b, c)) WITH CLUSTERING ORDER BY (a %s, b ASC, c DESC)`,
		name, []string{"ASC", "DESC"}[seed%2])
}

// indexesOf indexes all that the grammar filters by, in the legacy form for even seeds.
func indexesOf(table string, seed int) (statements string) {
	for _, target := range []string{"b", "c", "s", "z", "v", "e", "keys(m)", "entries(m)", "l"} {
		statements += fmt.Sprintf("CREATE INDEX ON %s (%s)%s;\n", table, target, []string{"", " USING 'sai'"}[seed%2])
	}
	return statements
}

// indexedStatements are writes to the table t, each followed by a query that an index serves.
func indexedStatements(seed, n int) (all []string) {
	r := rand.New(rand.NewPCG(3, uint64(seed)))
	wheres := []string{
		"$filter", "$filter", "$filter AND l CONTAINS $n", "$filter AND e CONTAINS $n", "v $above $n AND v $below $n", "k = $k AND $filter",
		"a $op $n AND $filter", "token(k) $op token($k) AND $filter",
	}
	reads := []string{"* FROM t WHERE %s $limits", "k, a, b, c, s FROM t WHERE %s $limits", "count(*) FROM t WHERE %s"}
	for i := range n {
		read := fmt.Sprintf(reads[r.IntN(len(reads))], wheres[r.IntN(len(wheres))])
		all = append(all, expand(r, "$write", i/10), expand(r, "SELECT "+read+" ALLOW FILTERING", 0))
	}
	return all
}

// twins are the tables t, which gets indexes, and twin, which does not.
type twins struct {
	*cluster
	script script
}

func newTwins(t *testing.T) *twins {
	c := newCluster(t, 1)
	conn, err := c.conn(endpoint{node: 1})
	c.check(err)
	return &twins{cluster: c, script: script{t: t, d: &datadriven.TestData{}, conn: conn, level: wire.Quorum}}
}

func (w *twins) must(statements string) {
	w.t.Helper()
	w.script.d.Input = statements
	if out := w.script.each(w.script.query); strings.Contains(out, "error") {
		w.t.Fatalf("%s\n%s", statements, out)
	}
}

// both runs a statement on each table, in pages of a size, and wants the same answer.
func (w *twins) both(statement string, pageSize int) {
	w.t.Helper()
	var answers [2]string
	for i, text := range []string{statement, strings.ReplaceAll(statement, " t ", " twin ")} {
		request := driver.Query(text)
		request.PageSize = pageSize
		out, _, err := w.script.ask(request)
		if err != nil {
			w.t.Fatalf("%s: %v", text, err)
		}
		answers[i] = strings.ReplaceAll(out, "twin", "t")
	}
	if answers[0] != answers[1] {
		w.t.Fatalf("%s, in pages of %d, gives\n%.2000s\nand without indexes\n%.2000s", statement, pageSize, answers[0], answers[1])
	}
}

func (w *twins) metric(name, label string) float64 {
	return kit.Metric(w.t, w.machines[0].metrics, "dunlin_replica_index_"+name+"_total", label)
}

// TestIndexedQueriesEqualFilteredOnes: whatever is written, deleted or expires, before or after the
// indexes are created, and while stale entries are removed.
func TestIndexedQueriesEqualFilteredOnes(t *testing.T) {
	seeds := 8
	if testing.Short() {
		seeds = 1
	}
	for seed := range seeds {
		synctest.Test(t, func(t *testing.T) {
			w := newTwins(t)
			w.must(indexedTable("t", seed) + ";" + indexedTable("twin", seed))
			for i, statement := range indexedStatements(seed, 300) {
				if i == 100 {
					w.must(indexesOf("t", seed))
				}
				if i%7 == 0 && (strings.HasPrefix(statement, "UPDATE") || strings.HasPrefix(statement, "INSERT")) {
					statement = strings.Replace(statement, "USING ", "USING TTL 2 AND ", 1)
				}
				if i%50 == 0 { // both tables are written in the same second
					time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second)))
				}
				w.both(statement, i%5)
			}
			if w.metric("scans", "index") == 0 || w.metric("entries", "removed") == 0 {
				t.Errorf("seed %d: no query has used an index, or no stale entry was removed", seed)
			}
		})
	}
}

// TestIndexesOfKeysAndSealedRows has a composite partition key, and rows in several windows that are
// sealed before and after the indexes are created.
func TestIndexesOfKeysAndSealedRows(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	writes := []string{
		"INSERT INTO t (k, p, day, v, e) VALUES ($n, $n, $day, $n, {$n, $n})",
		"INSERT INTO t (k, p, day, v) VALUES ($n, $n, $day, $n) USING TTL 90",
		"UPDATE t SET v = $n, e = e + {$n} WHERE k = $n AND p = $n AND day = $day",
		"UPDATE t SET v = null, e = e - {$n} WHERE k = $n AND p = $n AND day = $day",
		"DELETE FROM t WHERE k = $n AND p = $n AND day = $day",
		"DELETE FROM t WHERE k = $n AND p = $n AND day > $day",
	}
	wheres := []string{"p = $n", "p > $n", "day = $day", "v = $n", "v < $n", "e CONTAINS $n", "p = $n AND day >= $day", "k = $n AND p = $n AND v = $n"}
	for seed, order := range []string{"ASC", "DESC"} {
		synctest.Test(t, func(t *testing.T) {
			r := rand.New(rand.NewPCG(4, uint64(seed)))
			pick := func(patterns []string) string {
				text := strings.ReplaceAll(patterns[r.IntN(len(patterns))], "$day", "'1999-12-2$n'")
				for strings.Contains(text, "$n") {
					text = strings.Replace(text, "$n", fmt.Sprint(r.IntN(4)), 1)
				}
				return text
			}
			w := newTwins(t)
			w.both("CREATE TABLE t (k int, p int, day timestamp, v int, e set<int>, PRIMARY KEY ((k, p), day)) "+
				"WITH windows = {'width': '1d'} AND CLUSTERING ORDER BY (day "+order+")", 0)
			for i := range 300 {
				if i%50 == 0 { // both tables are written in the same second
					time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Minute)))
				}
				if i == 100 {
					w.must("CREATE INDEX ON t (p); CREATE INDEX ON t (day); CREATE INDEX ON t (v); CREATE INDEX ON t (e)")
				}
				w.both(pick(writes), 0)
				if i >= 100 {
					w.both("SELECT * FROM t WHERE "+pick(wheres)+" ALLOW FILTERING", i%5)
				}
			}
			sealed := kit.Metric(t, w.machines[0].metrics, "dunlin_storage_sealed_rows_total")
			if w.metric("scans", "index") < 150 || w.metric("entries", "removed") == 0 || sealed == 0 {
				t.Errorf("%s: few queries have used an index, no stale entry was removed, or no row was sealed", order)
			}
		})
	}
}

// TestIndexesOfEveryType has each type as a regular column, as a descending clustering column and
// in a collection, with values that are equal in other bytes, empty, or alike beyond a term's length.
func TestIndexesOfEveryType(t *testing.T) {
	long := strings.Repeat("x", 300)
	for _, c := range []struct{ typ, values string }{
		{"text", "''|'a'|'ab'|'é'|'" + long + "a'|'" + long + "b'|'" + long[:254] + "'|'" + long[:255] + "'"},
		{"ascii", "'a'|'b'|''"},
		{"blob", "0x|0x00|0x0000|0x0001|0x00ff|0xff|0x" + strings.Repeat("00", 300) + "|0x" + strings.Repeat("00", 300) + "01"},
		{"boolean", "true|false"},
		{"tinyint", "-128|0|1|127"},
		{"smallint", "-1|0|256"},
		{"int", "-1|0|1|256|blobAsInt(0x)"},
		{"bigint", "-9223372036854775808|0|9223372036854775807"},
		{"varint", "-129|-1|0|128|1" + strings.Repeat("0", 700) + "|1" + strings.Repeat("0", 699) + "1"},
		{"decimal", "-1.5|0|1.5|1.50|15e-1|2"},
		{"float", "-0.0|0.0|1.5|NaN|-Infinity"},
		{"double", "-1e300|0.0|1.5|Infinity"},
		{"date", "'1969-12-31'|'2026-01-01'"},
		{"time", "'00:00:00'|'23:59:59.999999999'"},
		{"timestamp", "-1|0|1767225600000"},
		{"uuid", "00000000-0000-4000-8000-000000000000|ffffffff-0000-1000-8000-000000000000|00000000-0001-1000-8000-000000000000"},
		{"timeuuid", "ffffffff-0000-1000-8000-000000000000|00000000-0001-1000-8000-000000000000"},
		{"inet", "'10.0.0.1'|'::1'|'0.0.0.0'"},
		{"frozen<tuple<int, text>>", "(1, 'a')|(1, null)|(1)|(null, 'a')"},
		{"frozen<pair>", "{x: 1}|{x: 1, y: 2}|{y: 2}"},
		{"frozen<list<int>>", "[]|[1]|[1, 2]|[2]"},
		{"frozen<map<text, int>>", "{}|{'a': 1}|{'a': 1, 'b': 0}"},
	} {
		if testing.Short() && c.typ != "text" && c.typ != "decimal" {
			continue
		}
		synctest.Test(t, func(t *testing.T) { newTwins(t).tryType(c.typ, strings.Split(c.values, "|")) })
	}
}

func (w *twins) tryType(typ string, values []string) {
	w.must("CREATE TYPE pair (x int, y int)")
	w.both(strings.ReplaceAll("CREATE TABLE t (k int, c $, v $, m map<$, $>, e set<$>, PRIMARY KEY (k, c)) WITH CLUSTERING ORDER BY (c DESC)", "$", typ), 0)
	whole := "%s"
	if strings.Contains(typ, "list") || strings.Contains(typ, "map") {
		whole = "full(%s)"
	}
	for _, target := range []string{fmt.Sprintf(whole, "c"), fmt.Sprintf(whole, "v"), "keys(m)", "values(m)", "entries(m)", "e"} {
		w.must("CREATE INDEX ON t (" + target + ")")
	}
	time.Sleep(time.Second)
	for k, value := range values {
		w.both(fmt.Sprintf("INSERT INTO t (k, c, v, m, e) VALUES (%d, %s, %[2]s, {%[2]s: %[2]s}, {%[2]s})", k, value), 0)
	}
	for _, value := range values {
		for _, relation := range []string{"v =", "v <", "v <=", "v >", "v >=", "c =", "c >", "m CONTAINS", "m CONTAINS KEY", "m[" + value + "] =", "e CONTAINS"} {
			w.both("SELECT k FROM t WHERE "+relation+" "+value+" ALLOW FILTERING", 0)
		}
	}
	if n := w.metric("scans", "index"); int(n) != 11*len(values) {
		w.t.Errorf("%s: %v of %d queries have used an index", typ, n, 11*len(values))
	}
}

// TestTheMostSelectiveIndexIsUsed, also within one partition.
func TestTheMostSelectiveIndexIsUsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTwins(t)
		w.must("CREATE TABLE t (k int, c int, common int, rare int, PRIMARY KEY (k, c)); CREATE INDEX ON t (common) USING 'sai'; CREATE INDEX ON t (rare) USING 'sai'")
		for c := range 100 {
			w.must(fmt.Sprintf("INSERT INTO t (k, c, common, rare) VALUES (1, %d, 0, %[1]d)", c))
		}
		time.Sleep(time.Second)
		for _, where := range []string{"common = 0 AND rare = 7", "rare = 7 AND common = 0", "common = 0 AND rare > 6 AND rare < 8", "k = 1 AND common = 0 AND rare = 7"} {
			looked := func() float64 { return kit.Metric(t, w.machines[0].metrics, "dunlin_replica_looked_rows_total") }
			before := looked()
			out, _, err := w.script.ask(driver.Query("SELECT c FROM t WHERE " + where))
			if n := looked() - before; out != "c\n7\n" || n > 2 {
				t.Errorf("%s gives %q (%v), after a look at %v rows", where, out, err, n)
			}
		}
	})
}
