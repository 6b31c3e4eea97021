package sim

import (
	"fmt"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// scan pages through a built-in table, by some nodes in turns, and counts each partition's rows.
func (o *outage) scan(table string, level quorum.Level, between func(), through ...int) map[string]int {
	o.t.Helper()
	rows := map[string]int{}
	q := coordinator.ScanRequest{First: token.Min, Last: token.Max, MaxRows: 13, Options: coordinator.ReadOptions{Level: level}}
	for i, more := 0, true; more; i++ {
		n := o.node(through[i%len(through)])
		q.Table = n.View().TableNamed("dunlin", table)
		page, err := n.Coordinator().Scan(o.t.Context(), &q)
		if err != nil {
			o.t.Fatalf("page %d: %v", i, err)
		}
		for _, p := range page.Partitions {
			rows[string(p.Key)] += len(p.Rows)
		}
		q.After, more = page.End, page.More
		between()
	}
	return rows
}

// setKeys writes or deletes the keys whose numbers are multiples of one, and notes in want what there is then.
func (o *outage) setKeys(kind OpKind, every int, want map[string]int) {
	o.t.Helper()
	for i := 0; i < 60; i += every {
		op := o.must(Op{Kind: kind, Key: fmt.Sprint("k", i), Value: "v", Level: "quorum", Stamped: true})
		key := string(record.AppendCompositeKey(nil, []byte("sim"), []byte(op.Key)))
		if want[key] = 1; kind == Delete {
			delete(want, key)
		}
	}
}

// TestScanRepairs: a replica has missed writes and deletions, and nothing but a scan brings them.
func TestScanRepairs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, mechanisms{readRepair: true})
		defer o.end()
		want := map[string]int{}
		o.setKeys(Put, 2, want)
		o.c.Stop(2)
		o.setKeys(Put, 3, want)
		o.setKeys(Delete, 4, want)
		o.c.Start(2)
		o.awaitAlive()
		if maps.Equal(o.scan("kv", quorum.One, func() {}, 2), want) {
			t.Fatal("it has missed nothing")
		}
		for _, level := range []quorum.Level{quorum.Quorum, quorum.One} {
			if got := o.scan("kv", level, func() {}, 2); !maps.Equal(got, want) {
				t.Errorf("at %s: %v", level, got)
			}
		}
	})
}

// TestScansWhileNodesComeAndGo: each row comes once and no page fails, in all steps of a join
// and when a node dies between two pages.
func TestScansWhileNodesComeAndGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newGrowingOf(t, 5, 4, alike)
		defer o.end()
		want, phases := map[string]int{}, map[ring.Phase]bool{}
		o.setKeys(Put, 1, want)
		o.setKeys(Delete, 4, want)
		check := func(between func()) {
			t.Helper()
			if got := o.scan("kv", quorum.Quorum, between, 0, 1, 2); !maps.Equal(got, want) {
				t.Fatalf("%d keys of %d: %v", len(got), len(want), got)
			}
		}
		o.endLosses() // a phase may be over in 70 ms, while a page waits 200 ms for a lost packet
		o.c.Enter(4)
		for began := time.Now(); o.members(0) < 5 || o.node(0).View().Ring.Change() != nil; {
			check(func() {
				time.Sleep(20 * time.Millisecond)
				if c := o.node(0).View().Ring.Change(); c != nil {
					phases[c.Phase] = true
				}
			})
			if time.Since(began) > 5*time.Minute {
				t.Fatal("the node does not join")
			}
		}
		if !phases[ring.Streaming] || !phases[ring.Flipped] {
			t.Errorf("pages were read only while %v", phases)
		}
		check(sync.OnceFunc(func() { o.c.Kill(3, true, 0) }))
	})
}

// TestScanMeetsDamage: the replica that is asked first has a damaged block, until that is mended.
func TestScanMeetsDamage(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.fillRotten("all", 0, rottenEvents)
		o.damage(map[int]int{0: 100})
		o.awaitAlive()
		if got := o.scan("events", quorum.One, func() { time.Sleep(2 * time.Second) }, 0); got[rotten] != rottenEvents {
			t.Errorf("%d of %d events", got[rotten], rottenEvents)
		}
		o.awaitWhole(10*time.Minute, 0)
	})
}
