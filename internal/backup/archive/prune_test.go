package archive

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/create"
	"github.com/dunlindb/dunlin/internal/peer/round"
)

// TestNoHistoryLosesAnEvent mixes all that takes events from a table with doubtful backups and prunes.
func TestNoHistoryLosesAnEvent(t *testing.T) {
	seeds := uint64(24)
	if testing.Short() {
		seeds = 6
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			c, draw := newCluster(t), rand.New(rand.NewPCG(seed, 0))
			upgrade := draw.IntN(3) * 7
			for today := range 14 {
				c.legacy = today < upgrade
				c.misfortune(draw.IntN(10))
				c.write()
				c.backUp(create.Options{Full: draw.IntN(8) == 0})
				if draw.IntN(2) == 0 {
					c.prune(new(year))
				}
				c.mishap(draw)
			}
			c.expectAll()
		})
	}
}

// mishap erases an event, or has a pack unreadable for a backup and a prune. Neither may cost another event.
func (c *cluster) mishap(draw *rand.Rand) {
	packs := c.store.packs()
	pack := packs[draw.IntN(len(packs))]
	switch draw.IntN(6) {
	case 0:
		c.eraseEverywhere(c.saved[draw.IntN(len(c.saved))])
	case 1:
		intact := c.store.files[pack]
		c.store.garble(pack)
		_, _ = c.tryPrune(new(year))
		if c.store.files[pack] != nil {
			c.store.files[pack] = intact
		}
	case 2:
		c.store.cold[pack] = true
		c.now = c.now.Add(1000)
		c.backUp(create.Options{})
		_, _ = c.tryPrune(new(year))
		clear(c.store.cold)
	}
}

func (c *cluster) misfortune(kind int) {
	switch kind {
	case 0:
		c.truncate()
	case 1, 2:
		c.table.Floor = 0
		c.record.ReopenedIn.Number++
	case 3:
		c.backUpNothing(create.Options{Level: "one"})
	case 4:
		c.backUpNothing(create.Options{Source: backup.SourceDirectories})
	case 5:
		c.backUpNothing(create.Options{Tables: []string{"dunlin.kv"}})
	default:
		c.retire()
	}
}

// backUpNothing makes a backup that misses all events, and prunes.
func (c *cluster) backUpNothing(o create.Options) {
	rows := c.rows
	c.rows = nil
	c.now = c.now.Add(1000)
	c.backUp(o)
	c.rows = rows
	c.prune(new(year))
	if len(c.saved) > 0 {
		c.expectAll()
	}
}

func TestExtractsHaveOnlyTheirEvents(t *testing.T) {
	c := newCluster(t)
	c.live(5)
	erased := c.saved[len(c.saved)-2]
	c.saved = slices.DeleteFunc(c.saved, func(data string) bool { return data == erased })
	maps.DeleteFunc(c.rows, func(_ string, e round.Event) bool { return string(e.Data) == erased })
	c.live(4)
	c.prune(new(year))
	c.expectAll()
	all, err := c.repo().List(t.Context())
	must(t, err)
	rows := all[len(all)-1].Rows
	for _, b := range all[:len(all)-1] {
		m, err := c.repo().Manifest(t.Context(), b.ID)
		must(t, err)
		if b.State != backup.Archived || len(m.Tables) != 1 || len(m.Users) > 0 {
			t.Errorf("%s is %s, with %d tables and the users %v", b.ID, b.State, len(m.Tables), m.Users)
		}
		rows += b.Rows
	}
	if rows != int64(len(c.saved)) {
		t.Errorf("%d rows are stored for %d events", rows, len(c.saved))
	}
	files := c.store.names()
	c.prune(nil)
	if !slices.Equal(c.store.names(), files) {
		t.Error("a second prune has changed files")
	}
}

// withWork returns an archive whose next prune makes two extracts.
func withWork(t *testing.T) *cluster {
	c := newCluster(t)
	c.live(3)
	c.prune(new(year))
	c.live(2)
	return c
}

// atEachOperation runs a test for each operation of the store that an action makes.
func atEachOperation(c *cluster, action func(*cluster), test func(c *cluster, operation int64)) {
	counted := c.fork()
	action(counted)
	stride := int64(1)
	if testing.Short() {
		stride = 7
	}
	for n := int64(1); n <= counted.store.operations.Load(); n += stride {
		test(c.fork(), n)
	}
}

