package conformance

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
)

// grammar has what each $name may become. Keys, values and timestamps are few, so that they meet.
var grammar = map[string][]string{
	"n":     {"0", "1", "2"},
	"k":     {"0", "1", "2", "3", "4"},
	"some":  {"1", "2", "3", "7"},
	"value": {"$n", "$n", "$n", "null"},
	"above": {">", ">="},
	"below": {"<", "<="},
	"op":    {"=", "$above", "$below"},
	"using": {"USING TIMESTAMP @"},
	"keys":  {"k = $k", "k = $k", "k IN ($k, $k, $k)"},
	"row":   {"a = $n AND b = $n AND c = $n", "a IN ($n, $n) AND b IN ($n, $n) AND c IN ($n, $n)"},
	"rows": {
		"$row", "a $op $n", "a = $n AND b $op $n", "a IN ($n, $n) AND b $above $n AND b $below $n", "(a, b) $op ($n, $n)", "(a, b, c) $op ($n, $n, $n)",
		"(a, b) $above ($n, $n) AND (a, b, c) $below ($n, $n, $n)", "a = $n AND (b, c) $op ($n, $n)", "(a, b) IN (($n, $n), ($n, $n)) AND c $op $n",
		"(a, b, c) $above ($n, $n, $n) AND (a) $below ($n)",
	},
	"change": {
		"v = $value", "v = $n, s = $value", "e = {$n, $n}", "e = e + {$n}", "e = e - {$n}", "e = null", "m = {$n: $n}", "m[$n] = $value", "m = m + {$n: $n, 3: $n}",
		"m = m - {$n}", "l = l + [$n, $n]", "l = [$n, $n] + l", "l = l - [$n]", "l = []",
		"l = l + [$n, $n], l = l - [$n]", "l = l - [$n], l = [$n] + l", "l = [$n] + l, l = l + [$n], l = l - [$n], l = l + [$n]",
		"u = {x: $n, y: $value}", "u.x = $value", "u.y = $n",
	},
	"update": {
		"UPDATE t $using SET $change WHERE $keys AND $row", "UPDATE t $using SET $change WHERE $keys AND $row",
		"INSERT INTO t (k, a, b, c, v) VALUES ($k, $n, $n, $n, $value) $using",
	},
	"part": {"v", "e", "m[$n]", "l, s", "u.x", "u"},
	"other": {
		"UPDATE t $using SET s = $value WHERE $keys", "UPDATE t $using SET z = z + {$n} WHERE k = 1$n", "DELETE z FROM t $using WHERE k = 1$n",
		"DELETE FROM t $using WHERE k = $k", "DELETE FROM t $using WHERE $keys AND $rows", "DELETE $part FROM t $using WHERE $keys AND $row",
		`INSERT INTO t JSON '{"k": $k, "a": $n, "b": $n, "c": $n, "e": [$n]}' $using`,
	},
	"write":  {"$update", "$update", "$other", "BEGIN BATCH $update $other APPLY BATCH"},
	"filter": {"v $op $n", "s $op $n", "c $op $n", "b IN ($n, $n)", "e CONTAINS $n", "z CONTAINS $n", "m[$n] = $n", "m CONTAINS KEY $n", "l CONTAINS $n"},
	"named":  {"WHERE $keys", "WHERE $keys AND $rows", "WHERE $keys AND $rows", "WHERE $keys AND $filter"},
	"where":  {"", "$named", "$named", "WHERE $rows", "WHERE $filter", "WHERE k $op $k", "WHERE token(k) $op token($k)"},
	"limits": {"", "", "LIMIT $some", "PER PARTITION LIMIT $some", "PER PARTITION LIMIT $some LIMIT $some"},
	"order":  {"ORDER BY a", "ORDER BY a DESC"},
	"group":  {"GROUP BY k", "GROUP BY k, a", "GROUP BY k, a, b"},
	"shown":  {"*", "*", "v", "a, s", "m[$n], e[$n..], u.x", "writetime(v), writetime(s), writetime(m), maxwritetime(e), writetime(u)"},
	"totals": {"count(*)", "k, a, s, count(v), sum(v), min(b), max(s), avg(c)"},
	"read": {
		"JSON * FROM t $where $limits", "$shown FROM t $where $limits", "$shown FROM t $named $order $limits", "$totals FROM t $where",
		"$totals FROM t $where $group $limits", "$totals FROM t $named $group $order $limits",
		"DISTINCT k, s, z FROM t LIMIT $some", "DISTINCT k FROM t WHERE s $op $n", "k, s FROM t $where $limits",
	},

	"key":   {"k = 0 AND a = $n"},
	"equal": {"=", "!="},
	"holds": {
		"v $equal $value", "v $op $n", "v IN ($value, $n)", "e CONTAINS $n", "e $equal {$n}", "e $op {$n, $n}", "e $equal {}", "m[$n] $equal $value", "m[$n] $op $n",
		"m CONTAINS KEY $n", "m CONTAINS $n", "m $op {$n: $n}", "l[$n] $equal $value", "l $op [$n, $n]", "l IN ([], [$n])", "u.x $equal $value", "u $op {x: $n}", "$static",
	},
	"static": {"s $equal $value", "s $op $n", "z CONTAINS $n", "z $equal null"},
	"if":     {"IF EXISTS", "IF v != null AND $holds", "IF v != null AND $holds AND $holds"},
	"single": {
		"INSERT INTO t (k, a, v) VALUES (0, $n, $n) IF NOT EXISTS", "INSERT INTO t (k, a, v, s, l) VALUES (0, $n, $n, $value, [$n]) IF NOT EXISTS",
		"UPDATE t SET $change WHERE $key $if", "UPDATE t SET $change WHERE $key $if", "UPDATE t SET $change WHERE $key $if",
		"DELETE $part FROM t WHERE $key IF $holds", "DELETE FROM t WHERE $key IF $holds AND $holds", "DELETE FROM t WHERE $key IF EXISTS",
		"UPDATE t SET s = $value, z = z + {$n} WHERE k = 0 IF $static", "DELETE s, z FROM t WHERE k = 0 IF EXISTS",
		"UPDATE t SET s = $n WHERE $key IF v = $n", "INSERT INTO t (k, s) VALUES (0, $n) IF NOT EXISTS",
	},
	"plain":       {"", "$single", "INSERT INTO t (k, a, v) VALUES (0, $n, $n)", "DELETE FROM t WHERE k = 0 AND a $above 2", "UPDATE t SET s = $n WHERE k = 0"},
	"conditional": {"$single", "$single", "BEGIN BATCH $single $plain APPLY BATCH"},
}

