package antientropy

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// TestMembersThatHang: members take as long as a call may to say how far they purge.
// The others are compared and repaired all the same.
func TestMembersThatHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 8, nil)
		c.intercept = func(_, _ int, kind string, _ []byte) error {
			if kind == message.Purge {
				time.Sleep(c.cfg.CallTimeout - time.Second)
			}
			return nil
		}
		c.nodes[0].apply(t, kit.Rows.Entry("p1", 1, time.Now().UnixMicro(), "only here"))
		c.run(t, time.Minute)
		for _, n := range c.nodes {
			if leaves, err := n.Leaves.InRange(t.Context(), rangeOf("p1")); err != nil || len(leaves) == 0 {
				t.Errorf("node %d lacks the row after a minute: %v, %v", n.number, leaves, err)
			}
		}
	})
}

// TestSlowPeer: the link to one peer is slow. That slows the comparison with it, but
// hardly the one with another peer, whether both are urgent or not.
func TestSlowPeer(t *testing.T) {
	const partitions, lan, wan = 60, time.Millisecond, 200 * time.Millisecond
	took := func(urgent bool, slow time.Duration) (fast time.Duration) {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 3, nil)
			a := c.nodes[0]
			for i := range partitions {
				a.apply(t, kit.Rows.Entry(fmt.Sprint("p", i), 1, 1, "v"))
			}
			c.intercept = func(from, to int, _ string, _ []byte) error {
				link := lan
				if from == 2 || to == 2 {
					link = slow
				}
				time.Sleep(link)
				return nil
			}
			if urgent {
				a.ae.Prioritize(Scope{})
			}
			verified := func(peer int) func() bool {
				return func() bool {
					for i := range partitions {
						if a.verified(rangeOf(fmt.Sprint("p", i)), peer).IsZero() {
							return false
						}
					}
					return true
				}
			}
			fast = c.until(t, time.Hour, verified(1))
			c.until(t, time.Hour, verified(2))
			c.checkEqual(t)
		})
		return fast
	}
	for _, urgent := range []bool{true, false} {
		before, fast := took(urgent, lan), took(urgent, wan)
		t.Logf("urgent %v: the fast peer is done after %s, beside a slow one after %s", urgent, before, fast)
		if fast > 3*before+time.Second {
			t.Errorf("urgent %v: one slow peer slows the comparison with another from %s to %s", urgent, before, fast)
		}
	}
}

// TestSchemaChangesDisturbNobody: 600 rows are missing; they come as fast while the catalog gets
// a new version every second.
func TestSchemaChangesDisturbNobody(t *testing.T) {
	took := func(every time.Duration) (all time.Duration) {
		bubble(t, func(cfg *Config) { *cfg = DefaultConfig() }, func(t *testing.T, c *cluster, a, b *node) {
			c.intercept = func(int, int, string, []byte) error { time.Sleep(time.Millisecond); return nil }
			for i := range 600 {
				a.apply(t, kit.Rows.Entry(fmt.Sprint("p", i), 1, 5, "v"))
			}
			version, last := uint64(1), time.Now()
			all = c.until(t, time.Hour, func() bool {
				if every > 0 && time.Since(last) >= every {
					version, last = version+1, time.Now()
					v := c.catalog.At(version).View()
					for _, n := range c.nodes {
						if err := n.Adopt(t.Context(), v); err != nil {
							t.Error(err)
						}
					}
				}
				c.mu.Lock()
				defer c.mu.Unlock()
				return c.rows >= 600
			})
		})
		return all
	}
	before, beside := took(0), took(time.Second)
	t.Logf("600 rows come after %s, and after %s with a new version every second", before, beside)
	if beside > before+2*time.Second {
		t.Errorf("schema changes hold 600 rows up from %s to %s", before, beside)
	}
}

// TestCopiesAreKnown: leaves that are copied whole are hashed on the way: none of their rows is
// read again, however long the copy takes, unless somebody else writes meanwhile. Rows that come together
// with heads are, but a node that joins gets the heads first.
func TestCopiesAreKnown(t *testing.T) {
	for _, c := range []struct {
		meanwhile bool          // somebody writes
		page      time.Duration // that a page takes
		joins     bool
	}{{}, {meanwhile: true}, {joins: true}, {joins: true, meanwhile: true}, {joins: true, page: 300 * time.Millisecond}} {
		meanwhile, slow, joins := c.meanwhile, c.page, c.joins
		bubble(t, func(cfg *Config) { cfg.AnswerBytes, cfg.Settle = 4<<10, 100*time.Millisecond }, func(t *testing.T, c *cluster, a, b *node) {
			rng := rand.New(rand.NewPCG(3, 9))
			if joins {
				c.secondJoins(t)
			}
			c.watchSums()
			for range 500 {
				entry := anything(rng)
				key, _, _, _ := record.NextEntry(entry)
				if space, _ := record.KeySpace(key); joins || space != record.SpaceHeads {
					a.apply(t, entry)
				}
			}
			late := kit.Rows.Entry("p1", 1000, 30, "late")
			c.intercept = func(from, _ int, kind string, _ []byte) error {
				if from == b.number && kind == message.Rows {
					time.Sleep(slow)
				}
				if meanwhile && from == b.number && kind == message.Rows {
					a.apply(t, late)
					b.apply(t, late)
				}
				return nil
			}
			b.ae.Prioritize(Scope{})
			b.alone(t, 5*time.Second+50*slow)
			clean, read := b.checkClean(t), b.counter(b.ae.metrics.rowsRead)
			if clean == 0 || !meanwhile && read > 0 {
				t.Errorf("written meanwhile %v, a page takes %s: %d leaves are known, after %d rows were read", meanwhile, slow, clean, read)
			}
			if testing.Short() {
				return // with leaves that settle so soon, the race detector takes minutes for the rest
			}
			c.run(t, 2*time.Minute)
			c.checkEqual(t)
			b.checkClean(t)
		})
	}
}

