package plan

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

func times(n int, text string) string { return strings.Repeat(","+text, n)[1:] }

func TestShortStatementsHaveSmallPlans(t *testing.T) {
	v := viewOf(t, `CREATE TYPE u (a int)`)
	for selector, want := range map[string]string{
		"(list<tuple<" + times(500, "duration") + ">>)([" + times(3000, "?") + "])": "terms",
		"{[1]: '" + strings.Repeat("x", 8000) + "'}[[" + times(3000, "?") + "]]":    "terms",
		"(u){a: ?, a: ?}": "Duplicate field",
	} {
		if _, err := planOf(v, "SELECT "+selector+" FROM kv"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: %v", selector, err)
		}
	}
}

func TestWhoComputesMuchHasToAsk(t *testing.T) {
	v := viewOf(t, `CREATE TABLE t (k int PRIMARY KEY, v text)`)
	numbers := "0"
	for i := range 2000 {
		numbers += fmt.Sprint(",", i)
	}
	long := "1." + strings.Repeat("1", 9000)
	for text, want := range map[string]string{
		"SELECT ((set<decimal>){" + numbers + "})[" + long + "..] FROM t":                           "time",
		"SELECT ((set<decimal>){" + numbers + "})[" + long + "] FROM t":                             "time",
		"UPDATE t SET v = ? WHERE k IN (" + numbers + ")":                                           "time",
		"SELECT to_json(" + strings.Repeat("{", 30) + "1" + strings.Repeat(": 1}", 30) + ") FROM t": "memory",
		"SELECT JSON " + strings.Repeat("{", 30) + "1" + strings.Repeat(": 1}", 30) + " FROM t":     "memory",
		"SELECT collection_sum((list<decimal>)([1e-9000, " + numbers + "])) FROM t":                 "digits",
	} {
		r, asked := newRun(wire.Value{Bytes: make([]byte, 64<<10)}), 0
		r.Allow = func(bytes int) error {
			if asked++; asked > 50 {
				return errors.New("time")
			} else if bytes > 1<<20 {
				return errors.New("memory")
			}
			return nil
		}
		if err := new(oneRow).run(must(planOf(v, text)), r, 1); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: %v", text, err)
		}
	}
}
