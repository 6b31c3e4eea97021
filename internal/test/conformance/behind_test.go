package conformance

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

func TestANodeThatIsCutOffDeniesNoName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		other, err := c.conn(endpoint{node: 2})
		c.check(err)
		c.net.Block(address(2), address(1))
		c.net.Block(address(3), address(1))
		_, err = other.Do(t.Context(), driver.Query("CREATE TABLE t (k int PRIMARY KEY)"))
		c.check(err)
		const words = "too few nodes responded"
		prepare := &wire.Request{Op: wire.OpPrepare, Statement: wire.Statement{Text: []byte("SELECT * FROM t")}}
		// The time of the first client ends while the others are asked.
		for application, waits := range map[string]time.Duration{"timeout=100ms": 100 * time.Millisecond, "": 2 * time.Second} {
			conn := c.as("", application)
			for _, r := range []*wire.Request{prepare, driver.Query("DELETE FROM t WHERE k = 1"), driver.Query("DESCRIBE TABLE t"), driver.Query("USE port")} {
				failsWithin(t, waits, conn, r, wire.CodeUnavailable, words)
			}
			// Drivers ask for such tables when they connect.
			failsWithin(t, waits, conn, driver.Query("SELECT * FROM system.none"), wire.CodeInvalid, "does not exist")
		}
	})
}
