package querycheck

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/scripts/compare/internal/chdb"
)

// lines is the events with the line and the fields that the queries use. Line filters search the
// column text. That is a string's text. Other data is there as stored, and with its escapes decoded,
// which JSONExtractRaw does.
const lines = `(SELECT *, if(startsWith(data, '"'), JSONExtractString(data), data) AS line,
	if(NOT startsWith(data, '"') AND position(data, char(92)) > 0, concat(data, char(10), JSONExtractRaw(data)), line) AS text,
	toFloat64OrNull(JSONExtractString(line, 'status')) AS status,
	toFloat64OrNull(JSONExtractString(line, 'duration_ms')) AS duration,
	JSONExtractString(line, 'path') AS path FROM logs.events)`

// search is a log query, and the same condition in SQL.
type search struct{ logql, where string }

var searches = []search{
	{`{stream=~".+"}`, `true`},
	{`{stream="shop/orders-00001"}`, `stream = 'shop/orders-00001'`},
	{`{stream=~"shop/.*", type="ERROR"}`, `stream LIKE 'shop/%' AND type = 'ERROR'`},
	{`{stream=~".*7", type!~"INFO|access"}`, `stream LIKE '%7' AND type NOT IN ('INFO', 'access')`},
	{`{stream=~".+", type=""}`, `type = ''`},
	{`{detected_level="warning"}`, `lower(type) = 'warning'`},
	{`{stream=~".+"} |= "timeout"`, `text LIKE '%timeout%'`},
	{`{stream=~".+"} |= "35b"`, `text LIKE '%35b%'`},
	{`{stream=~".+"} |= "größe"`, `text LIKE '%größe%'`},
	{`{stream=~".+"} |= "voucher" or "fraud" != "1 items"`, `(text LIKE '%voucher%' OR text LIKE '%fraud%') AND text NOT LIKE '%1 items%'`},
	{`{stream=~".+"} |~ "(?i)timed? ?out" !~ "50[23]"`, `match(text, '(?i)timed? ?out') AND NOT match(text, '50[23]')`},
	{`{stream=~".+"} | json | __error__="" | status >= 500`, `status >= 500`},
	{`{stream=~"edge/.*"} | json | path=~".*/cart.*" and (status != 200 or duration_ms > 300.5)`, `path LIKE '%/cart%' AND (status != 200 OR duration > 300.5)`},
	{`{stream=~"odd/.*"} | json | a_b="größe"`, `JSONExtractString(line, 'a', 'b') = 'größe'`},
	{`{stream=~".+"} | json u="unit" | u="sshd"`, `JSONExtractString(line, 'unit') = 'sshd'`},
	{`{stream=~"odd/.*"} | json | __error__!=""`, `stream LIKE 'odd/%' AND JSONType(line) != 'Object'`},
}

// aggregation is a metric query with a range of five minutes, grouped by one label, and its parts in SQL.
type aggregation struct{ logql, label, value, where, limit string }

const (
	durations = `({stream=~"edge/.*"} | json | unwrap duration_ms [5m])`
	byStream  = `sum by (stream) (count_over_time({stream=~".+"}[5m]))`
)