func TestPruneMayStopAnywhere(t *testing.T) {
	atEachOperation(withWork(t), func(c *cluster) { c.prune(new(2 * year)) }, func(c *cluster, last int64) {
		c.store.before = func(n int64) error {
			if n >= last {
				return errors.New("killed")
			}
			return nil
		}
		_, _ = c.tryPrune(new(2 * year))
		c.store.before = nil
		c.expectAll()
		c.prune(nil)
		c.expectAll()
	})
}

// interject runs something before one operation of the store.
func (c *cluster) interject(operation int64, run func()) {
	c.store.before = func(n int64) error {
		if n == operation {
			run()
		}
		return nil
	}
}

func TestPruneBesideABackupAndAnotherPrune(t *testing.T) {
	atEachOperation(withWork(t), func(c *cluster) { c.prune(nil) }, func(c *cluster, n int64) {
		c.interject(n, func() {
			c.live(1)
			_, _ = c.tryPrune(nil)
		})
		_, _ = c.tryPrune(nil) // either may give way
		c.expectAll()
		c.prune(nil)
		c.expectAll()
	})
}

func TestSearchBesidePruneIsWholeOrFails(t *testing.T) {
	c := withWork(t)
	c.truncate() // so that some times have two suppliers
	c.live(1)
	request := LogsRequest{Span: days(0, 100)}
	atEachOperation(c, func(c *cluster) { _, _, _ = c.search(everything, request) }, func(c *cluster, n int64) {
		c.interject(n, func() { c.prune(nil) })
		found, _, err := c.search(everything, request)
		if !slices.Equal(found, c.saved) && !strings.Contains(fmt.Sprint(err), "run the command again") {
			t.Errorf("a prune at operation %d: %d of %d events, and the error %v", n, len(found), len(c.saved), err)
		}
	})
}

// TestOneBadFileCostsNoOther: no search is short, and after a prune the repaired location has everything.
func TestOneBadFileCostsNoOther(t *testing.T) {
	intact := withWork(t)
	intact.now = intact.now.Add(30 * day)
	newest := slices.Max(intact.store.names())[:len("20260101")]
	for _, name := range intact.store.names() {
		for _, lost := range []bool{false, true} {
			c := intact.fork()
			c.store.garble(name)
			if lost {
				delete(c.store.files, name)
			}
			endsEarlier := lost && strings.HasPrefix(name, newest) && strings.HasSuffix(name, "manifest.json")
			found, _, err := c.search(everything, LogsRequest{Span: days(0, 100)})
			if !slices.Equal(found, c.saved) && !strings.Contains(fmt.Sprint(err), " from 202") && !endsEarlier {
				t.Errorf("with a bad %s: %d of %d events, and the error %v", name, len(found), len(c.saved), err)
			}
			_, _ = c.tryPrune(nil)
			c.store.files[name] = intact.store.files[name]
			c.expectAll()
		}
	}
}

func TestUnreadablePeriodDeletesNothing(t *testing.T) {
	garbled, lost := withWork(t), withWork(t)
	garbled.store.garble(garbled.store.names()[0])
	maps.DeleteFunc(lost.store.files, func(name string, _ []byte) bool { return strings.HasPrefix(name, "0000") })
	for _, c := range []*cluster{garbled, lost} {
		files := c.store.names()
		_, without := c.tryPrune(nil)
		_, with := c.tryPrune(new(year))
		if !errors.As(without, new(*backup.PeriodError)) || !errors.As(with, new(*backup.ShorteningError)) || !slices.Equal(c.store.names(), files) {
			t.Fatalf("without a period: %v; with one: %v", without, with)
		}
		_, err := c.repo().Prune(t.Context(), backup.PruneOptions{KeepEvents: new(year), Shorten: true, Now: c.now})
		must(t, err)
		c.prune(nil)
		c.expectAll()
	}
}

// TestLostManifestOfAnExtractIsAGap: a later backup covers the extract's times in part, and must not stand in.
func TestLostManifestOfAnExtractIsAGap(t *testing.T) {
	c := newCluster(t)
	c.live(1)
	c.truncate()
	c.live(1)
	c.prune(new(year))
	all, err := c.repo().List(t.Context())
	must(t, err)
	delete(c.store.files, all[0].ID+"/manifest.json")
	if found, _, err := c.search(everything, LogsRequest{Span: days(1, 2)}); !strings.Contains(fmt.Sprint(err), all[0].ID) {
		t.Errorf("found %v, with the error %v", found, err)
	}
}
