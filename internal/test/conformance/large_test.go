package conformance

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/internal/test/sim/network"
)

const largeTable = "CREATE TABLE t (k int, c int, v blob, s text, PRIMARY KEY (k, c))"

func largeValue(n int) []byte {
	value := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value[:n/2]) // it never fails
	return value
}

func insertLarge(k, c int, value []byte) *wire.Request {
	return driver.Query(fmt.Sprintf("INSERT INTO ks.t (k, c, v) VALUES (%d, %d, ?)", k, c), value)
}

// wantLarge wants all pages of a statement to have so many rows, each the value.
func wantLarge(t *testing.T, conn *driver.Conn, r *wire.Request, rows int, value []byte) {
	t.Helper()
	for response, err := range conn.Pages(t.Context(), r) {
		if err != nil {
			t.Errorf("%s: %v", r.Text, err)
			return
		}
		for _, got := range response.Result.(*wire.Rows).Values {
			rows--
			if !bytes.Equal(got, value) {
				t.Errorf("%s: another value, of %d bytes", r.Text, len(got))
			}
		}
	}
	if rows != 0 {
		t.Errorf("%s: %d rows are missing", r.Text, rows)
	}
}

func TestRowsOf16MiB(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		c.must(1, driver.Query(largeTable))
		value, conn := largeValue(16<<20), c.as("", "")
		framings := []driver.Options{{Version: 5}, {Version: 4, Compression: wire.LZ4}, {Version: 4}, {Version: 5, Compression: wire.LZ4}}
		if testing.Short() {
			framings = framings[:1]
		}
		for i, o := range framings {
			c.login = o
			framed, err := c.dial(endpoint{1, o.Version})
			c.check(err)
			defer framed.Close()
			insert, err := framed.Prepare(t.Context(), fmt.Sprintf("INSERT INTO ks.t (k, c, v) VALUES (%d, %d, ?)", i/2, i%2))
			c.check(err)
			_, err = framed.Do(t.Context(), driver.Execute(insert, value))
			c.check(err)
			wantLarge(t, framed, driver.Query(fmt.Sprintf("SELECT v FROM ks.t WHERE k = %d AND c = %d", i/2, i%2)), 1, value)
		}
		failsWithin(t, time.Second, conn, insertLarge(9, 0, make([]byte, 17<<20)), wire.CodeInvalid, "limits.cql_row_bytes")
		twice := driver.Query("UPDATE t SET v = ? WHERE k = 9 AND c IN (0, 1)", value[:9<<20])
		failsWithin(t, time.Second, conn, twice, wire.CodeInvalid, "limits.cql_row_bytes")
		builtin := driver.Query("INSERT INTO dunlin.kv (bucket, key, value) VALUES ('b', 'k', ?)", value[:2<<20])
		failsWithin(t, time.Second, conn, builtin, wire.CodeInvalid, "limits.value_bytes")
		if testing.Short() {
			return
		}

		wantLarge(t, conn, paged("SELECT v FROM t WHERE k = 0", 5000, nil), 2, value)
		wantLarge(t, conn, paged("SELECT v FROM t WHERE k IN (0, 1)", 5000, nil), 4, value)
		wantLarge(t, conn, paged("SELECT v FROM t", 5000, nil), 4, value)

		c.must(1, driver.Batch(wire.BatchLogged, insertLarge(2, 0, value[:8<<20]), insertLarge(3, 0, value[:8<<20])))
		wantLarge(t, conn, paged("SELECT v FROM t WHERE k IN (2, 3)", 5000, nil), 2, value[:8<<20])

		text := strings.Repeat("a", 16<<20)
		c.must(1, driver.Batch(wire.BatchUnlogged, driver.Query("INSERT INTO t (k, c, s) VALUES (4, 0, '"+text+"')")))
		wantLarge(t, conn, driver.Query("SELECT JSON s FROM t WHERE k = 4"), 1, []byte(`{"s": "`+text+`"}`))
	})
}

func TestLargeRowsReachEveryReplica(t *testing.T) {
	if testing.Short() {
		t.Skip("it moves hundreds of MiB")
	}
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.must(1, driver.Query(largeTable))
		value := largeValue(16 << 20)
		metric := func(node int, name string) int { return int(kit.Metric(t, c.machines[node-1].metrics, name)) >> 20 }
		whileThirdIsDown := func(k int) {
			c.hangUp(3)
			c.machines[2].stop()
			c.must(1, insertLarge(k, 0, value))
			time.Sleep(time.Second)
		}

		whileThirdIsDown(0)
		c.start(3)
		time.Sleep(5 * time.Second)
		if got := metric(1, "dunlin_hinted_replayed_bytes_total"); got != 16 {
			t.Errorf("%d MiB of hints were replayed", got)
		}

		whileThirdIsDown(1)
		c.hangUp(1)
		c.machines[0].stop() // with the hint
		c.start(3)
		conn, err := c.conn(endpoint{node: 3})
		c.check(err)
		wantLarge(t, conn, driver.Query("SELECT v FROM t WHERE k = 1"), 1, value)
		if got := metric(3, "dunlin_replica_applied_bytes_total"); got < 16 {
			t.Errorf("%d MiB were repaired", got)
		}
		c.start(1)

		for k := 2; k < 6; k++ {
			c.must(1, insertLarge(k, 0, value))
		}
		c.join()
		if got := metric(4, "dunlin_replica_applied_bytes_total"); got < 16 {
			t.Errorf("the new node has %d MiB", got)
		}
		all := paged("SELECT v FROM t", 5000, nil)
		all.Consistency = wire.All
		wantLarge(t, conn, all, 6, value)
	})
}

func TestLargeAndSmallRequestsDoNotRefuseEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistant(t, 1, 1, 1)
		d.net.SetProfile(address(1), address(2), &network.Profile{MinDelay: time.Millisecond, MaxDelay: time.Millisecond})
		value, clients := largeValue(16<<20), 4
		if testing.Short() {
			value, clients = value[:7<<20], 2
		}
		var large sync.WaitGroup
		defer large.Wait()
		for k := range clients {
			conn, err := d.dial(endpoint{node: 1})
			d.check(err)
			large.Go(func() {
				defer conn.Close()
				if _, err := conn.Do(t.Context(), insertLarge(1+k, 0, value)); err != nil {
					t.Errorf("client %d: %v", k, err)
				}
				wantLarge(t, conn, driver.Query(fmt.Sprint("SELECT v FROM ks.t WHERE c = 0 AND k = ", 1+k)), 1, value)
			})
		}
		for i := range 50 {
			d.must(1, insertLarge(0, i, value[:100]))
		}
	})
}
