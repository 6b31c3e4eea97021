//go:build linux

package e2e

import (
	"context"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/test/sickfs"
)

const oldestDiskOperation = "dunlin_storage_oldest_disk_operation_seconds"

// hang holds the matching operations until the fault is replaced.
func hang(matches func(sickfs.Op) bool) sickfs.Fault {
	return func(ctx context.Context, op sickfs.Op) syscall.Errno {
		if matches(op) {
			<-ctx.Done()
		}
		return 0
	}
}

// TestDiskHangs wants the node to report its own disk, whichever operations hang, and its stop to end.
func TestDiskHangs(t *testing.T) {
	parallel(t)
	nodes := newDiskNodes(t, 3, "--stop-timeout", "1s")
	sick := nodes[2]
	disk := mountDisk(sick)
	defer disk.SetFault(nil)
	awaitNewestFeatures(t, startAll(nodes))
	c, events := connect(t, 1, nodes[0]), newJournal()

	for name, matches := range map[string]func(sickfs.Op) bool{
		"everything":        func(sickfs.Op) bool { return true },
		"the syncs of rows": func(op sickfs.Op) bool { return op.Kind == sickfs.Sync && strings.HasPrefix(op.Path, "data/rows/") },
	} {
		disk.SetFault(hang(matches))
		await(t, diskPatience, "the scrape and the doctor to show that "+name+" hangs", func() bool {
			if _, err := events.append(t.Context(), c, "hang", "1", "quorum"); err != nil {
				t.Fatalf("%s hangs on one node of three: %v", name, err)
			}
			return metric(sick, oldestDiskOperation) > 5 && strings.Contains(finding(t, sick, "disk-hangs"), sick.host)
		})
		_, said := cli(t, "doctor", "--node", nodes[0].host)
		if !strings.Contains(finding(t, nodes[0], "disk-hangs"), sick.host) || strings.Contains(said, "firewall") {
			t.Errorf("%s hangs, and a healthy node's doctor says:\n%s", name, said)
		}
		disk.SetFault(nil)
		await(t, diskPatience, "the disk to catch up", func() bool { return metric(sick, oldestDiskOperation) < 1 })
		sick.awaitReady()
	}

	disk.SetFault(hang(func(op sickfs.Op) bool { return op.Kind == sickfs.Sync }))
	sick.signal(syscall.SIGTERM)
	await(t, diskPatience, "the node to give up its stop", func() bool { return strings.Contains(sick.log.String(), "it waits for") })
	disk.SetFault(nil) // the kernel keeps a process until its operations have returned
	sick.awaitEnd(diskPatience)
	if sick.cmd.ProcessState.Success() || !strings.Contains(sick.log.String(), "still stopping") {
		t.Errorf("a stop on a hung disk ends with %v, want an error, and a log of what it waits for", sick.cmd.ProcessState)
	}
	sick.start()
	sick.awaitReady()
	events.check(t, connect(t, 2, sick), "the node whose disk has hung", "quorum", "hang")
}

// TestDiskIsSlowEverywhere wants reads served while each sync takes 3 s. No other node would do better.
func TestDiskIsSlowEverywhere(t *testing.T) {
	parallel(t)
	nodes := newDiskNodes(t, 1)
	n, disk := nodes[0], mountDisk(nodes[0])
	defer disk.SetFault(nil)
	events := newJournal()
	if _, err := events.append(t.Context(), connect(t, 1, startAll(nodes)...), "slow", "1", "one"); err != nil {
		t.Fatal(err)
	}
	disk.SetFault(func(ctx context.Context, op sickfs.Op) syscall.Errno {
		if op.Kind == sickfs.Sync {
			slow, cancel := context.WithTimeout(ctx, 3*time.Second)
			defer cancel()
			<-slow.Done()
		}
		return 0
	})
	for i, tick := 0, time.Tick(500*time.Millisecond); i < 24; i++ {
		<-tick
		if status, body := getWithin(2*time.Second, n.url()+"/v1/streams/slow/events"); status != http.StatusOK { // sooner than a sync
			t.Fatalf("read %d gets %d: %s", i, status, body)
		}
	}
	if finding(t, n, "disk-slow", "disk-hangs") == "" {
		t.Error("the doctor does not name the slow disk")
	}
}
