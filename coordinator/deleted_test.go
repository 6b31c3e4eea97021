package coordinator

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
)

// TestDeletedPartition: a partition of which much more was deleted than can be gone
// through in the time of a request is read page by page. Each page comes in
// time, and goes on where the last one ended.
func TestDeletedPartition(t *testing.T) {
	const looked, gone = 20, 500
	synctest.Test(t, func(t *testing.T) {
		r := newReplicas(t, 3, 3, func(c *replica.Config) { c.MaxLooked = looked })
		n, table := r.nodes[0], r.current().Table(kit.Rows.ID)
		write := func(change func(w *Write)) {
			t.Helper()
			res, err := n.write(t, WriteOptions{Level: quorum.All}, change)
			if err = errors.Join(err, resErr(res)); err != nil {
				t.Fatal(err)
			}
		}
		write(func(w *Write) {
			for i := range gone {
				put(t, w, "p", i, "old")
			}
		})
		write(func(w *Write) {
			tok := token.Of([]byte("p"))
			head := record.Head{Deletion: record.Deletion{Timestamp: int64(w.Timestamp()), Seconds: w.Born().Seconds()}}
			if _, err := w.Add(table, tok, table.Shape.AppendHeadKey(nil, tok, []byte("p")), head.Append(nil)); err != nil {
				t.Fatal(err)
			}
		})
		// One replica alone has the row that was written since. A quorum read shows it, and
		// so has to repair another, which had agreed with the first on what was deleted.
		others := func(dead bool) {
			for _, other := range r.nodes[1:] {
				other.behave(func(n *node) { n.dead = dead })
			}
		}
		others(true)
		res, err := n.write(t, WriteOptions{Level: quorum.One}, func(w *Write) { put(t, w, "p", gone, "new") })
		if err = errors.Join(err, resErr(res)); err != nil {
			t.Fatal(err)
		}
		others(false)

		const timeout = 2 * time.Second
		r.delay = 100 * time.Millisecond
		read := &ReadRequest{Table: table, Partition: []byte("p"), Options: ReadOptions{Level: quorum.Quorum, Timeout: timeout}}
		pages, rows := 0, 0
		for more := true; more; pages++ {
			result, err := n.coordinator.Read(t.Context(), read)
			if err != nil {
				t.Fatalf("page %d: %v", pages, err)
			}
			rows += len(result.Rows)
			read.Start, more = append(result.End, 0), result.More
		}
		if pages < 2 || pages > gone/looked || rows != 1 {
			t.Errorf("read %d rows in %d pages", rows, pages)
		}
		time.Sleep(r.delay) // the last questions end
	})
}
