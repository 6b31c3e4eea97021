package conformance

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

// No Cassandra that we can ask has NOT IN, so IN is the judge: NOT IN must remove just the rows that IN selects.
func TestNotInRemovesWhatInSelects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, r := newCluster(t, 1), rand.New(rand.NewPCG(1, 2))
		rows := func(where string) (all []string) {
			for _, row := range c.do("SELECT JSON k, a, b, c FROM t WHERE " + where + " ALLOW FILTERING") {
				all = append(all, string(row))
			}
			return all
		}
		c.do("CREATE TABLE t (k int, a int, b int, c int, v int, PRIMARY KEY (k, a, b, c)) WITH CLUSTERING ORDER BY (a ASC, b DESC, c ASC)")
		for v := range 3 {
			c.do(fmt.Sprintf("UPDATE t SET v = %d WHERE k IN (0, 1) AND a IN (0, 1, 2) AND b IN (0, 1, 2) AND c = %[1]d", v))
		}
		shapes := [][]string{ // what is selected, and what may be excluded from that
			{"k = 0", "a IN ($n, $n)", "(a, b) IN (($n, $n), ($n, $n))", "(a, b, c) IN (($n, $n, $n), ($n, $n, $n))", "v IN ($n)"},
			{"k = 0 AND (a, b) $above ($n, $n) AND (a, b, c) $below ($n, $n, $n)", "a IN ($n)", "(a, b) IN (($n, $n), ($n, $n))", "v IN ($n, $n)"},
			{"k = 1 AND a IN ($n, $n)", "b IN ($n, $n)", "(b, c) IN (($n, $n), ($n, $n))"},
			{"a BETWEEN $n AND $n", "a IN ($n)", "k IN ($n)", "b IN ($n)", "v IN ($n, $n)"},
		}
		for i := range 120 {
			shape := shapes[i%len(shapes)]
			where := expand(r, shape[0], 0)
			want := rows(where)
			for range 1 + r.IntN(3) {
				in := expand(r, shape[1+r.IntN(len(shape)-1)], 0)
				selector := in
				if strings.HasPrefix(in, "(b") { // a tuple cannot be a filter
					selector = "a IN (0, 1, 2) AND " + in
				}
				selected := rows(selector)
				want = slices.DeleteFunc(want, func(row string) bool { return slices.Contains(selected, row) })
				where += " AND " + strings.Replace(in, " IN ", " NOT IN ", 1)
			}
			if got := rows(where); !slices.Equal(got, want) {
				t.Fatalf("WHERE %s:\n got %v\nwant %v", where, got, want)
			}
		}
	})
}
