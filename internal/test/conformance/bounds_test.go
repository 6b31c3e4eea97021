package conformance

import (
	"errors"
	"fmt"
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

const javaDriver = "Apache Cassandra Java Driver"

// as connects to the first node anew, with the names of a driver and an application.
func (c *cluster) as(name, application string) *driver.Conn {
	c.hangUp(1)
	c.login.Startup = wire.Startup{"DRIVER_NAME": name, "APPLICATION_NAME": application}
	conn, err := c.conn(endpoint{node: 1})
	c.check(err)
	return conn
}

// failsWithin wants a request to get an error that has some words, sooner than its client waits.
func failsWithin(t *testing.T, waits time.Duration, conn *driver.Conn, r *wire.Request, code wire.Code, words string) {
	t.Helper()
	began := time.Now()
	_, err := conn.Do(t.Context(), r)
	if told, ok := errors.AsType[*wire.Error](err); !ok || told.Code != code || !strings.Contains(told.Message, words) || time.Since(began) >= waits {
		t.Errorf("%.50s, after %s: %.400v", r.Text, time.Since(began), err)
	}
}

func TestTheNodeGivesUpBeforeTheDriver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistant(t, 1, 40, 100<<10)
		d.net.SetProfile(address(1), address(2), &network.Profile{MinDelay: time.Second, MaxDelay: time.Second})
		for _, text := range []string{"SELECT count(v) FROM t", "SELECT c FROM t WHERE k = 0 AND v = 0x01 ALLOW FILTERING"} {
			r := driver.Query(text)
			r.PageSize = 5000
			failsWithin(t, 2*time.Second, d.as(javaDriver, "timeout=2s"), r, wire.CodeReadTimeout, "timeouts.cql_statement (1.8s")
			failsWithin(t, 10*time.Second, d.as(javaDriver, ""), r, wire.CodeReadTimeout, "timeouts.cql_statement (9s")
			failsWithin(t, 10*time.Second, d.as("Apache Cassandra Python Driver", ""), r, wire.CodeReadTimeout, "timeouts.cql_statement (9s")
			for _, application := range []string{"Spark-Cassandra-Connector-1", "reports timeout=1m"} {
				_, err := d.as(javaDriver, application).Do(t.Context(), r)
				d.check(err)
			}
		}
		whole := driver.Query("SELECT * FROM t")
		whole.PageSize = 30
		failsWithin(t, 2*time.Second, d.as(javaDriver, "timeout=2s"), whole, wire.CodeReadTimeout, "raise")

		const insert = "INSERT INTO t (k, c) VALUES (1, 1)"
		hasty := d.as("", "timeout=500ms")
		answer, err := hasty.Do(t.Context(), &wire.Request{Op: wire.OpPrepare, Statement: wire.Statement{Text: []byte(insert)}})
		d.check(err)
		blind := &wire.Request{Op: wire.OpExecute, Consistency: wire.All}
		blind.ID, blind.MetadataID = answer.Result.(*wire.Prepared).ID, answer.Result.(*wire.Prepared).MetadataID
		for _, r := range []*wire.Request{blind, driver.Query(insert), driver.Query("BEGIN BATCH " + insert + "; DELETE FROM t WHERE k = 2 APPLY BATCH")} {
			failsWithin(t, 500*time.Millisecond, hasty, r, wire.CodeWriteTimeout, "(450ms")
		}
	})
}

func TestDefinitionsAreAnsweredInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.protect()
		conn, began := c.as(javaDriver, "timeout=2s"), time.Now()
		c.net.Block(address(1), address(3))
		// The driver waits a second before it reads the schema, and that counts.
		if _, err := conn.Do(t.Context(), driver.Query("CREATE TABLE t (k int PRIMARY KEY)")); err != nil || time.Since(began) > 700*time.Millisecond {
			t.Errorf("with a silent node, after %s: %v", time.Since(began), err)
		}
		c.net.Block(address(1), address(2))
		for _, text := range []string{"DROP TABLE t", "CREATE TABLE IF NOT EXISTS t (k int PRIMARY KEY)", "CREATE ROLE pilot"} {
			failsWithin(t, 2*time.Second, conn, driver.Query(text), wire.CodeUnavailable,
				`(a schema or role change needs 2 of the 3 voting nodes, but 1 responded in time: "dunlin status" shows whether any are down)`)
		}
	})
}

func TestWritesToTheSystemAreRefusalsLikeOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		c.protect()
		for _, text := range []string{"UPDATE system_auth.roles SET is_superuser = true WHERE role = 'me'", "DROP KEYSPACE system_auth"} {
			failsWithin(t, time.Second, c.as("", ""), driver.Query(text), wire.CodeUnauthorized, "system_auth")
		}
		if n := kit.Metric(t, c.machines[0].metrics, "dunlin_login_refusals_total", "denied"); n != 2 {
			t.Errorf("%v were counted and audited", n)
		}
	})
}