var aggregations = []aggregation{
	{`sum by (type) (count_over_time({stream=~".+"}[5m]))`, "type", `count()`, `true`, ""},
	{`sum by (stream) (rate({stream=~".+"} |= "timeout" [5m]))`, "stream", `count() / 300`, `text LIKE '%timeout%'`, ""},
	{`sum by (type) (bytes_over_time({stream=~".+"}[5m]))`, "type", `sum(length(line))`, `true`, ""},
	{`sum by (type) (bytes_rate({stream=~"host/.*"}[5m])) * 8`, "type", `sum(length(line)) / 300 * 8`, `stream LIKE 'host/%'`, ""},
	{`sum by (path) (count_over_time({stream=~".+"} | json | drop __error__ [5m]))`, "path", `count()`, `true`, ""},
	{`sum by (status) (count_over_time({stream=~"edge/.*"} | json | status >= 200 [5m]))`, "status", `count()`, `stream LIKE 'edge/%' AND status >= 200`, ""},
	{`sum by (type) (sum_over_time({stream=~"edge/.*"} | json | method="GET" | unwrap status [5m]))`, "type", `sum(status)`,
		`stream LIKE 'edge/%' AND JSONExtractString(line, 'method') = 'GET'`, ""},
	{`sum by (type) (count_over_time({stream=~".+", detected_level=~"warn|error"} | drop __error__ [5m]))`, "type", `count()`, `lower(type) IN ('warn', 'error')`, ""},
	{`count by (type) (count_over_time({stream=~".+"}[5m]))`, "type", `uniqExact(stream)`, `true`, ""},
	{`avg by (type) (count_over_time({stream=~".+"}[5m]))`, "type", `count() / uniqExact(stream)`, `true`, ""},
	{`sum by (path) (sum_over_time` + durations + `)`, "path", `sum(duration)`, `duration IS NOT NULL`, ""},
	{`min by (path) (min_over_time` + durations + `)`, "path", `min(duration)`, `duration IS NOT NULL`, ""},
	{`max by (stream) (max_over_time` + durations + `)`, "stream", `max(duration)`, `duration IS NOT NULL`, ""},
	{`avg_over_time` + durations + ` by (path)`, "path", `avg(duration)`, `duration IS NOT NULL`, ""},
	{`topk(3, sum without (type, detected_level) (count_over_time({stream=~".+"}[5m])))`, "stream", `count()`, `true`, "ORDER BY value DESC, stream LIMIT 3 BY t"},
	{`sum by (type) (rate({stream=~".+"} |= "7" [5m])) / sum by (type) (rate({stream=~".+"}[5m]))`, "type", `avg(text LIKE '%7%')`, `true`, "HAVING value > 0"},
	{`sum by (path) (rate` + durations + `)`, "path", `sum(duration) / 300`, `duration IS NOT NULL`, ""},
	{`quantile_over_time(0.99, ` + durations[1:] + ` by (path)`, "path", `quantileExactInclusive(0.99)(duration)`, `duration IS NOT NULL`, ""},
	{`quantile_over_time(0.5, ` + durations[1:] + ` by (type)`, "type", `quantileExactInclusive(0.5)(duration)`, `duration IS NOT NULL`, ""},
	{`bottomk(2, ` + byStream + `)`, "stream", `count()`, `true`, "ORDER BY value, stream LIMIT 2 BY t"},
	{byStream + ` > 30`, "stream", `count()`, `true`, "HAVING value > 30"},
	{byStream + ` % 7 ^ 2 >= bool 21`, "stream", `count() % 49 >= 21`, `true`, ""},
	{byStream + ` and on (stream) rate({stream=~".+", type="ERROR"}[5m])`, "stream", `count()`, `true`, "HAVING countIf(type = 'ERROR') > 0"},
	{byStream + ` unless ignoring (type, detected_level) rate({stream=~".+", type="ERROR"}[5m])`, "stream", `count()`, `true`, "HAVING countIf(type = 'ERROR') = 0"},
}

// series is a metric query with one label, and a whole statement for its times, labels and values.
// The table times has each event once for each point t, and windows only within five minutes before t.
type series struct{ logql, label, sql string }

func (a aggregation) series() series {
	return series{a.logql, a.label, fmt.Sprintf("SELECT t, %s, %s AS value FROM windows WHERE %s GROUP BY t, %[1]s %[4]s", a.label, a.value, a.where, a.limit)}
}

// oracle asks ClickHouse and Dunlin the same questions.
type oracle struct {
	db     *chdb.DB
	dunlin *client.Client
	level  string
}

func (o oracle) compare(t *testing.T) {
	o.compareAll(t, lines, searches, aggregations, nil)
	o.compareAll(t, pushed, pushedSearches, pushedAggregations, pushedSeries)
}

