//go:build linux

package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/test/sickfs"
)

// badSectors is a cluster with events in table files, whose disks can lose a sector.
type badSectors struct {
	t      *testing.T
	nodes  []*node
	disks  []*sickfs.Disk
	events *journal
	errors atomic.Int64 // that the disks have returned
}

func newBadSectors(t *testing.T, count int) *badSectors {
	// At the default pace, a horizon that is reached before the damage has no successor for ten minutes.
	nodes := newDiskNodes(t, count, "--antientropy-purge-lag", "10s", "--antientropy-purge-pace", "10s")
	b := &badSectors{t: t, nodes: nodes, events: newJournal()}
	for _, n := range b.nodes {
		n.env = nil // no merge may replace the file meanwhile
		b.disks = append(b.disks, mountDisk(n))
	}
	awaitNewestFeatures(t, startAll(b.nodes))
	c, r := connect(t, 1, b.nodes...), rand.New(rand.NewPCG(1, 1))
	for i := range 400 {
		if _, err := b.events.append(t.Context(), c, fmt.Sprint("worn/", i%20), `"`+randomText(r, 5000)+`"`, "all"); err != nil {
			t.Fatal(err)
		}
	}
	for _, n := range b.nodes {
		await(t, diskPatience, n.host+" to seal the events", func() bool { return metric(n, "dunlin_storage_sealed_rows_total") >= 400 })
	}
	return b
}

// wear restarts a node with an unreadable sector in the middle of its largest table file, and
// returns the file's name.
func (b *badSectors) wear(i int) string {
	n := b.nodes[i]
	n.signal(syscall.SIGTERM)
	n.awaitEnd(diskPatience)
	files, _ := filepath.Glob(filepath.Join(n.dir, "rows", "*.sst")) // the pattern is valid
	name, size := "", int64(0)
	for _, file := range files {
		if info, err := os.Stat(file); err == nil && info.Size() > size {
			name, size = info.Name(), info.Size()
		}
	}
	b.disks[i].SetFault(func(_ context.Context, op sickfs.Op) syscall.Errno {
		if op.Kind == sickfs.Read && op.Path == "data/rows/"+name && op.Covers(size/2) {
			b.errors.Add(1)
			return syscall.EIO
		}
		return 0
	})
	n.start()
	n.awaitReady()
	return name
}

// readable reports whether a level finds all events. A read may fail, but must not leave events out.
func (b *badSectors) readable(through *node, level string) bool {
	cfg := client.DefaultConfig()
	cfg.Nodes, cfg.Attempts = []string{through.url()}, 1
	cfg.Rand = rand.New(rand.NewPCG(2, 2))
	c, err := client.New(cfg)
	if err != nil {
		b.t.Fatal(err)
	}
	defer c.Close()
	lack, err := b.events.lackAll(b.t.Context(), c, level)
	if lack > 0 {
		b.t.Fatalf("a read at %s through %s leaves out %d events", level, through.host, lack)
	}
	return err == nil
}

// finding returns the text of the doctor's findings of one check, or "".
func finding(t *testing.T, asked *node, checks ...string) (text string) {
	t.Helper()
	var d client.Diagnosis
	cliJSON(t, &d, "doctor", "--node", asked.host)
	for _, f := range d.Findings {
		if slices.Contains(checks, f.Check) {
			text += f.Summary + "\n" + f.Detail + "\n"
		}
	}
	return text
}

// TestDiskHasABadSector wants the other replicas to repair the sector, and tombstone GC to go on.
func TestDiskHasABadSector(t *testing.T) {
	parallelFirst(t)
	b := newBadSectors(t, 3)
	worn := b.nodes[2]
	b.wear(2)
	await(t, diskPatience, "the sector to be repaired", func() bool {
		if !b.readable(b.nodes[0], "quorum") {
			t.Fatal("a read at quorum fails beside one bad sector")
		}
		return b.readable(worn, "all") && b.errors.Load() > 0
	})
	await(t, diskPatience, "the doctor to name the node", func() bool {
		return strings.Contains(finding(t, b.nodes[0], "disk-errors"), worn.host)
	})
	const horizon = "dunlin_purge_horizon_seconds"
	before := metric(b.nodes[0], horizon)
	await(t, diskPatience, "tombstone GC to go on", func() bool { return metric(b.nodes[0], horizon) > before })
	for _, n := range b.nodes[:2] {
		n.kill()
	}
	b.events.check(t, connect(t, 3, worn), "the worn node, alone", "one", b.events.names()...)
}

// TestDiskKeepsItsOnlyCopy has a read error that passes, as on shared storage. No other replica
// can read the rows meanwhile, so the node must keep their block.
func TestDiskKeepsItsOnlyCopy(t *testing.T) {
	parallelFirst(t)
	b := newBadSectors(t, 1)
	n := b.nodes[0]
	file := b.wear(0)
	if b.readable(n, "one") {
		t.Fatal("the bad sector has no events")
	}
	await(t, diskPatience, "the doctor to name the node and the file", func() bool {
		text := finding(t, n, "unreadable-files")
		return strings.Contains(text, n.host) && strings.Contains(text, file)
	})
	from := b.errors.Load()
	await(t, diskPatience, "the node to retry", func() bool { return b.errors.Load() >= from+10 })

	b.disks[0].SetFault(nil)
	await(t, diskPatience, "the events to return", func() bool { return b.readable(n, "one") })
	await(t, diskPatience, "the finding to end", func() bool { return finding(t, n, "unreadable-files") == "" })
}
