package growth_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

const table = `CREATE TABLE ks.t (p int, a int, b int, v int, x int STATIC,
	m map<int, int>, s set<int>, l list<int>, f frozen<set<int>>, PRIMARY KEY (p, a, b))`

// afterWrites is a case that executes some writes n times each, and measures a read.
func afterWrites(name string, n int, read string, writes ...string) growthCase {
	return growthCase{name, n, func(c *cluster, n int) func() {
		c.cql(table)
		c.cql("INSERT INTO ks.t (p, a, b, v) VALUES (1, 1000000, 0, 0)")
		for _, write := range writes {
			c.each(n, write)
		}
		return func() {
			request := driver.Query(read)
			request.PageSize = 500
			c.do(request)
		}
	}}
}

const (
	insertRow   = "INSERT INTO ks.t (p, a, b, v) VALUES (1, ?, 0, 0)"
	deleteRange = "DELETE FROM ks.t WHERE p = 1 AND a = ?"
	oneRow      = " WHERE p = 1 AND a = 1000000 AND b = 0"
	overwrite   = "UPDATE ks.t SET v = ?" + oneRow
)

// BenchmarkGrowthData reads what many writes have left.
func BenchmarkGrowthData(b *testing.B) {
	run(b, 1, []growthCase{
		afterWrites("map-elements", 5000, "SELECT m FROM ks.t"+oneRow, "UPDATE ks.t SET m[?] = ?"+oneRow),
		afterWrites("set-elements", 5000, "SELECT s FROM ks.t"+oneRow, "UPDATE ks.t SET s = s + {?}"+oneRow),
		afterWrites("list-elements", 5000, "SELECT l FROM ks.t"+oneRow, "UPDATE ks.t SET l = l + [?]"+oneRow),
		afterWrites("set-churn", 2500, "SELECT s FROM ks.t"+oneRow, "UPDATE ks.t SET s = s + {?}"+oneRow, "UPDATE ks.t SET s = s - {?}"+oneRow),
		afterWrites("rows", 5000, "SELECT v FROM ks.t WHERE p = 1", insertRow),
		afterWrites("rows-reversed", 5000, "SELECT v FROM ks.t WHERE p = 1 ORDER BY a DESC", insertRow),
		afterWrites("rows-grouped", 5000, "SELECT a, count(*) FROM ks.t WHERE p = 1 GROUP BY a", insertRow),
		afterWrites("row-tombstones", 5000, "SELECT v FROM ks.t WHERE p = 1", "DELETE FROM ks.t WHERE p = 1 AND a = ? AND b = 0"),
		afterWrites("rows-and-range-tombstones", 5000, "SELECT v FROM ks.t WHERE p = 1", deleteRange, insertRow),
		afterWrites("rows-and-range-tombstones-scanned", 2000, "SELECT v FROM ks.t", deleteRange, insertRow),
		afterWrites("partitions", 5000, "SELECT v FROM ks.t", "INSERT INTO ks.t (p, a, b, v) VALUES (?, 0, 0, 0)"),
		afterWrites("partitions-distinct", 5000, "SELECT DISTINCT p FROM ks.t", "INSERT INTO ks.t (p, x) VALUES (?, 0)"),
		afterWrites("partition-tombstones", 5000, "SELECT v FROM ks.t", "DELETE FROM ks.t WHERE p = ?"),
		afterWrites("beside-rows", 5000, "SELECT v FROM ks.t"+oneRow, insertRow),
		afterWrites("beside-overwrites", 10_000, "SELECT v FROM ks.t"+oneRow, overwrite),
		afterWrites("beside-overwrites-sliced", 10_000, "SELECT v FROM ks.t WHERE p = 1", overwrite),
		afterWrites("beside-overwrites-reversed", 10_000, "SELECT v FROM ks.t WHERE p = 1 ORDER BY a DESC", overwrite),
		afterWrites("beside-static-overwrites", 10_000, "SELECT x, v FROM ks.t"+oneRow, "UPDATE ks.t SET x = ? WHERE p = 1"),
		afterWrites("beside-collection-overwrites", 5000, "SELECT s FROM ks.t"+oneRow, "UPDATE ks.t SET s = {?}"+oneRow),
		afterWrites("beside-range-tombstones", 20_000, "SELECT v FROM ks.t"+oneRow, deleteRange),
		afterWrites("beside-range-tombstones-sliced", 20_000, "SELECT v FROM ks.t WHERE p = 1 LIMIT 1", deleteRange),
	})
}