var symbol = regexp.MustCompile(`\$[a-z]+|@`)

// expand makes a statement. @ becomes a timestamp near now.
func expand(r *rand.Rand, text string, now int) string {
	return symbol.ReplaceAllStringFunc(text, func(name string) string {
		if name == "@" {
			return fmt.Sprint(now + r.IntN(4))
		}
		choices := grammar[name[1:]]
		return expand(r, choices[r.IntN(len(choices))], now)
	})
}

// randomStatements write and read a table. Eight seeds have all orders of its clustering columns.
func randomStatements(seed int) string {
	r, way := rand.New(rand.NewPCG(2, uint64(seed))), []string{"ASC", "DESC"}
	all := []string{"CREATE TYPE pair (x int, y int)", fmt.Sprintf(`CREATE TABLE t (k int, a int, b int, c int, s int STATIC, z set<int> STATIC,
		v int, e set<int>, m map<int, int>, l list<int>, u pair, PRIMARY KEY (k, a, b, c))
		WITH CLUSTERING ORDER BY (a %s, b %s, c %s)`, way[seed&1], way[seed>>1&1], way[seed>>2&1])}
	for i := range 200 {
		all = append(all, expand(r, "$write; SELECT $read ALLOW FILTERING", i/10))
	}
	return strings.Join(all, ";\n")
}

// randomConditions write a table with conditions, whose results show its rows. Rows are made only
// by INSERT: for the first row of a partition, Cassandra overlooks the others in some results.
func randomConditions(seed int) string {
	r := rand.New(rand.NewPCG(3, uint64(seed)))
	all := []string{"CREATE TYPE pair (x int, y int)", fmt.Sprintf(`CREATE TABLE t (k int, a int, s int STATIC, z set<int> STATIC,
		v int, e set<int>, m map<int, int>, l list<int>, u pair, PRIMARY KEY (k, a)) WITH CLUSTERING ORDER BY (a %s)`, []string{"ASC", "DESC"}[seed&1])}
	for range 300 {
		all = append(all, expand(r, "$conditional", 0))
	}
	return strings.Join(append(all, "SELECT * FROM t"), ";\n")
}
