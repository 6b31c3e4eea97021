//go:build linux

package e2e

import (
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/dunlindb/dunlin/internal/test/sickfs"
)

// The tests whose names begin with TestDisk put real nodes on a file system of package sickfs.

var mustMount = flag.Bool("must-mount", false, "fail, and do not skip, the tests that cannot mount their file system")

// mountDisk gives a node that has not started a disk of its own. Paths on it begin with "data/".
//
// A process cannot be killed while the disk holds one of its operations, so a test that lets
// operations hang must defer SetFault(nil).
func mountDisk(n *node) *sickfs.Disk {
	n.t.Helper()
	if testing.Short() {
		n.t.Skip("make disks runs this")
	}
	disk, err := sickfs.Mount(filepath.Dir(n.dir))
	if err != nil && *mustMount {
		n.t.Fatal(err)
	}
	if err != nil {
		n.t.Skipf("%v (user %d)", err, os.Geteuid())
	}
	n.t.Cleanup(func() {
		if err := disk.Unmount(); err != nil {
			n.t.Error(err)
		}
	})
	return disk
}

// newDiskNodes lays out a cluster that seals, closes open runs and merges after few writes. Only the binary of
// "make disks" reads RUNS_CONFIG. Any other seals once in some seconds.
func newDiskNodes(t *testing.T, count int, extra ...string) []*node {
	nodes := newCluster(t, count, append([]string{"--memory-budget", "64MiB"}, extra...)...)
	for _, n := range nodes {
		n.env = []string{`RUNS_CONFIG={"Generation": 400000, "OpenRun": 300000, "SealFanIn": 2, "MergeFanIn": 2, "Piece": 200000, "Trim": 200000}`}
	}
	t.Cleanup(func() {
		for _, n := range nodes {
			if t.Failed() && n.log != nil {
				log := n.log.String()
				t.Logf("the end of the log of %s:\n%s", n.host, log[max(0, len(log)-3000):])
			}
		}
	})
	return nodes
}