// BenchmarkGrowthQuorum reads two replicas, whose responses are compared.
func BenchmarkGrowthQuorum(b *testing.B) {
	run(b, 2, []growthCase{
		afterWrites("map-elements", 2000, "SELECT m FROM ks.t"+oneRow, "UPDATE ks.t SET m[?] = ?"+oneRow),
		afterWrites("rows-and-range-tombstones", 2000, "SELECT v FROM ks.t WHERE p = 1", deleteRange, insertRow),
		afterWrites("range-tombstones", 20_000, "SELECT v FROM ks.t WHERE p = 1 LIMIT 1", deleteRange),
		afterWrites("beside-range-tombstones", 20_000, "SELECT v FROM ks.t"+oneRow, deleteRange),
	})
}

// statement is a case that measures a statement with n copies of a pattern in the place of %s.
func statement(name string, n int, format, pattern, separator string, setup ...string) growthCase {
	return growthCase{name, n, func(c *cluster, n int) func() {
		c.cql(table)
		for _, write := range setup {
			c.each(n, write)
		}
		text := fmt.Sprintf(format, list(n, pattern, separator))
		return func() {
			request := driver.Query(text)
			request.PageSize = 100_000 // each page would send and plan the statement again
			c.do(request)
		}
	}}
}

// BenchmarkGrowthStatement sends statements with many parts.
func BenchmarkGrowthStatement(b *testing.B) {
	const unlogged, logged = "BEGIN UNLOGGED BATCH %s APPLY BATCH", "BEGIN BATCH %s APPLY BATCH"
	run(b, 1, []growthCase{
		statement("set-literal", 4000, "UPDATE ks.t SET s = {%s}"+oneRow, "#", ","),
		statement("map-literal", 2000, "UPDATE ks.t SET m = {%s}"+oneRow, "#:#", ","),
		statement("list-literal", 4000, "UPDATE ks.t SET l = [%s]"+oneRow, "#", ","),
		statement("frozen-literal", 4000, "UPDATE ks.t SET f = {%s}"+oneRow, "-#", ","),
		statement("json-elements", 4000, `INSERT INTO ks.t JSON '{"p": 1, "a": 1, "b": 1, "m": {%s}}'`, `"#":#`, ","),
		statement("element-assignments", 2000, "UPDATE ks.t SET %s"+oneRow, "m[#] = #", ","),
		statement("element-deletions", 2000, "DELETE %s FROM ks.t"+oneRow, "m[#]", ","),
		statement("element-selectors", 400, "SELECT %s FROM ks.t"+oneRow, "m[#]", ",", "UPDATE ks.t SET m[?] = ?"+oneRow),
		statement("list-removals", 2000, "UPDATE ks.t SET l = l - [%s]"+oneRow, "-1#", ",", "UPDATE ks.t SET l = l + [?]"+oneRow),
		statement("contains-filters", 200, "SELECT v FROM ks.t"+oneRow+" AND %s ALLOW FILTERING", "s CONTAINS #", " AND "),
		statement("in-partitions", 1000, "SELECT v FROM ks.t WHERE p IN (%s)", "#", ",", "INSERT INTO ks.t (p, a, b) VALUES (?, 0, 0)"),
		statement("in-rows", 2000, "SELECT v FROM ks.t WHERE p = 1 AND a IN (%s)", "#", ",", insertRow),
		statement("in-tuples", 1000, "SELECT v FROM ks.t WHERE p = 1 AND (a, b) IN (%s)", "(#, 0)", ",", insertRow),
		statement("in-filter", 2000, "SELECT v FROM ks.t WHERE v IN (%s) ALLOW FILTERING", "#", ",", "INSERT INTO ks.t (p, a, b, v) VALUES (1, ?, 0, ?)"),
		statement("in-scan", 1000, "SELECT v FROM ks.t WHERE a IN (%s) ALLOW FILTERING", "#", ",", "INSERT INTO ks.t (p, a, b) VALUES (?, ?, 0)"),
		statement("in-updates", 2000, "UPDATE ks.t SET v = 1 WHERE p = 1 AND b = 0 AND a IN (%s)", "#", ","),
		statement("in-range-deletions", 2000, "DELETE FROM ks.t WHERE p = 1 AND a IN (%s)", "#", ","),
		statement("batch-partitions", 500, unlogged, "INSERT INTO ks.t (p, a, b) VALUES (#, 0, 0)", ";"),
		statement("batch-logged", 500, logged, "INSERT INTO ks.t (p, a, b) VALUES (#, 0, 0)", ";"),
		statement("batch-rows", 500, unlogged, "INSERT INTO ks.t (p, a, b) VALUES (1, #, 0)", ";"),
		statement("batch-elements", 500, unlogged, "UPDATE ks.t SET m[#] = #"+oneRow, ";"),
		statement("batch-range-deletions", 500, unlogged, "DELETE FROM ks.t WHERE p = 1 AND a = #", ";"),
		{"batch-prepared", 2000, func(c *cluster, n int) func() {
			c.cql(table)
			p := c.prepare("UPDATE ks.t SET l = l + [?] WHERE p = ? AND a = 0 AND b = 0")
			round := 0
			return func() {
				round++
				all := slices.Repeat([]*wire.Request{driver.Execute(p, number(1), number(round))}, n)
				c.do(driver.Batch(wire.BatchUnlogged, all...))
			}
		}},
		{"bind-markers", 2000, func(c *cluster, n int) func() {
			c.cql(table)
			text := "SELECT v FROM ks.t WHERE p = 1 AND a IN (" + list(n, ":m#", ",") + ")"
			return func() { c.do(driver.Query(text, slices.Repeat([][]byte{number(1)}, n)...)) }
		}},
		{"columns", 100, func(c *cluster, n int) func() {
			c.cql("CREATE TABLE ks.wide (p int PRIMARY KEY, %s)", list(n, "c# int", ","))
			insert := c.job("INSERT INTO ks.wide (p, %s) VALUES (1, %s)", list(n, "c#", ","), list(n, "#", ","))
			return func() {
				insert()
				c.cql("SELECT JSON * FROM ks.wide WHERE p = 1")
			}
		}},
		{"type-fields", 100, func(c *cluster, n int) func() {
			c.cql("CREATE TYPE ks.u (%s)", list(n, "f# int", ","))
			c.cql("CREATE TABLE ks.typed (p int PRIMARY KEY, u u)")
			insert := c.job("INSERT INTO ks.typed (p, u) VALUES (1, {%s})", list(n, "f#: #", ","))
			return func() {
				insert()
				c.cql("SELECT JSON * FROM ks.typed WHERE p = 1")
			}
		}},
		{"beside-prepared-statements", 1000, func(c *cluster, n int) func() {
			c.cql(table)
			prepare := func() {
				n++
				c.prepare(fmt.Sprintf("SELECT v FROM ks.t WHERE p = %d", n))
			}
			for range n {
				prepare()
			}
			return prepare
		}},
	})
}

