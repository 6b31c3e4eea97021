package conformance

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// must sends a request to a node, and wants it to succeed.
func (c *cluster) must(node int, r *wire.Request) wire.Response {
	c.t.Helper()
	conn, err := c.conn(endpoint{node: node})
	c.check(err)
	response, err := conn.Do(c.t.Context(), r)
	if err != nil {
		c.t.Fatalf("%.80s: %v", r.Text, err)
	}
	return response
}

// texts joins the values of a result that has only text.
func texts(r wire.Response) string {
	return strings.Trim(fmt.Sprintf("%s", r.Result.(*wire.Rows).Values), "[]")
}

func (c *cluster) stamped(r *wire.Request, ahead time.Duration) *wire.Request {
	r.HasTimestamp = true
	r.Timestamp = time.Now().Add(c.offset + ahead).UnixMicro()
	return r
}

func TestAClientWhoseClockIsAheadKeepsItsOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.must(1, driver.Query("CREATE TABLE t (k int PRIMARY KEY, v text)"))
		insert := func(v string) *wire.Request { return driver.Query("INSERT INTO t (k, v) VALUES (1, '" + v + "')") }
		remove := func() *wire.Request { return driver.Query("DELETE FROM t WHERE k = 1") }
		other := driver.Query("INSERT INTO t (k) VALUES (2)")
		for i, step := range []struct {
			pause, ahead time.Duration
			request      *wire.Request
			want         string
		}{
			{0, 4900 * time.Millisecond, insert("z"), "z"},
			{0, 5500 * time.Millisecond, insert("y"), "y"},
			{0, 5500 * time.Millisecond, remove(), ""},
			{0, 5500 * time.Millisecond, insert("x"), "x"},
			{time.Second, 4900 * time.Millisecond, insert("w"), "w"}, // back under the limit
			{0, time.Hour, driver.Batch(wire.BatchLogged, remove(), other), ""},
			{0, time.Hour, driver.Batch(wire.BatchUnlogged, insert("v"), other), "v"},
			{0, time.Hour, driver.Batch(wire.BatchLogged, insert("u"), remove()), ""}, // one timestamp, so the tombstone wins
		} {
			time.Sleep(step.pause)
			response := c.must(1+i%3, c.stamped(step.request, step.ahead))
			if warned := len(response.Warnings) > 0; warned != (step.ahead > 5*time.Second) {
				t.Errorf("step %d: warnings %q", i, response.Warnings)
			}
			if got := texts(c.must(1, driver.Query("SELECT v FROM t WHERE k = 1"))); got != step.want {
				t.Errorf("step %d: %q, want %q", i, got, step.want)
			}
		}
		time.Sleep(5*time.Second + time.Millisecond)
		c.must(2, insert("a"))
		if got := texts(c.must(1, driver.Query("SELECT v FROM t WHERE k = 1"))); got != "a" {
			t.Errorf("after clock.max_skew, other clients' writes are still hidden: %q", got)
		}
	})
}

// The first write is held up, by a read of its list, until the second one has run.
func TestPipelinedWritesOfAClockThatIsAheadKeepTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.must(1, driver.Query("CREATE TABLE t (k int PRIMARY KEY, v text, l list<int>)"))
		c.must(1, driver.Query("UPDATE t SET l = [1] WHERE k = 1"))
		var pending sync.WaitGroup
		for _, text := range []string{
			"BEGIN BATCH UPDATE t SET l[0] = 2 WHERE k = 1; UPDATE t SET v = 'z' WHERE k = 1 APPLY BATCH",
			"UPDATE t SET v = 'a' WHERE k = 1",
		} {
			request := c.stamped(driver.Query(text), time.Hour)
			pending.Go(func() { c.must(1, request) })
			time.Sleep(2 * time.Microsecond)
		}
		pending.Wait()
		if got := texts(c.must(1, driver.Query("SELECT v FROM t WHERE k = 1"))); got != "a" {
			t.Errorf("%q has won", got)
		}
	})
}
