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
	"github.com/dunlindb/dunlin/internal/test/sim/network"
)

// distant is a connection to one of two nodes, which have a table t and are far apart.
type distant struct {
	*cluster
	*driver.Conn
}

const roundTrip = 350 * time.Millisecond

func newDistant(t *testing.T, partitions, rows, bytes int) distant {
	c := newCluster(t, 2)
	conn, err := c.conn(endpoint{1, wire.V5})
	c.check(err)
	_, err = conn.Do(t.Context(), driver.Query("CREATE TABLE t (k int, c int, v blob, PRIMARY KEY (k, c))"))
	c.check(err)
	for row := range rows {
		_, err = conn.Do(t.Context(), driver.Query(fmt.Sprintf("UPDATE t SET v = ? WHERE c = %d AND %s", row, keysBelow(partitions)), make([]byte, bytes)))
		c.check(err)
	}
	c.net.SetProfile(address(1), address(2), &network.Profile{MinDelay: roundTrip, MaxDelay: roundTrip})
	return distant{c, conn}
}

func keysBelow(n int) string {
	keys := make([]int, n)
	for i := range keys {
		keys[i] = i
	}
	return "k IN (" + listed(keys, ",") + ")"
}

func (d distant) firstPage(text string) (rows int, warnings string) {
	r := driver.Query(text)
	r.PageSize = 5000
	answer, err := d.Do(d.t.Context(), r)
	if err != nil {
		d.t.Errorf("%.40s: %v", text, err)
		return 0, ""
	}
	return answer.Result.(*wire.Rows).Len(), strings.Join(answer.Warnings, "\n")
}

// Applications that expect fewer rows than a page has never ask for a second one.
func TestAFirstPageIsWholeHoweverSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistant(t, 1, 50, 100<<10)
		for _, text := range []string{"SELECT * FROM t WHERE k = 0 LIMIT 30", "SELECT * FROM t LIMIT 30"} {
			if rows, warnings := d.firstPage(text); rows != 30 || warnings != "" {
				t.Errorf("%s: %d rows, %q", text, rows, warnings)
			}
		}
		if rows, warnings := d.firstPage("SELECT * FROM t"); rows != 41 || !strings.Contains(warnings, "more follow") {
			t.Errorf("beyond the bytes of a page: %d rows, %q", rows, warnings)
		}
	})
}

func TestALongINTakesFewRoundTrips(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistant(t, 300, 1, 1)
		var crowd sync.WaitGroup // which must give back what it takes
		for range 12 {
			crowd.Go(func() {
				if rows, _ := d.firstPage("SELECT * FROM t WHERE " + keysBelow(60)); rows != 60 {
					t.Errorf("%d of 60 rows", rows)
				}
			})
		}
		crowd.Wait()
		began := time.Now()
		rows, _ := d.firstPage("SELECT * FROM t WHERE " + keysBelow(300))
		if trips := int(time.Since(began) / roundTrip); rows != 300 || trips > 5 {
			t.Errorf("%d of 300 rows after %d round trips", rows, trips)
		}
	})
}
