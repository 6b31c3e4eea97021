package antientropy

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/crashfs"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
)

// TestRestartDoesNotReadTheStore: what it reads of a dirty leaf does not follow the leaf's size.
func TestRestartDoesNotReadTheStore(t *testing.T) {
	long(t)
	for _, stored := range []int{2000, 20_000} {
		bubble(t, nil, func(t *testing.T, c *cluster, a, b *node) {
			s := &steady{cluster: c, t: t, stop: c.start(t)}
			defer func() { s.stop() }()
			write := func(count int) {
				var rows [][]byte
				for range count {
					s.next++
					rows = append(rows, rowOfOneDay(t, s.next))
				}
				a.apply(t, rows...)
				b.apply(t, rows...)
			}
			time.Sleep(15 * time.Second)
			for s.next < stored {
				write(500)
			}
			time.Sleep(time.Minute) // the leaf is hashed
			for range 70 {
				write(1)
				time.Sleep(time.Second)
			}
			before := b.counter(b.ae.metrics.rowsRead)
			s.restart(a, a.fs.(*crashfs.FS).CrashClone(vfs.CrashCloneCfg{}))
			restarted := time.Now()
			time.Sleep(time.Minute) // the leaf has settled
			read := s.rowsRead() - before
			t.Logf("%d rows were read of %d", read, s.next)
			if verified := a.verified(rangeOf(steadyPartition), 1); read > 1500 || verified.Before(restarted) {
				t.Errorf("too many, or the range was last verified at %s", verified)
			}
		})
	}
}

// rowOfOneDay is a row of a windowed table. All are in one leaf.
func rowOfOneDay(t *testing.T, number int) []byte {
	shape, partition := kit.Days.Shape(), []byte(steadyPartition)
	suffix, err := shape.AppendSuffix(nil, binary.BigEndian.AppendUint64(nil, uint64(kit.Day(1).UnixMilli())+uint64(number)))
	if err != nil {
		t.Fatal(err)
	}
	key, err := shape.AppendRowKey(nil, token.Of(partition), partition, suffix)
	if err != nil {
		t.Fatal(err)
	}
	return record.AppendEntry(nil, key, kit.Fragment(1, "text"))
}

// TestSavedCooldowns: they do not outlast damage or a larger budget, and never begin in the future.
func TestSavedCooldowns(t *testing.T) {
	now, leaf := time.Unix(1e9, 0), record.Leaf{Range: 3, Table: 4, Space: record.SpaceWindows, Window: 5}
	want := cooldown{began: now, rows: 1000, dropped: 2}
	b := cooldowns{leaf: want}.encode(now, 100)
	if got := decodeCooldowns(b, now, 100)[leaf]; got != want {
		t.Errorf("%+v", got)
	}
	if got := decodeCooldowns(b, now.Add(-time.Hour), 50)[leaf]; !got.began.Equal(now.Add(-time.Hour)) {
		t.Errorf("after the clock went back: %+v", got)
	}
	if len(decodeCooldowns(b, now, 101)) > 0 {
		t.Error("they outlast a larger budget")
	}
	for n := range b {
		if got := decodeCooldowns(b[:n], now, 100); len(got) > 0 {
			t.Errorf("%d of %d bytes are read as %v", n, len(b), got)
		}
	}
}

// TestTTLUnderSteadyWrites: a leaf is not read before anything has expired, and is purged afterwards.
func TestTTLUnderSteadyWrites(t *testing.T) {
	long(t)
	steadily(t, func(s *steady, _, _ *node) {
		const ttl = 600
		now, key := time.Now(), kit.Rows.Key(steadyPartition, 1e6)
		row := record.Row{Liveness: record.Live(now.UnixMicro(), ttl, now.Unix()+ttl)}
		for _, n := range s.nodes {
			n.apply(t, record.AppendEntry(nil, key, row.Append(nil)))
		}
		s.expectNoReads(5 * time.Minute)
		s.write(13 * time.Minute)
		for _, n := range s.nodes {
			if left := n.stored(t, rangeOf(steadyPartition))[string(key)]; left != nil {
				t.Errorf("node %d still stores %x", n.number, left)
			}
		}
	})
}

