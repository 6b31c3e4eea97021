package antientropy

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/crashfs"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/storage"
)

// steady writes to one partition, and so to one leaf, without ever letting it settle.
type steady struct {
	*cluster
	t    *testing.T
	next int // row
	stop func()
}

const (
	steadyPartition = "p1"
	steadyStored    = 3000
)

// steadily runs a test of two nodes that have a large leaf, and have verified it by its sums.
func steadily(t *testing.T, test func(s *steady, a, b *node)) {
	quick := func(cfg *Config) {
		cfg.Purge.Lag, cfg.Purge.Every, cfg.Purge.Pace = 30*time.Second, 5*time.Second, 30*time.Second
		cfg.Deferrals = 12
	}
	bubble(t, quick, func(t *testing.T, c *cluster, a, b *node) {
		s := &steady{cluster: c, t: t, stop: c.start(t)}
		defer func() { s.stop() }()
		time.Sleep(15 * time.Second)
		for range steadyStored / 100 {
			var rows [][]byte
			for range 100 {
				rows = append(rows, s.row())
			}
			a.apply(t, rows...)
			b.apply(t, rows...)
		}
		s.write(40 * time.Second)
		test(s, a, b)
	})
}

func (s *steady) row() []byte {
	s.next++
	return kit.Rows.Entry(steadyPartition, s.next, time.Now().UnixMicro(), strings.Repeat(fmt.Sprint(s.next), 100))
}

// write writes a row a second to all nodes.
func (s *steady) write(d time.Duration) {
	for range d / time.Second {
		row := s.row()
		for _, n := range s.nodes {
			n.apply(s.t, row)
		}
		time.Sleep(time.Second)
	}
}

// restart stops a node and starts it on a file system. Both start anew to compare.
func (s *steady) restart(n *node, fs vfs.FS) {
	s.stop()
	n.close(s.t)
	n.fs = fs
	s.open(s.t, n)
	s.stop = s.start(s.t)
}

func (s *steady) rowsRead() (rows int) {
	for _, n := range s.nodes {
		rows += n.counter(n.ae.metrics.rowsRead)
	}
	return rows
}

// expectRepair writes on until both nodes call the range verified since now. As soon as one does,
// they must be equal. A little later no row is read any more.
func (s *steady) expectRepair() {
	s.t.Helper()
	began, id := time.Now(), rangeOf(steadyPartition)
	for verified := 0; verified < 2; s.write(5 * time.Second) {
		if time.Since(began) > 90*time.Second {
			s.t.Fatal("the range is not verified")
		}
		verified = 0
		for _, n := range s.nodes {
			if n.verified(id, 1-n.number).After(began) {
				verified++
			}
		}
		if verified > 0 && fmt.Sprint(s.nodes[0].visible(s.t, id)) != fmt.Sprint(s.nodes[1].visible(s.t, id)) {
			s.t.Fatal("the range is verified, but the replicas differ")
		}
	}
}

func (s *steady) expectNoReads(d time.Duration) {
	s.t.Helper()
	before := s.rowsRead()
	s.write(d)
	if read := s.rowsRead() - before; read > 0 {
		s.t.Errorf("%d rows were read in %s without a fault", read, d)
	}
	for _, n := range s.nodes {
		if age := n.ae.Status().Tables[0].OldestUnverified; age > 25*time.Second {
			s.t.Errorf("node %d has a range that was last verified %s ago", n.number, age)
		}
	}
}

// TestSteadyWritesAreNotRead: ranges are verified and the horizon advances, and no row is read for it.
func TestSteadyWritesAreNotRead(t *testing.T) {
	steadily(t, func(s *steady, a, _ *node) {
		began := time.Now()
		s.expectNoReads(4 * time.Minute)
		if horizon := a.ae.Horizon(rangeOf(steadyPartition)); horizon < began.Unix() || s.rowsRead() > 0 {
			s.t.Errorf("the horizon is at %d, the writes began at %d; %d rows were read", horizon, began.Unix(), s.rowsRead())
		}
	})
}

// TestWritesFromTheFirstMoment: replicas that began empty need no equal roots to trust their sums.
func TestWritesFromTheFirstMoment(t *testing.T) {
	bubble(t, func(*Config) {}, func(t *testing.T, c *cluster, _, _ *node) {
		s := &steady{cluster: c, t: t}
		s.write(time.Second)
		defer c.start(t)()
		s.write(40 * time.Second)
		s.expectNoReads(time.Minute)
	})
}

