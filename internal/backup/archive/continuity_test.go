package archive

import (
	"maps"
	"testing"

	"github.com/dunlindb/dunlin/internal/backup/create"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
)

// TestLossDuringABackup: a backup reads the events, and then gets the catalog of a recovery that has lost them.
func TestLossDuringABackup(t *testing.T) {
	for _, readFirst := range []bool{true, false} {
		c := newCluster(t)
		c.live(1)
		if readFirst {
			c.write()
		} else {
			clear(c.rows)
		}
		c.onCatalog = func(first *protocol.Catalog) {
			c.onCatalog = nil
			c.record.LostIn.Generation++
			c.record.Since = c.now
			if !readFirst {
				first.Version = 9 // the survivors have an older version
			}
		}
		c.backUp(create.Options{})
		clear(c.rows)
		c.live(1)
		c.prune(new(year))
		c.expectAll()
	}
}

// TestStartFromOlderDisks: the cluster returns to its state of some backups ago, and its catalog shows no loss.
func TestStartFromOlderDisks(t *testing.T) {
	for _, forgotten := range []int{1, 2, 5} {
		c := withWork(t)
		snapshot := *c
		snapshot.rows = maps.Clone(c.rows)
		c.live(forgotten)
		c.prune(nil)
		snapshot.now, snapshot.saved = c.now, c.saved
		for range 3 {
			snapshot.live(1)
			snapshot.prune(nil)
			snapshot.expectAll()
		}
	}
}

func TestUnconfirmedCatalogReplacesNothing(t *testing.T) {
	c := withWork(t)
	c.onCatalog = func(catalog *protocol.Catalog) { catalog.Unconfirmed = true }
	c.backUpNothing(create.Options{Level: "quorum"})
}
