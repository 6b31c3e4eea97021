package antientropy

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
)

// everyRange lists them.
func everyRange() (ids []token.RangeID) {
	for id := range token.RangeID(token.Ranges) {
		ids = append(ids, id)
	}
	return ids
}

// long leaves a long test out of the short run, which looks for races: its steps follow
// one another.
func long(t *testing.T) {
	if testing.Short() {
		t.Skip("the short run looks for races; here one step follows another")
	}
}

// stored is what a node has on disk of all tables, by key: of some ranges, or of all.
func (n *node) stored(tb testing.TB, ids ...token.RangeID) map[string][]byte {
	tb.Helper()
	all := map[string][]byte{}
	if len(ids) == 0 {
		ids = everyRange()
	}
	n.walk(tb, ids, func(key, fragment []byte, _ record.Digest, _ bool) { all[string(key)] = bytes.Clone(fragment) })
	return all
}

// visible is what a reader sees now, by key.
func (n *node) visible(tb testing.TB, ids ...token.RangeID) map[string]string {
	tb.Helper()
	all, seen := n.stored(tb, ids...), map[string]string{}
	for key, fragment := range all {
		k, err := record.ParseKey([]byte(key))
		if err != nil {
			tb.Fatal(err)
		}
		if k.Space == record.SpaceHeads {
			continue
		}
		var h record.Head
		if stored, ok := all[string(record.AppendHeadOf(nil, k.Table, record.PartitionOf([]byte(key), k.Suffix)))]; ok {
			if err := record.DecodeHead(stored, &h); err != nil {
				tb.Fatal(err)
			}
		}
		var r record.Row
		if err := record.DecodeRow(fragment, &r); err != nil {
			tb.Fatal(err)
		}
		if r.Visible(h.ShadowAt(k.Suffix), time.Now().Unix()) {
			seen[key] = fmt.Sprint(r)
		}
	}
	return seen
}

// purgeable counts keys that say something besides what a reader sees.
func (n *node) purgeable(tb testing.TB) (keys int) {
	tb.Helper()
	seen := n.visible(tb)
	for key, fragment := range n.stored(tb) {
		var r record.Row
		if _, live := seen[key]; live && record.DecodeRow(fragment, &r) == nil && fmt.Sprint(r) == seen[key] {
			continue
		}
		keys++
	}
	return keys
}

// history makes a random fragment as a client's write of now.
func history(rng *rand.Rand) []byte {
	now := time.Now()
	ts, seconds := now.UnixMicro(), now.Unix()
	partition := fmt.Sprint("p", rng.IntN(8))
	row := record.Row{}
	switch rng.IntN(8) {
	case 0:
		row.Deletion = record.Deletion{Timestamp: ts, Seconds: seconds}
	case 1:
		row.Cells = []record.Cell{{Column: kit.Column, Timestamp: ts, Tombstone: true, Expiry: seconds}}
	case 2:
		row.Cells = []record.Cell{{Column: kit.Column, Timestamp: ts, TTL: 5, Expiry: seconds + 5, Value: []byte("a value that is longer than its hash")}}
	case 3:
		d := record.Deletion{Timestamp: ts, Seconds: seconds}
		if rng.IntN(2) == 0 {
			return kit.Rows.HeadEntry(partition, record.Head{Deletion: d})
		}
		from := 1 + rng.IntN(20)
		return kit.Days.HeadEntry(partition, record.Head{Ranges: []record.RangeTombstone{{
			Start: kit.Days.Suffix(from), End: kit.Days.Suffix(from + rng.IntN(5) + 1), Deletion: d,
		}}})
	default:
		row.Liveness = record.Liveness{Timestamp: ts}
		row.Cells = []record.Cell{{Column: kit.Column, Timestamp: ts, Value: []byte(fmt.Sprint("v", rng.IntN(3)))}}
	}
	if rng.IntN(2) == 0 {
		return record.AppendEntry(nil, kit.Rows.Key(partition, rng.IntN(20)), row.Append(nil))
	}
	return record.AppendEntry(nil, kit.Days.Key(partition, 1+rng.IntN(25)), row.Append(nil))
}

