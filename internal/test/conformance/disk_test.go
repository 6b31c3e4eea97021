package conformance

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// filling is a disk that has as much free as the test says.
type filling struct {
	vfs.FS
	free atomic.Uint64
}

func (f *filling) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: f.free.Load(), TotalBytes: 1 << 30}, nil
}

// TestFullDisk: writes are refused in words and with a code that drivers can act on, deletions and
// their purge go on, and writes resume.
func TestFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		c.must(1, driver.Query("CREATE TABLE ks.t (k int PRIMARY KEY, l list<int>)"))
		second := c.machines[1]
		disk := &filling{FS: second.fs}
		disk.free.Store(250 << 20)
		second.stop()
		second.fs = disk
		c.start(2)
		time.Sleep(10 * time.Second)
		all := func(text string) *wire.Request {
			r := driver.Query(text)
			r.Consistency = wire.All
			return r
		}
		const insert = "INSERT INTO ks.t (k) VALUES (1)"
		for _, version := range []int{4, 5} {
			conn, err := c.conn(endpoint{node: 1, version: version})
			c.check(err)
			for text, code := range map[string]wire.Code{
				insert: wire.CodeOverloaded,
				"BEGIN BATCH " + insert + "; INSERT INTO ks.t (k) VALUES (2) APPLY BATCH": wire.CodeOverloaded,
				"UPDATE ks.t SET l = l + [1] WHERE k = 1":                                 wire.CodeWriteFailure,
			} {
				failsWithin(t, time.Second, conn, all(text), code, "A replica's disk is full")
			}
		}
		c.must(1, all("BEGIN BATCH DELETE FROM ks.t WHERE k = 1; DELETE FROM ks.t WHERE k = 2 APPLY BATCH"))
		fence := func() float64 { return kit.Metric(t, second.metrics, "dunlin_replica_fence_seconds") }
		time.Sleep(2 * time.Minute)
		before := fence()
		time.Sleep(3 * time.Minute)
		if fence() <= before {
			t.Error("a node whose disk is full holds back the purge")
		}
		disk.free.Store(1 << 30)
		time.Sleep(2 * time.Second)
		c.must(1, all(insert))
	})
}
