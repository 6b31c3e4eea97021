package conformance

import (
	"testing"
	"testing/synctest"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// TestAColumnThatCameBackIsShownWithItsType, also by a node at which the statement is new: a client
// may have prepared it elsewhere, when the column had another one.
func TestAColumnThatCameBackIsShownWithItsType(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		conn, err := c.conn(endpoint{1, wire.V4})
		c.check(err)
		for _, text := range []string{"CREATE TABLE t (k int PRIMARY KEY, u int, v int)", "ALTER TABLE t DROP v", "ALTER TABLE t ADD v varint"} {
			_, err := conn.Do(t.Context(), driver.Query(text))
			c.check(err)
		}
		for column, shown := range map[string]bool{"u": false, "v": true} {
			p, err := conn.Prepare(t.Context(), "SELECT "+column+" FROM t")
			c.check(err)
			r := driver.Execute(p)
			r.SkipMetadata = true
			answer, err := conn.Do(t.Context(), r)
			if c.check(err); answer.Result.(*wire.Rows).NoMetadata == shown {
				t.Errorf("the type of %s is shown: %v", column, !shown)
			}
		}
	})
}