// TestPurge: after any history, whoever missed what, a reader sees the same for
// ever; and in the end nothing else is stored on any replica, and all is quiet.
func TestPurge(t *testing.T) {
	long(t)
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				rng := rand.New(rand.NewPCG(seed, 2))
				c := newCluster(t, 1+int(seed%3), func(cfg *Config) { cfg.PieceRows = 1 + rng.IntN(50) })
				for range 150 + rng.IntN(150) {
					time.Sleep(time.Duration(rng.IntN(200)) * time.Millisecond)
					fragment, all := history(rng), rng.IntN(3) == 0
					for i, n := range c.nodes {
						if all || rng.IntN(4) > 0 || i == 0 {
							n.apply(t, fragment)
						}
					}
				}
				c.run(t, 2*time.Minute)
				c.checkEqual(t)
				seen := c.nodes[0].visible(t)
				c.run(t, 40*time.Minute)
				for _, n := range c.nodes {
					if now := n.visible(t); !maps.Equal(now, seen) {
						t.Errorf("node %d shows other rows: %v, not %v", n.number, now, seen)
					}
					if left := n.purgeable(t); left > 0 {
						t.Errorf("node %d still stores %d keys that nobody sees", n.number, left)
					}
				}
				if len(c.nodes) > 1 {
					c.checkQuiet(t)
				}
			})
		})
	}
}

// TestFirstStage: while a member is away, nothing that others may need is dropped;
// but rows that a deletion hides go, and values that have expired shrink. Then its
// data comes back, hides nothing, and all of it goes.
func TestFirstStage(t *testing.T) {
	long(t)
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		away := true
		c.intercept = func(from, to int, _ string, _ []byte) error {
			if away && (from == 2 || to == 2) {
				return errors.New("it is away")
			}
			return nil
		}
		now := time.Now()
		old := kit.Rows.Entry("p1", 1, now.UnixMicro(), "old")
		c.nodes[2].apply(t, old)
		long := record.Row{Cells: []record.Cell{{Column: kit.Column, Timestamp: now.UnixMicro(), TTL: 60, Expiry: now.Unix() + 60, Value: make([]byte, 1000)}}}
		brief := record.AppendEntry(nil, kit.Rows.Key("p2", 1), long.Append(nil))
		deletion := kit.Rows.HeadEntry("p1", record.Head{Deletion: record.Deletion{Timestamp: now.UnixMicro() + 1, Seconds: now.Unix()}})
		for _, n := range c.nodes[:2] {
			n.apply(t, old)
			n.apply(t, deletion)
			n.apply(t, brief)
		}
		c.run(t, 2*time.Hour)
		for _, n := range c.nodes[:2] {
			all := n.stored(t)
			size := len(all[string(kit.Rows.Key("p2", 1))])
			if _, hidden := all[string(kit.Rows.Key("p1", 1))]; hidden || len(all) != 2 || size == 0 || size > 100 {
				t.Errorf("node %d stores %d keys, the hidden row %v, the expired one in %d bytes", n.number, len(all), hidden, size)
			}
			status := n.ae.Status()
			s := status.Purge
			if len(s.Blockers) != 1 || s.Blockers[0].Node != kit.Node(3) || time.Since(s.Blockers[0].Since) < 119*time.Minute || status.Waiting.Unix() != now.Unix() {
				t.Errorf("node %d: %+v", n.number, s)
			}
		}
		away = false
		c.run(t, 40*time.Minute)
		for _, n := range c.nodes {
			if all := n.stored(t); len(all) > 0 {
				t.Errorf("node %d still stores %d keys", n.number, len(all))
			}
			if s := n.ae.Status(); len(s.Purge.Blockers) > 0 || !s.Waiting.IsZero() || s.Purge.Fence.IsZero() {
				t.Errorf("node %d: %+v", n.number, s)
			}
		}
	})
}