func TestAllNodesHaveARoleWhenItsStatementIsAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.protect()
		first := c.as("", "")
		far, err := c.conn(endpoint{node: 3})
		c.check(err)
		c.net.SetProfile(address(1), address(3), &network.Profile{MinDelay: 30 * time.Millisecond, MaxDelay: 30 * time.Millisecond})
		do := func(conn *driver.Conn, text string) {
			if _, err := conn.Do(t.Context(), driver.Query(text)); err != nil {
				t.Errorf("%s: %v", text, err)
			}
		}
		var all sync.WaitGroup
		for i := range 40 {
			all.Go(func() {
				do(first, fmt.Sprint("CREATE ROLE r", i))
				do(far, fmt.Sprint("LIST ROLES OF r", i))
			})
		}
		all.Wait()
		c.net.Block(address(1), address(3)) // and a node that was not told asks before it refuses
		c.net.SetProfile(address(2), address(3), &network.Profile{MinDelay: 100 * time.Millisecond, MaxDelay: 100 * time.Millisecond})
		do(c.as("", "timeout=100ms"), "CREATE ROLE late")
		do(far, "DROP ROLE late")
	})
}

func TestManyReadLongPagesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistant(t, 1, 60, 10<<10)
		var crowd sync.WaitGroup
		for range 50 {
			crowd.Go(func() {
				if rows, _ := d.firstPage("SELECT * FROM t WHERE k = 0"); rows != 60 {
					t.Errorf("%d of 60 rows", rows)
				}
			})
		}
		crowd.Wait()
	})
}

func TestRestrictionsThatNoReplicaTakesAreInvalid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		conn := c.as("", "")
		_, err := conn.Do(t.Context(), driver.Query("CREATE TABLE t (k int, c text, v text, PRIMARY KEY (k, c))"))
		c.check(err)
		in := func(column string, n int) *wire.Request {
			values := make([][]byte, n)
			for i := range values {
				values[i] = fmt.Appendf(nil, "%10000d", i)
			}
			return driver.Query("SELECT * FROM t WHERE "+column+" IN (?"+strings.Repeat(",?", n-1)+") ALLOW FILTERING", values...)
		}
		for column, fit := range map[string]int{"v": 360, "c": 180, "k = 0 AND c": 180} {
			_, err := conn.Do(t.Context(), in(column, fit))
			c.check(err)
			failsWithin(t, time.Second, conn, in(column, fit*5/4), wire.CodeInvalid, "split its IN lists")
		}
	})
}

func TestWritesThatArriveTogetherEndInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistant(t, 1, 1, 1)
		conn := d.as(javaDriver, "timeout=2s")
		insert := "INSERT INTO t (k, c, v) VALUES (1, 1, 0x" + strings.Repeat("00", 130<<10) + ")" // fills a shared write
		answer, err := conn.Do(t.Context(), &wire.Request{Op: wire.OpPrepare, Statement: wire.Statement{Text: []byte(insert)}})
		d.check(err)
		d.net.Block(address(1), address(2))
		var crowd sync.WaitGroup
		for range 30 {
			blind := &wire.Request{Op: wire.OpExecute, Consistency: wire.All}
			blind.ID, blind.MetadataID = answer.Result.(*wire.Prepared).ID, answer.Result.(*wire.Prepared).MetadataID
			crowd.Go(func() { failsWithin(t, 2*time.Second, conn, blind, wire.CodeWriteTimeout, "(1.8s") })
		}
		crowd.Wait()
	})
}

func TestPatientClientsLeavePlacesToOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistant(t, 1, 100, 100<<10)
		long := strings.Repeat(" ", 20<<10) // such a text takes a large place
		patient := d.as("", "reports timeout=2m")
		d.login.Startup = wire.Startup{"DRIVER_NAME": javaDriver, "APPLICATION_NAME": "timeout=2s"}
		other, err := d.dial(endpoint{node: 1})
		d.check(err)
		defer other.Close()
		var reports sync.WaitGroup
		defer reports.Wait()
		for range 8 { // as many as there are places; some are refused
			reports.Go(func() { _, _ = patient.Do(t.Context(), driver.Query("SELECT count(v) FROM t"+long)) })
		}
		_, err = patient.Do(t.Context(), driver.Query("SELECT v FROM t LIMIT 1")) // by then they have their places
		d.check(err)
		_, err = other.Do(t.Context(), driver.Query("SELECT key FROM system.local"+long))
		d.check(err)
	})
}