// secondJoins begins two nodes anew, of which the second is to get all ranges from the first.
func (c *cluster) secondJoins(t *testing.T) {
	v := kit.Cluster(t, kit.Members(1), 2, kit.Rows, kit.Days).Announce(ring.Plan{Join: []ring.Member{kit.Member(2)}}).Advance().View()
	for _, n := range c.nodes {
		n.close(t)
		n.view, n.fs = v, vfs.NewMem()
		c.open(t, n)
	}
}

// TestSourcesReadOnce: a node that joins has a little of most leaves, since clients write. Its source
// reads them once all the same, and gets what it lacks. A node that has much, as after a restart, compares.
func TestSourcesReadOnce(t *testing.T) {
	const partitions, rows = 20, 500
	for _, has := range []int{1, rows / 2} {
		bubble(t, func(cfg *Config) { cfg.AnswerBytes = 4 << 10 }, func(t *testing.T, c *cluster, a, b *node) {
			c.secondJoins(t)
			ranges := map[token.RangeID]bool{}
			for p := range partitions {
				partition, all := fmt.Sprint("p", p), make([][]byte, rows)
				for i := range all {
					all[i] = kit.Rows.Entry(partition, i, 1, "old")
				}
				a.apply(t, all...)
				b.apply(t, all[:has]...)
				b.apply(t, kit.Rows.Entry(partition, rows-1, 2, "newer"), kit.Rows.Entry(partition, rows, 2, "only here"))
				ranges[rangeOf(partition)] = true
			}
			for _, id := range slices.Sorted(maps.Keys(ranges)) {
				of := shared{b.view.Ring.PlacementName(0), id}
				if err := b.ae.converge(t.Context(), b.view, task{peer: &peer{id: a.id}, of: of, urgent: true}); err != nil {
					t.Fatal(err)
				}
			}
			c.checkEqual(t)
			if offered := a.counter(a.ae.metrics.rowsPulled); offered != 2*partitions {
				t.Errorf("with %d rows of each partition: the source has pulled %v", has, offered)
			}
			if pulled := b.counter(b.ae.metrics.rowsPulled); 100*int(pulled) > 101*partitions*(rows-has) {
				t.Errorf("with %d rows of each partition: %v were pulled", has, pulled)
			}
			if read := a.counter(a.ae.metrics.rowsRead); has == 1 && read > 1.2*partitions*rows {
				t.Errorf("the source has read %v rows of %d", read, partitions*rows)
			}
		})
	}
}

// TestOnlyTheJoinerHasARow: its coordinator has died before anybody else had it. The join ends all
// the same. Until then the joiner is no witness of what the range has.
func TestOnlyTheJoinerHasARow(t *testing.T) {
	bubble(t, nil, func(t *testing.T, c *cluster, a, b *node) {
		c.secondJoins(t)
		a.apply(t, kit.Rows.Entry("p", 1, 1, "old"))
		b.apply(t, kit.Rows.Entry("p", 2, 2, "only here"))
		of := shared{a.view.Ring.PlacementName(0), rangeOf("p")}
		if err := a.ae.converge(t.Context(), a.view, task{peer: &peer{id: b.id}, of: of}); reasonOf(err) != reasonBusy {
			t.Errorf("the source's own session: %v", err)
		}
		c.run(t, time.Minute)
		if c.checkEqual(t); b.verified(of.id, a.number).IsZero() {
			t.Error("the range has not come")
		}
	})
}

// A node whose records of leaves are damaged refuses each comparison of roots at once. Its peer must
// not ask again at the speed of the network, and must notice when the refusals end.
func TestRefusedComparisonIsNotRepeatedAtOnce(t *testing.T) {
	for _, reason := range []string{reasonCorrupt, reasonBusy, reasonStale} {
		bubble(t, func(cfg *Config) { *cfg = DefaultConfig() }, func(t *testing.T, c *cluster, a, b *node) {
			const refusing = 20 * time.Second
			ends := time.Now().Add(refusing)
			var refused atomic.Int64
			c.intercept = func(from, _ int, kind string, _ []byte) error {
				time.Sleep(10 * time.Millisecond)
				if kind != message.Roots || time.Now().After(ends) {
					return nil
				}
				if from == a.number {
					refused.Add(1)
				}
				return refusal(reason, "not now")
			}
			a.apply(t, kit.Rows.Entry("p1", 1, 1, "only here"))
			c.until(t, time.Hour, func() bool { return !a.verified(rangeOf("p1"), b.number).IsZero() })
			c.checkEqual(t)
			if n := refused.Load(); n < 2 || n > int64(refusing/again)+1 {
				t.Errorf("%s: %d comparisons were refused in %s", reason, n, refusing)
			}
		})
	}
}