// TestDeletedPartitionDoesNotWaitForHashing: its range is the last of a pass that takes half an hour.
func TestDeletedPartitionDoesNotWaitForHashing(t *testing.T) {
	long(t)
	slow := func(cfg *Config) {
		cfg.Purge.Lag, cfg.Purge.Every, cfg.Purge.Pace = 30*time.Second, 20*time.Second, 30*time.Second
		cfg.BackgroundBytes = 100
	}
	bubble(t, slow, func(t *testing.T, c *cluster, a, b *node) {
		defer c.start(t)()
		time.Sleep(15 * time.Second)
		var partitions []string
		for p := range 100 {
			partitions = append(partitions, fmt.Sprint("p", p))
			var rows [][]byte
			for number := range 20 {
				rows = append(rows, kit.Rows.Entry(partitions[p], number, 1, "text"))
			}
			a.apply(t, rows...)
			b.apply(t, rows...)
		}
		time.Sleep(time.Minute)
		last := slices.MaxFunc(partitions, func(p, q string) int { return int(rangeOf(p)) - int(rangeOf(q)) })
		deletion := record.Deletion{Timestamp: time.Now().UnixMicro(), Seconds: time.Now().Unix()}
		for _, n := range c.nodes {
			n.apply(t, kit.Rows.HeadEntry(last, record.Head{Deletion: deletion}))
		}
		time.Sleep(8 * time.Minute)
		for _, n := range c.nodes {
			stored := n.stored(t, rangeOf(last))
			if stored[string(kit.Rows.HeadKey(last))] != nil || stored[string(kit.Rows.Key(last, 1))] != nil {
				t.Errorf("node %d still stores the partition", n.number)
			}
		}
	})
}

// TestFullDiskFreesDeletedPartition: the leaf has just been hashed, so it would have a cooldown of five minutes.
// With a backlog, its range is also the last of a pass that takes longer than that.
func TestFullDiskFreesDeletedPartition(t *testing.T) {
	for _, backlog := range []int{0, 100} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 1, nil)
			n, disk := c.nodes[0], &filling{FS: c.nodes[0].fs}
			var rows [][]byte
			for number := range 3000 {
				rows = append(rows, rowOfOneDay(t, number))
			}
			n.fs = disk
			n.close(t)
			c.open(t, n)
			n.apply(t, rows...)
			c.run(t, 40*time.Second)
			id := rangeOf(steadyPartition)
			if _, dirty := n.Leaves.Activity(id); dirty > 0 {
				t.Fatal("the leaf was not hashed")
			}

			n.ae.throttle.background = 40 << 10
			n.ae.hasher.id = id + 1
			for p := range backlog {
				rows = rows[:0]
				for number := range 2 {
					rows = append(rows, kit.Rows.Entry(fmt.Sprint("p", p), number, 1, strings.Repeat("x", 100<<10)))
				}
				n.apply(t, rows...)
			}
			disk.full.Store(true)
			defer c.start(t)()
			time.Sleep(30 * time.Second)
			deletion := record.Deletion{Timestamp: time.Now().UnixMicro(), Seconds: time.Now().Unix()}
			n.apply(t, kit.Days.HeadEntry(steadyPartition, record.Head{Deletion: deletion}))
			disk.crowded.Store(backlog == 0) // the delete was the last that had room
			time.Sleep(time.Minute)
			if left := len(n.stored(t, id)); left > 3 {
				t.Errorf("with a backlog of %d leaves, %d keys are still stored", backlog, left)
			}
		})
	}
}

// TestRoundDoesNotWaitForACooldown: a range has neither a baseline nor a root, since its leaf was written
// after it was hashed. Tombstone GC must not wait until the range has been deferred for five minutes.
func TestRoundDoesNotWaitForACooldown(t *testing.T) {
	bubble(t, nil, func(t *testing.T, c *cluster, a, b *node) {
		s := &steady{cluster: c, t: t, stop: c.start(t)}
		defer func() { s.stop() }()
		var rows [][]byte
		for s.next < 200 {
			s.next++
			rows = append(rows, rowOfOneDay(t, s.next))
		}
		for _, n := range c.nodes {
			n.apply(t, rows[1:]...)
		}
		time.Sleep(45 * time.Second) // the leaf is hashed, and no baseline is saved
		for _, n := range c.nodes {
			n.apply(t, rows[0])
		}
		s.restart(a, a.fs)
		time.Sleep(time.Minute)
		for _, n := range c.nodes {
			if age := n.ae.Status().Tables[0].OldestUnverified; age > 25*time.Second {
				t.Errorf("node %d has a range that was last verified %s ago", n.number, age)
			}
		}
	})
}
