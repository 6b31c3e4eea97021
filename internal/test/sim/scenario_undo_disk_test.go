package sim

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	api "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node"
)

// With smallReserve, a table of largeTableBytes cures the shortage of a disk that has shortFree bytes free.
const smallReserve, shortFree, largeTableBytes = 16 << 20, 13 << 20, 8 << 20

// lastingShortage is the minute for which a shortage must hold, and time for a node to notice and act.
const lastingShortage = 70 * time.Second

func withSmallReserve(c *node.Config) { c.Storage.DiskReserve = smallReserve }

// fillTable writes so many bytes to one partition.
func (s *cqlStory) fillTable(p part, bytes int) {
	const rowBytes = 256 << 10
	for i := range bytes / rowBytes {
		s.run("INSERT INTO ks.%s (p, c, v) VALUES ('%s', %d, '%s')", p.table, p.partition, i, incompressible(i, rowBytes))
	}
}

// TestUndoGivesWayToAFullDisk, but only for as many tables as cure it, and never for a restore.
func TestUndoGivesWayToAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 3, 1, everyday.with(withSmallReserve))
		defer s.end()
		s.clean()
		const full = 2
		for _, table := range []string{"elsewhere", "live", "small", "newer"} {
			s.run("CREATE TABLE ks.%s (p text, c int, v text, PRIMARY KEY (p, c))", table)
		}
		for _, p := range []part{s.on(full, "a"), s.on(full, "newer"), s.on(0, "elsewhere")} {
			s.fillTable(p, largeTableBytes)
		}
		s.run("INSERT INTO ks.small (p, c) VALUES ('%s', 1)", s.on(full, "small").partition)
		a := s.node(0).View().TableNamed("ks", "a")
		s.define(0, schema.CreateOffline(a.Renamed("ks", "restored"), "backup", time.Now()))
		for _, table := range []string{"small", "elsewhere", "a", "newer"} {
			s.warns(0, "DROP TABLE ks."+table, "can be undone")
			time.Sleep(2 * time.Second)
		}
		time.Sleep(time.Minute)

		s.c.machines[full].disk.FillUpTo(shortFree)
		time.Sleep(lastingShortage)
		s.kept("ks.newer", "ks.elsewhere", "ks.small", "ks.restored")
		if keys, _ := s.onDisk(a, full); keys > 0 {
			t.Errorf("%d keys are left", keys)
		}
		// No space has come back, as on a volume with a snapshot.
		time.Sleep(11 * time.Minute)
		s.kept("ks.newer", "ks.elsewhere", "ks.small", "ks.restored")
	})
}

// TestRemovalOnAFullDisk loses its undo only if the shortage is lasting, and the table cures it.
func TestRemovalOnAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 3, 1, everyday.with(withSmallReserve))
		defer s.end()
		s.clean()
		const full = 2
		for _, table := range []string{"elsewhere", "live", "small"} {
			s.run("CREATE TABLE ks.%s (p text, c int, v text, PRIMARY KEY (p, c))", table)
		}
		for _, p := range []part{s.on(full, "a"), s.on(full, "b"), s.on(full, "live"), s.on(0, "elsewhere")} {
			s.fillTable(p, largeTableBytes)
		}
		s.run("INSERT INTO ks.small (p, c) VALUES ('%s', 1)", s.on(full, "small").partition)
		time.Sleep(time.Minute)
		disk := s.c.machines[full].disk

		disk.FillUpTo(shortFree)
		time.Sleep(10 * time.Second)
		s.warns(0, "DROP TABLE ks.a", "can be undone")
		s.warns(full, "TRUNCATE ks.b", "can be undone")
		if _, err := s.tryUndrop(0, "ks.a", api.UndropOptions{As: "ks.live", Replace: true}); err == nil || !strings.Contains(err.Error(), "is full") {
			t.Errorf("replacing a table that might not be kept: %v", err)
		}
		for range 4 { // together far longer than a lasting shortage
			disk.FillUpTo(shortFree)
			time.Sleep(40 * time.Second)
			disk.Fill(false)
			time.Sleep(3 * time.Second)
		}
		s.undrop(0, "ks.a", api.UndropOptions{})
		s.undrop(0, "ks.b", api.UndropOptions{})
		if _, err := s.node(0).Undo.Forget(t.Context(), "ks.b", api.ForgetOptions{}); err != nil { // the empty table that had the name
			t.Fatal(err)
		}

		disk.FillUpTo(shortFree)
		time.Sleep(lastingShortage)
		s.warns(0, "DROP TABLE ks.small", "can be undone")
		time.Sleep(2 * time.Second)
		s.warns(0, "DROP TABLE ks.elsewhere", "can be undone")
		s.warns(0, "TRUNCATE ks.b", fmt.Sprintf("cannot be undone: the disk of node %s is full", s.node(full).Self()))
		time.Sleep(11 * time.Minute)
		s.kept("ks.elsewhere", "ks.small")
	})
}