// TestLostValuesComeBack: replicas of which each has only the hashes of some values that
// have not expired get them from the others; then all is quiet, also when they expire.
func TestLostValuesComeBack(t *testing.T) {
	long(t)
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		now := time.Now()
		const rows = 6
		fragment := func(i int, lost bool) []byte {
			value := fmt.Sprint("a value that is longer than its hash ", i)
			cell := record.Cell{Column: kit.Column, Timestamp: now.UnixMicro(), TTL: 3600, Expiry: now.Unix() + 3600, Value: []byte(value)}
			if sum := sha256.Sum256(cell.Value); lost {
				cell.Value, cell.Hashed = sum[:8], true
			}
			return record.AppendEntry(nil, kit.Rows.Key("p", i), (&record.Row{Cells: []record.Cell{cell}}).Append(nil))
		}
		for i := range rows {
			for _, n := range c.nodes {
				n.apply(t, fragment(i, i%3 == n.number))
			}
		}
		c.run(t, 5*time.Minute)
		for _, n := range c.nodes {
			if seen := n.visible(t); len(seen) != rows {
				t.Errorf("node %d has %d values of %d", n.number, len(seen), rows)
			}
		}
		c.checkEqual(t)
		c.checkQuiet(t)
		c.run(t, 2*time.Hour)
		for _, n := range c.nodes {
			if all := n.stored(t); len(all) > 0 {
				t.Errorf("node %d still stores %d keys", n.number, len(all))
			}
		}
	})
}

// send applies a group that was born at some time.
func (n *node) send(tb testing.TB, born time.Time, entries []byte) wire.Code {
	tb.Helper()
	done := make(verdicts, 1)
	n.Apply(kit.Node(1), wire.Group{Version: n.View().Version.Number, Born: hlc.FromTime(born), Count: 1, Entries: entries}, time.Time{}, done, 0)
	return (<-done).Code
}

// TestNothingComesBack: a write that was read or accepted before the purge of a
// deletion, as a hint, a delayed frame, a paused node's queue or a read repair hold
// it, finds a fence afterwards. Before, it finds the deletion.
func TestNothingComesBack(t *testing.T) {
	long(t)
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		began := time.Now()
		old := kit.Rows.Entry("p1", 1, began.UnixMicro(), "old")
		deletion := kit.Rows.HeadEntry("p1", record.Head{Deletion: record.Deletion{Timestamp: began.UnixMicro() + 1, Seconds: began.Unix()}})
		for _, n := range c.nodes[:2] {
			n.apply(t, old)
		}
		time.Sleep(time.Second)
		read := time.Now() // a repair that would bring node 2 the row
		time.Sleep(time.Second)
		c.nodes[0].apply(t, deletion)
		defer c.start(t)()
		time.Sleep(time.Minute)
		for _, n := range c.nodes {
			for _, born := range []time.Time{began, read} {
				if code := n.send(t, born, old); code != wire.OK {
					t.Errorf("before the purge: %v", code)
				}
			}
		}
		for range 60 {
			time.Sleep(time.Minute)
			gone := 0
			for _, n := range c.nodes {
				if len(n.stored(t)) == 0 {
					gone++
				}
			}
			for _, n := range c.nodes {
				if gone > 0 {
					for _, born := range []time.Time{began, read} {
						n.send(t, born, old) // refused where the deletion is gone
					}
				}
				if seen := n.visible(t); len(seen) > 0 {
					t.Fatalf("node %d shows %v, %d nodes have purged", n.number, seen, gone)
				}
			}
		}
		for _, n := range c.nodes {
			if left := len(n.stored(t)); left > 0 {
				t.Errorf("node %d still stores %d keys", n.number, left)
			}
		}
	})
}

