package cql

import (
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

func TestBulkRequestsTakeTurnsAndLetSmallOnesPass(t *testing.T) {
	const bytes = 3 << 20
	value := make([]byte, bytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value) // it never fails
	tune := func(c *Config) {
		c.FrameBytes = bytes + 100
		c.MemoryBytes = 5 << 20
	}
	withDoor(t, tune, func(t *testing.T, d *door) {
		small, began := d.connect(driver.Options{}), time.Now()
		var large sync.WaitGroup
		for _, o := range []driver.Options{{}, {Version: 4}, {Version: 4, Compression: wire.LZ4}} {
			c := d.connect(o)
			large.Go(func() {
				if _, err := c.Do(t.Context(), driver.Query("sleep 2s", value)); err != nil {
					t.Errorf("%+v: %v", o, err)
				}
			})
		}
		time.Sleep(time.Second)
		want(t, "a small request", d.ask(small, "who", value[:1<<20]), "@")
		want(t, "seconds until its response", time.Since(began)/time.Second, 1)
		large.Wait()
		want(t, "seconds for three, one at a time", time.Since(began)/time.Second, 6)

		_, err := small.Do(t.Context(), driver.Query("who", value, value[:200]))
		if err == nil || !strings.Contains(err.Error(), "limits.cql_row_bytes") {
			t.Errorf("beyond the limit: %v", err)
		}
		want(t, "bytes still held", d.bulkRequests.Load().Used, 0)
	})
}