// TestUncountedRowsAreFound: sums say nothing of rows from before a restart, though they are equal.
func TestUncountedRowsAreFound(t *testing.T) {
	bubble(t, func(cfg *Config) { cfg.Deferrals = 3 }, func(t *testing.T, c *cluster, a, _ *node) {
		s := &steady{cluster: c, t: t, stop: func() {}}
		a.apply(t, s.row())
		s.restart(a, a.fs)
		defer s.stop()
		s.expectRepair()
	})
}

// TestFaultsUnderSteadyWrites: each is repaired before the range counts as verified, and then the
// sums take over again.
func TestFaultsUnderSteadyWrites(t *testing.T) {
	faults := map[string]func(s *steady, a, b *node){
		"lost on each side": func(s *steady, a, b *node) {
			a.apply(s.t, s.row())
			b.apply(s.t, s.row())
		},
		"late on one side": func(s *steady, a, _ *node) {
			if code := a.send(s.t, time.Now().Add(-25*time.Second), s.row()); code != wire.OK {
				s.t.Fatal(code)
			}
		},
		"twice on one side": func(s *steady, a, _ *node) {
			row := s.row()
			a.apply(s.t, row)
			a.apply(s.t, row)
		},
		"an old row is overwritten": func(s *steady, _, b *node) {
			b.apply(s.t, kit.Rows.Entry(steadyPartition, 7, time.Now().UnixMicro(), "newer"))
		},
		"lost, and the side that has it restarts": func(s *steady, a, _ *node) {
			a.apply(s.t, s.row())
			s.restart(a, a.fs)
		},
		"lost, and both restart": func(s *steady, a, b *node) {
			a.apply(s.t, s.row())
			s.restart(a, a.fs)
			s.restart(b, b.fs)
		},
		"verified rows are taken back": func(s *steady, _, b *node) {
			earlier := b.fs.(*crashfs.FS).CrashClone(vfs.CrashCloneCfg{})
			s.write(80 * time.Second)
			s.restart(b, earlier)
		},
	}
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			if name != "lost, and both restart" {
				long(t)
			}
			steadily(t, func(s *steady, a, b *node) {
				s.write(30 * time.Second) // baselines are saved
				fault(s, a, b)
				s.expectRepair()
				s.write(time.Minute)
				s.expectNoReads(30 * time.Second)
			})
		})
	}
}

// TestOnlyArrivalsAreRead: a lost write costs the rows that are still in memory, not the leaf.
func TestOnlyArrivalsAreRead(t *testing.T) {
	steadily(t, func(s *steady, a, _ *node) {
		a.apply(s.t, s.row())
		s.expectRepair()
		if read := s.rowsRead(); read == 0 || read >= 2*steadyStored {
			s.t.Errorf("%d rows were read; a single comparison of the whole leaf reads %d", read, 2*steadyStored)
		}
	})
}

// TestDroppedRowsEndTheBaseline: a replica that has dropped damaged rows trusts nothing that it
// has counted, even if the span was not filled again.
func TestDroppedRowsEndTheBaseline(t *testing.T) {
	long(t)
	steadily(t, func(s *steady, _, b *node) {
		s.write(30 * time.Second)
		if err := b.Quarantine.Filled(b.drop(s.t, steadyPartition)); err != nil {
			s.t.Fatal(err)
		}
		s.write(time.Minute) // the range has no baseline, and may yet settle
		s.expectRepair()
	})
}

// TestWritesOnTheirWayAreNotPulled: one replica is always a little behind. The session that repairs
// a lost write pulls nothing else, or it would cause the next one.
func TestWritesOnTheirWayAreNotPulled(t *testing.T) {
	long(t)
	steadily(t, func(s *steady, a, b *node) {
		a.apply(s.t, s.row())
		for range 600 {
			row, accepted := s.row(), time.Now()
			a.send(s.t, accepted, row)
			time.Sleep(130 * time.Millisecond)
			b.send(s.t, accepted, row)
		}
		if pulled := b.counter(b.ae.metrics.rowsPulled); pulled != 1 {
			s.t.Errorf("%d rows were pulled, one was lost", pulled)
		}
	})
}