// compareAll takes the SQL of the events, and the queries about them.
func (o oracle) compareAll(t *testing.T, table string, searches []search, aggregations []aggregation, metrics []series) {
	for i, s := range searches {
		o.compareEvents(t, table, s.logql, s.where, i%2 == 0)
	}
	for _, a := range aggregations {
		metrics = append(metrics, a.series())
	}
	for _, m := range metrics {
		for _, step := range []time.Duration{2 * time.Minute, 7 * time.Minute} { // ranges overlap, or leave gaps
			o.comparePoints(t, table, m, step)
		}
	}
}

func (o oracle) rows(t *testing.T, format string, args ...any) [][]string {
	sql := fmt.Sprintf(format, args...)
	result, err := o.db.Query(sql)
	must(t, err)
	if len(result.Rows) == 0 {
		t.Errorf("an empty result proves little: %s", sql)
	}
	return result.Rows
}

func (o oracle) compareEvents(t *testing.T, table, logql, where string, desc bool) {
	from, to := start.Add(time.Minute), end.Add(-time.Minute)
	want := o.rows(t, "SELECT ms, stream, type, data FROM %s WHERE ms >= %d AND ms < %d AND (%s) ORDER BY ms, stream",
		table, from.UnixMilli(), to.UnixMilli(), where)
	var got [][]string
	for m, err := range o.dunlin.Query(t.Context(), logql, client.QueryOptions{From: from, To: to, Desc: desc, Level: o.level, Tenant: tenant}) {
		must(t, err)
		at, err := time.Parse(time.RFC3339Nano, m.Time)
		must(t, err)
		got = append(got, []string{fmt.Sprint(at.UnixMilli()), m.Stream, m.Type, string(m.Data)})
	}
	if desc {
		slices.Reverse(got)
	}
	if !slices.IsSortedFunc(got, func(a, b []string) int { return slices.Compare(a[:1], b[:1]) }) {
		t.Errorf("%s: the events are out of order", logql)
	}
	slices.SortFunc(got, slices.Compare) // ClickHouse lacks the ids, which order the events of one time
	if !slices.EqualFunc(got, want, slices.Equal) {
		t.Errorf("%s: Dunlin's %d events differ from ClickHouse's %d", logql, len(got), len(want))
	}
}

func (o oracle) comparePoints(t *testing.T, table string, a series, step time.Duration) {
	want := o.rows(t, `WITH times AS (SELECT *, t FROM %s ARRAY JOIN range(%d, %d, %d) AS t),
		windows AS (SELECT * FROM times WHERE ms > t - 300000 AND ms <= t) %s`, table, start.UnixMilli(), end.UnixMilli()+1, step.Milliseconds(), a.sql)
	tolerance := 1e-9 // sums depend on the order of their terms
	if strings.HasPrefix(a.logql, "quantile_over_time") {
		tolerance = 0.01
	}
	result, err := o.dunlin.QueryMetric(t.Context(), a.logql, client.QueryOptions{From: start, To: end, Step: step, Level: o.level, Tenant: tenant})
	must(t, err)
	got := map[[2]string]float64{}
	for _, s := range result {
		for _, p := range s.Points {
			got[[2]string{fmt.Sprint(p.Time.UnixMilli()), s.Labels[a.label]}] += p.Value
		}
	}
	if len(got) != len(want) {
		t.Errorf("%s, step %s: Dunlin has %d points, and ClickHouse %d", a.logql, step, len(got), len(want))
	}
	for _, row := range want {
		expected, err := strconv.ParseFloat(row[2], 64)
		must(t, err)
		value, found := got[[2]string(row)]
		equal := found && math.Abs(value-expected) <= tolerance*math.Abs(expected)+1e-15
		if !equal {
			t.Errorf("%s, step %s: Dunlin has %v, and ClickHouse %q", a.logql, step, value, row)
			return
		}
	}
}
