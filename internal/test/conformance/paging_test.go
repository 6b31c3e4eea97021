package conformance

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

func paged(text string, size int, state []byte) *wire.Request {
	r := driver.Query(text)
	r.PageSize = size
	r.PagingState = state
	return r
}

func TestPagingStatesOfOtherStatements(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		for _, table := range []string{"t", "u"} {
			c.must(1, driver.Query("CREATE TABLE "+table+" (k int, c int, v text, PRIMARY KEY (k, c))"))
			for row := range 15 {
				c.must(1, driver.Query(fmt.Sprintf("INSERT INTO %s (k, c, v) VALUES (%d, %d, '%[2]d.%[3]d')", table, row/5, row%5)))
			}
		}
		conn, err := c.conn(endpoint{node: 2})
		c.check(err)
		next := func(from, text string) (wire.Response, error) {
			state := c.must(1, paged(from, 2, nil)).Result.(*wire.Rows).PagingState
			if state == nil {
				t.Fatalf("%s has one page", from)
			}
			return conn.Do(t.Context(), paged(text, 5000, state))
		}

		const one = "SELECT v FROM t WHERE k = 1"
		for text, want := range map[string]string{one + ";": "1.2 1.3 1.4", one + " LIMIT 3": "1.2", one + " AND c > 3": "1.4", one + " AND c < 1": ""} {
			if response, err := next(one, text); err != nil || texts(response) != want {
				t.Errorf("%s: %+v, %v; want %s", text, response.Result, err, want)
			}
		}
		for _, text := range []string{"SELECT v FROM t WHERE k = 2", "SELECT v FROM u WHERE k = 1", one + " ORDER BY c DESC", "SELECT count(*) FROM t"} {
			if response, err := next(one, text); err == nil {
				t.Errorf("%s goes on with %+v", text, response.Result)
			}
		}

		// Whatever the pair, the answer is Invalid, or the end of what the statement returns without a state.
		statements := []string{
			one, one + " ORDER BY c DESC", "SELECT v FROM t", "SELECT v FROM u", "SELECT v FROM t WHERE k IN (0, 2)",
			"SELECT v FROM t WHERE k = 2 AND c IN (0, 3, 4)", "SELECT v FROM t PER PARTITION LIMIT 3", "SELECT max(v) FROM t GROUP BY k",
			"SELECT v FROM t WHERE token(k) > token(1)", "SELECT v FROM t WHERE token(k) <= token(1)", "SELECT v FROM t WHERE c = 4 ALLOW FILTERING",
			"SELECT DISTINCT cast(k AS text) FROM t", "SELECT column_name FROM system_schema.columns",
		}
		for _, text := range append(statements, "SELECT min(v) FROM t", "SELECT v FROM t WHERE k IN (0, 1) ORDER BY c LIMIT 4") {
			all := texts(c.must(1, driver.Query(text)))
			for _, from := range statements {
				response, err := next(from, text)
				if told, ok := errors.AsType[*wire.Error](err); ok && told.Code == wire.CodeInvalid && from != text {
					continue
				}
				if err != nil {
					t.Errorf("%s with a state of %s: %v", text, from, err)
				} else if got := texts(response); !strings.HasSuffix(all, got) && !strings.Contains(text, "PER PARTITION") {
					t.Errorf("%s with a state of %s: %s, which does not end %s", text, from, got, all)
				}
			}
		}
	})
}