// TestTombstonesUnderSteadyWrites: a deletion that one replica missed is repaired and purged on
// both. Then the leaf is left alone again.
func TestTombstonesUnderSteadyWrites(t *testing.T) {
	long(t)
	steadily(t, func(s *steady, a, _ *node) {
		deletion := record.Row{Deletion: record.Deletion{Timestamp: time.Now().UnixMicro(), Seconds: time.Now().Unix()}}
		key := kit.Rows.Key(steadyPartition, 7)
		a.apply(s.t, record.AppendEntry(nil, key, deletion.Append(nil)))
		s.expectRepair()
		s.write(12 * time.Minute)
		for _, n := range s.nodes {
			if left := n.stored(s.t, rangeOf(steadyPartition))[string(key)]; left != nil {
				s.t.Errorf("node %d still stores %x", n.number, left)
			}
		}
		s.expectNoReads(6 * time.Minute)
	})
}

// TestWriteBetweenTwoPurges: a write with an old timestamp reaches one replica after it has purged
// a deletion, and the other before. Both have counted it, but only the first keeps it.
func TestWriteBetweenTwoPurges(t *testing.T) {
	long(t)
	steadily(t, func(s *steady, a, b *node) {
		id, gone := rangeOf(steadyPartition), 7
		key := kit.Rows.Key(steadyPartition, gone)
		deletion := record.Row{Deletion: record.Deletion{Timestamp: time.Now().UnixMicro(), Seconds: time.Now().Unix()}}
		for _, n := range s.nodes {
			n.apply(s.t, record.AppendEntry(nil, key, deletion.Append(nil)))
		}
		s.write(3 * time.Minute) // both have read the leaf, and begun its cooldown
		if _, err := a.Purger.PurgeRows(s.t.Context(), id, [][]byte{key}, record.PurgeForm{Horizon: a.ae.Horizon(id)}); err != nil {
			s.t.Fatal(err)
		}
		if a.stored(s.t, id)[string(key)] != nil || b.stored(s.t, id)[string(key)] == nil {
			s.t.Fatal("the deletion is not purged on exactly one replica")
		}
		for _, n := range s.nodes {
			n.apply(s.t, kit.Rows.Entry(steadyPartition, gone, 1, "with an old timestamp"))
		}
		s.write(8 * time.Minute)
		s.checkEqual(s.t)
	})
}

// TestStoredStateIsStillChecked: a settled leaf loses a row that no sum knows of, in a range that
// never settles.
func TestStoredStateIsStillChecked(t *testing.T) {
	long(t)
	steadily(t, func(s *steady, a, b *node) {
		for _, n := range s.nodes {
			n.apply(s.t, kit.Days.Entry(steadyPartition, 1, 1, "stays"), kit.Days.Entry(steadyPartition, 2, 1, "vanishes"))
		}
		err := b.engine.Rewrite(s.t.Context(), b.engine.CommitterOf(rangeOf(steadyPartition)), func(batch *storage.Batch) error {
			batch.Delete(kit.Days.Key(steadyPartition, 2))
			return nil
		})
		if err != nil {
			s.t.Fatal(err)
		}
		s.write(3 * time.Minute)
		s.checkEqual(s.t)
	})
}

// TestFullScopeTrustsNothing: it finds such a loss in a leaf that is being written.
func TestFullScopeTrustsNothing(t *testing.T) {
	long(t)
	steadily(t, func(s *steady, a, b *node) {
		err := b.engine.Rewrite(s.t.Context(), b.engine.CommitterOf(rangeOf(steadyPartition)), func(batch *storage.Batch) error {
			batch.Delete(kit.Rows.Key(steadyPartition, 7))
			return nil
		})
		if err != nil {
			s.t.Fatal(err)
		}
		a.ae.Prioritize(Scope{Full: true})
		s.write(2 * time.Second)
		s.checkEqual(s.t)
	})
}

// TestOneRowAMinute: a large leaf that settles after each write is not hashed after each.
func TestOneRowAMinute(t *testing.T) {
	long(t)
	steadily(t, func(s *steady, _, _ *node) {
		for range 10 {
			time.Sleep(time.Minute)
			s.write(time.Second)
		}
		if read := s.rowsRead(); read == 0 || read > len(s.nodes)*s.next {
			s.t.Errorf("%d rows were read of two leaves with %d each", read, s.next)
		}
	})
}
