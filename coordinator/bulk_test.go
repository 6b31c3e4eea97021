package coordinator

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// TestBulkWriteToAHangingReplica: the replica is sent one window and delays nobody. Whether the
// write is given up or times out, all of it becomes hints, sent or not.
func TestBulkWriteToAHangingReplica(t *testing.T) {
	for name, timeout := range map[string]time.Duration{"given up": time.Hour, "timed out": time.Second} {
		synctest.Test(t, func(t *testing.T) {
			const rows = 12
			cl := newCluster(t, 3, 3, func(cfg *Config, _ *Env) { cfg.InFlightBytes = 4 << 20 })
			writer, slow := cl.nodes[0], cl.nodes[2]
			slow.behave(func(n *node) { n.hangs = true })
			res, err := writer.write(t, WriteOptions{Level: quorum.Quorum, Whole: true, Timeout: timeout}, func(w *Write) {
				for i := range rows {
					put(t, w, fmt.Sprint("p", i), 0, strings.Repeat("v", 500<<10))
				}
			})
			if err != nil || res.Err() != nil {
				t.Fatal(err, resErr(res))
			}
			slow.behave(func(n *node) {
				if n.applies != 2 {
					t.Errorf("%s: %d groups were sent, want the 2 that fit a window", name, n.applies)
				}
			})
			time.Sleep(2 * Patience)
			if _, err := writer.write(t, WriteOptions{Level: quorum.Quorum}, func(w *Write) { put(t, w, "next", 0, "v") }); err != nil {
				t.Fatal(err)
			}
			writer.behave(func(n *node) {
				if n.kept[slow.id] != rows {
					t.Errorf("%s: %d rows became hints, want %d", name, n.kept[slow.id], rows)
				}
			})
			time.Sleep(2 * time.Hour)
			if open := writer.coordinator.admission.Open(); open != 0 {
				t.Errorf("%s: %d writes are still open", name, open)
			}
		})
	}
}

// slowApplies are replicas that take 3 s for a write.
type slowApplies struct{ *replicas }

func (s slowApplies) Apply(to ring.NodeID, g *wire.Group, deadline time.Time, sink wire.Sink, tag uint32) uint32 {
	time.AfterFunc(3*time.Second, func() { s.replicas.Apply(to, g, deadline, sink, tag) })
	return 0
}

// TestBulkRepairHasMoreTime: a repair that outlasts Timeout succeeds if it is bulk, and only then.
func TestBulkRepairHasMoreTime(t *testing.T) {
	for _, scan := range []bool{false, true} {
		for _, size := range []int{100, bulk.Threshold + 1} {
			synctest.Test(t, func(t *testing.T) {
				r := newReplicas(t, 3, 3, nil)
				c := r.nodes[0].coordinator
				c.cfg.RowBytes = 2 * bulk.Threshold
				r.nodes[2].behave(func(n *node) { n.dead = true })
				res, err := r.nodes[0].write(t, WriteOptions{Level: quorum.Quorum}, func(w *Write) { put(t, w, "p", 0, strings.Repeat("v", size)) })
				if err != nil || res.Err() != nil {
					t.Fatal(err, resErr(res))
				}
				r.nodes[2].behave(func(n *node) { n.dead = false })
				c.env.Peers = slowApplies{r}
				err = readAtAll(t.Context(), c, scan)
				if (err == nil) != (size > bulk.Threshold) {
					t.Errorf("scan %v, %d bytes: %v", scan, size, err)
				}
				time.Sleep(time.Minute)
			})
		}
	}
}

func readAtAll(ctx context.Context, c *Coordinator, scan bool) (err error) {
	table := c.env.View().Table(kit.Rows.ID)
	options := ReadOptions{Level: quorum.All, Timeout: 2 * time.Second, BulkTimeout: 10 * time.Second}
	if scan {
		at := token.Of([]byte("p"))
		_, err = c.Scan(ctx, &ScanRequest{Table: table, First: at, Last: at, Options: options})
		return err
	}
	_, err = c.Read(ctx, &ReadRequest{Table: table, Partition: []byte("p"), Options: options})
	return err
}
