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
	"github.com/dunlindb/dunlin/internal/model/types"
)

func isApplied(r wire.Response) bool { return r.Result.(*wire.Rows).Values[0][0] == 1 }

// TestContendedBatches has clients of all nodes and protocol versions race for the versions of one
// partition, with BATCH requests of prepared statements. Each goes on from the row of its failure.
func TestContendedBatches(t *testing.T) {
	const clients, each = 6, 5
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.must(1, driver.Query("CREATE TABLE t (k int, c int, version int STATIC, log list<int> STATIC, PRIMARY KEY (k, c))"))
		c.must(1, driver.Query("INSERT INTO t (k, version) VALUES (0, 0) IF NOT EXISTS"))
		var all sync.WaitGroup
		for i := range clients {
			conn, err := c.dial(endpoint{node: 1 + i%3, version: 3 + i/2})
			c.check(err)
			defer conn.Close()
			advance, err := conn.Prepare(t.Context(), "UPDATE ks.t SET version = ?, log = log + ? WHERE k = 0 IF version = ?")
			c.check(err)
			all.Go(func() {
				for won, seen := 0, int64(0); won < each; {
					next := types.FromInt64(types.Int, seen+1)
					values := driver.Execute(advance, next, types.ListOf(types.Int).Join([][]byte{next}), types.FromInt64(types.Int, seen))
					insert := driver.Query("INSERT INTO ks.t (k, c) VALUES (0, ?)", next)
					r, err := conn.Do(t.Context(), &wire.Request{Op: wire.OpBatch, Consistency: wire.Quorum, Batch: []wire.Statement{values.Statement, insert.Statement}})
					switch {
					case err != nil:
						t.Error(err)
						return
					case isApplied(r):
						won++
						seen++
					default:
						seen = types.Int64(r.Result.(*wire.Rows).Values[3]) // after [applied], k and c
					}
				}
			})
		}
		all.Wait()

		var log []string
		for version := range clients * each {
			log = append(log, fmt.Sprint(version+1))
		}
		want := fmt.Sprintf("%[1]d | %[1]d | [%s]\n", len(log), strings.Join(log, ", "))
		if got := showRows(c.must(2, driver.Query("SELECT count(c), version, log FROM t WHERE k = 0")).Result.(*wire.Rows)); got != want {
			t.Errorf("got %swant %s", got, want)
		}
	})
}

// TestStaticConditionWinsOverTheRowsItWrites: a client whose clock is ahead has written one of them.
func TestStaticConditionWinsOverTheRowsItWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		c.must(1, driver.Query("CREATE TABLE t (k int, c int, version int STATIC, v text, PRIMARY KEY (k, c))"))
		c.must(1, driver.Query("INSERT INTO t (k, c, version, v) VALUES (0, 1, 1, 'first')"))
		ahead := time.Now().Add(c.offset + 4*time.Second).UnixMicro()
		c.must(1, driver.Query(fmt.Sprint("INSERT INTO t (k, c, v) VALUES (0, 5, 'plain') USING TIMESTAMP ", ahead)))
		const batch = "BEGIN BATCH UPDATE t SET version = 2 WHERE k = 0 IF version = 1; UPDATE t SET v = 'batch' WHERE k = 0 AND c = 5; APPLY BATCH"
		if !isApplied(c.must(1, driver.Query(batch))) {
			t.Fatal("it was not applied")
		}
		if got := texts(c.must(1, driver.Query("SELECT v FROM t WHERE k = 0 AND c = 5"))); got != "batch" {
			t.Errorf("the row has %q", got)
		}
		if got := showRows(c.must(1, driver.Query(batch)).Result.(*wire.Rows)); got != "false | 0 | 1 | 2\n" {
			t.Errorf("the failure shows %q, want the partition's first row", got)
		}
	})
}

