package conformance

import (
	"sync"
	"testing"
	"testing/synctest"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// Writes that arrive together share a write of the coordinator, but not their fates.
func TestEachOfManyWritesHasItsOwnAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		conn, err := c.conn(endpoint{1, wire.V4})
		c.check(err)
		_, err = conn.Do(t.Context(), driver.Query("CREATE TABLE t (k int, c int, s int STATIC, v int, PRIMARY KEY (k, c))"))
		c.check(err)
		p, err := conn.Prepare(t.Context(), "INSERT INTO t (k, c, s, v) VALUES (?, 0, 0, ?)")
		c.check(err)
		var all sync.WaitGroup
		for i := range int64(300) {
			all.Go(func() {
				n := types.FromInt64(types.Int, i)
				r := driver.Execute(p, n, n)
				switch i % 3 {
				case 1:
					r.Values[1].Bytes = n[:3] // it is found after the static row was made
				case 2:
					r.Consistency = wire.Three
				}
				if _, err := conn.Do(t.Context(), r); (err == nil) != (i%3 == 0) {
					t.Errorf("write %d: %v", i, err)
				}
			})
		}
		all.Wait()
		answer, err := conn.Do(t.Context(), driver.Query("SELECT count(*) FROM t"))
		c.check(err)
		if n := types.Int64(answer.Result.(*wire.Rows).Values[0]); n != 100 {
			t.Errorf("%d are stored, want 100", n)
		}
	})
}