// TestPurgeWaitsForComparisons: all members say how far they are, but one replica cannot
// be compared with the others, and has missed a deletion. That stays until it has it.
func TestPurgeWaitsForComparisons(t *testing.T) {
	long(t)
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		stuck := true
		c.intercept = func(from, to int, kind string, _ []byte) error {
			if stuck && (from == 2 || to == 2) && kind != message.Purge {
				return errors.New("it takes too long")
			}
			return nil
		}
		now := time.Now()
		old := kit.Rows.Entry("p1", 1, now.UnixMicro(), "old")
		deletion := kit.Rows.HeadEntry("p1", record.Head{Deletion: record.Deletion{Timestamp: now.UnixMicro() + 1, Seconds: now.Unix()}})
		for _, n := range c.nodes {
			n.apply(t, old)
			if n.number != 2 {
				n.apply(t, deletion)
			}
		}
		c.run(t, time.Hour)
		for _, n := range c.nodes[:2] {
			if len(n.stored(t)) == 0 {
				t.Errorf("node %d has purged a deletion that node 2 lacks", n.number)
			}
		}
		stuck = false
		c.run(t, 40*time.Minute)
		for _, n := range c.nodes {
			if all := n.stored(t); len(all) > 0 {
				t.Errorf("node %d still stores %d keys, and shows %d rows", n.number, len(all), len(n.visible(t)))
			}
		}
	})
}

// TestLateDeletion: a deletion that was held back for long as a hint reaches one
// replica. A repair that had read a row before then is refused where the deletion
// was purged, however late it comes: the purge waits for fences to pass its arrival.
func TestLateDeletion(t *testing.T) {
	long(t)
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2, nil)
		began := time.Now()
		old := kit.Rows.Entry("p1", 1, began.UnixMicro(), "old")
		c.nodes[0].apply(t, old)
		c.nodes[1].hints.floor = hlc.FromTime(began) - 1 // a counted hint somewhere holds all fences back
		c.run(t, time.Hour)
		read := time.Now() // nobody has the deletion yet
		time.Sleep(10 * time.Second)
		deletion := kit.Rows.HeadEntry("p1", record.Head{Deletion: record.Deletion{Timestamp: began.UnixMicro() + 1, Seconds: began.Unix()}})
		if code := c.nodes[0].send(t, began, deletion); code != wire.OK {
			t.Fatalf("the hint is refused: %v", code)
		}
		c.nodes[1].hints.floor = 0
		for range 60 {
			c.run(t, 20*time.Second)
			for _, n := range c.nodes {
				if len(n.stored(t)) == 0 && n.send(t, read, old) != wire.Fenced {
					t.Fatalf("node %d has purged and takes what was read before", n.number)
				}
			}
		}
		for _, n := range c.nodes {
			if left := len(n.stored(t)); left > 0 {
				t.Errorf("node %d still stores %d keys", n.number, left)
			}
		}
	})
}

// TestPointsSurviveARestart: what was purged before it is compared as purged after
// it, and brings nothing back.
func TestPointsSurviveARestart(t *testing.T) {
	long(t)
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2, nil)
		now := time.Now()
		for _, n := range c.nodes {
			n.apply(t, kit.Rows.Entry("p1", 1, now.UnixMicro(), "old"))
			n.apply(t, kit.Rows.HeadEntry("p1", record.Head{Deletion: record.Deletion{Timestamp: now.UnixMicro() + 1, Seconds: now.Unix()}}))
		}
		a := c.nodes[0]
		id := rangeOf("p1")
		// With only one horizon risen, a session is due: see TestRestartBetweenTwoHorizons.
		c.until(t, time.Hour, func() bool { return min(a.ae.Horizon(id), c.nodes[1].ae.Horizon(id)) >= now.Unix() })
		horizon, fence := a.ae.Horizon(id), a.Fence.At()
		if horizon < now.Unix() || fence == 0 {
			t.Fatalf("horizon %d, fence %d", horizon, fence)
		}
		a.close(t)
		c.open(t, a)
		a.alone(t, 5*time.Second)
		if got := a.ae.Horizon(id); got != horizon || a.Fence.At() < fence {
			t.Errorf("horizon %d, fence %d after the restart", got, a.Fence.At())
		}
		c.run(t, 20*time.Minute)
		for _, n := range c.nodes {
			if left := len(n.stored(t)); left > 0 {
				t.Errorf("node %d still stores %d keys", n.number, left)
			}
		}
		if c.calls[message.Rows] > 0 {
			t.Errorf("%d calls for rows although both have purged the same", c.calls[message.Rows])
		}
	})
}