// definitions is a case that makes n of something, and measures some statements. In the
// pattern, # stands for a number.
func definitions(name string, n int, pattern string, job ...string) growthCase {
	return growthCase{name, n, func(c *cluster, n int) func() {
		c.protect()
		c.cql(table)
		c.define(n, pattern)
		return func() {
			for _, text := range job {
				c.cql("%s", text)
			}
		}
	}}
}

// BenchmarkGrowthSchema measures requests in a large schema.
func BenchmarkGrowthSchema(b *testing.B) {
	const (
		tables    = "CREATE TABLE ks.t# (p int PRIMARY KEY, v int)"
		keyspaces = "CREATE KEYSPACE k# WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}"
	)
	run(b, 1, []growthCase{
		definitions("tables-listed", 100, tables, "SELECT * FROM system_schema.columns"),
		definitions("tables-described", 100, tables, "DESCRIBE SCHEMA"),
		definitions("beside-tables-write", 100, tables, "UPDATE ks.t SET v = 1"+oneRow, "SELECT v FROM ks.t"+oneRow),
		definitions("beside-tables-ddl", 100, tables, "CREATE TABLE ks.one (p int PRIMARY KEY)", "DROP TABLE ks.one"),
		definitions("beside-keyspaces-ddl", 25, keyspaces, "CREATE TABLE ks.one (p int PRIMARY KEY)", "DROP TABLE ks.one"),
		definitions("beside-types-ddl", 25, "CREATE TYPE ks.u# (a int)", "CREATE TYPE ks.one (a int)", "DROP TYPE ks.one"),
		definitions("beside-users-ddl", 90, "CREATE ROLE r#", "CREATE ROLE one", "DROP ROLE one"),
		definitions("users-listed", 90, "CREATE ROLE r#", "LIST ROLES"),
		definitions("grants-listed", 90, "CREATE ROLE r#; GRANT SELECT ON ks.t TO r#; GRANT MODIFY ON KEYSPACE ks TO r#", "LIST ALL PERMISSIONS"),
	})
}