// TestStaticConditionsBehindExpiredRows: these are more than a conditional write may hold in memory.
func TestStaticConditionsBehindExpiredRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		c.must(1, driver.Query("CREATE TABLE t (k int, c int, owner text STATIC, body blob, PRIMARY KEY (k, c))"))
		c.must(1, driver.Query("INSERT INTO t (k, c, owner) VALUES (0, 99, 'a')"))
		for i := range 24 {
			c.must(1, driver.Query(fmt.Sprintf("INSERT INTO t (k, c, body) VALUES (0, %d, ?) USING TTL 1", i), make([]byte, 1<<20)))
		}
		time.Sleep(2 * time.Second)
		for _, step := range [][2]string{
			{"UPDATE t SET owner = 'b' WHERE k = 0 IF owner = 'a'", "true\n"},
			{"UPDATE t SET owner = 'c' WHERE k = 0 IF owner = 'a'", "false | 'b'\n"},
			{"INSERT INTO t (k, owner) VALUES (0, 'c') IF NOT EXISTS", "false | 0 | 99 | 'b' | null\n"},
		} {
			if got := showRows(c.must(1, driver.Query(step[0])).Result.(*wire.Rows)); got != step[1] {
				t.Errorf("%s: %q, want %q", step[0], got, step[1])
			}
		}
	})
}

// TestConditionalResultsAlwaysHaveMetadata: their columns change with the outcome.
func TestConditionalResultsAlwaysHaveMetadata(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		c.must(1, driver.Query("CREATE TABLE t (k int PRIMARY KEY, v int)"))
		for version := 3; version <= 5; version++ {
			conn, err := c.conn(endpoint{1, version})
			c.check(err)
			p, err := conn.Prepare(t.Context(), fmt.Sprintf("INSERT INTO t (k) VALUES (%d) IF NOT EXISTS", version))
			c.check(err)
			for _, want := range []string{"[applied]", "[applied] | k | v"} {
				r := driver.Execute(p)
				r.SkipMetadata = true
				response, err := conn.Do(t.Context(), r)
				c.check(err)
				if rows := response.Result.(*wire.Rows); len(p.Columns) > 0 || rows.NewMetadataID != nil || showColumns(rows.Columns, false) != want {
					t.Errorf("version %d: prepared with %v, then %+v", version, p.Columns, rows)
				}
			}
		}
	})
}

// TestConditionalWritesThatGrow: a statement that needs a larger permit than its request suggests is applied once.
func TestConditionalWritesThatGrow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		c.must(1, driver.Query(largeTable))
		value := largeValue(200 << 10) // its JSON has twice as much
		if r := c.must(1, driver.Query("INSERT INTO t (k, c, s) VALUES (0, 0, to_json((blob)?)) IF NOT EXISTS", value)); !isApplied(r) {
			t.Error("it was not applied")
		}
		if got := texts(c.must(1, driver.Query("SELECT s FROM t"))); got != fmt.Sprintf(`"0x%x"`, value) {
			t.Errorf("%d bytes are stored", len(got))
		}
		tooLarge := driver.Query("INSERT INTO t (k, c, v) VALUES (0, 1, ?) IF NOT EXISTS", make([]byte, 5<<20))
		failsWithin(t, time.Second, c.as("", ""), tooLarge, wire.CodeInvalid, "A conditional write has a lower limit")
	})
}

// TestConditionalTimeouts: drivers tell by the write type whether the write has been decided.
func TestConditionalTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.must(1, driver.Query("CREATE TABLE t (k int PRIMARY KEY)"))
		for _, step := range []struct {
			silent int
			level  wire.Consistency
			want   wire.Error
		}{
			{3, wire.All, wire.Error{WriteType: wire.WriteSimple, Consistency: wire.All}},
			{2, wire.Quorum, wire.Error{WriteType: wire.WriteCAS, Consistency: wire.LocalSerial}},
		} {
			conn, err := c.conn(endpoint{node: 1})
			c.check(err)
			c.net.Block(address(step.silent), address(1))
			r := driver.Query(fmt.Sprintf("INSERT INTO t (k) VALUES (%d) IF NOT EXISTS", step.silent))
			r.Consistency, r.Serial = step.level, wire.LocalSerial
			_, err = conn.Do(t.Context(), r)
			got, ok := errors.AsType[*wire.Error](err)
			if !ok || got.Code != wire.CodeWriteTimeout || got.WriteType != step.want.WriteType || got.Consistency != step.want.Consistency {
				t.Errorf("without node %d: %#v", step.silent, err)
			}
		}
	})
}
