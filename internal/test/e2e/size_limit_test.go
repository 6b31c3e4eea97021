//go:build linux

package e2e

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

const (
	limitedDiskBytes = 768 << 20
	noiseEventBytes  = 16 << 10 // of base64, so compression saves at most a quarter
	noiseBatchEvents = 64
	batchesPerWindow = 16
	noiseWindowBytes = batchesPerWindow * noiseBatchEvents * noiseEventBytes
)

// TestDiskLimitOutlastsAWriter that would fill real disks three times over. The writer loads six days of
// hourly windows, the oldest first. No replica may refuse a write, and only needed drops may happen.
func TestDiskLimitOutlastsAWriter(t *testing.T) {
	if !*mustMount {
		t.Skip("make disks runs this: the writer takes a quarter of an hour")
	}
	const (
		windows = 3 * limitedDiskBytes / noiseWindowBytes
		percent = 15
		// A step takes 15 s and drops half of the excess, so a disk needs room for 40 s of writes above
		// the limit. That is an eighth of the disk at this pace, and the logs take another third.
		// The manual asks for room for six minutes of writes, so a faster writer would test no promise.
		writingTime = 16 * time.Minute
	)
	nodes := startOnSmallDisks(t)
	operator{n: nodes[0]}.table(0, "must hold up to 3h", "set", "dunlin.events", "--max-disk", fmt.Sprint(percent, "%"), "--min-retention", "2h")

	began, random, peak := time.Now(), rand.NewChaCha8([32]byte{}), 0
	pace := time.NewTicker(writingTime / (windows * batchesPerWindow))
	defer pace.Stop()
	for age := windows - 1; age >= 0; age-- {
		for batch := range batchesPerWindow {
			<-pace.C
			nodes[batch%len(nodes)].appendNoise(random, fmt.Sprint("age-", age), began.Add(-time.Duration(age)*time.Hour))
			for _, n := range nodes {
				peak = max(peak, n.usedPercent())
			}
		}
	}
	t.Logf("the writer took %s, and the fullest disk reached %d%%", time.Since(began).Round(time.Second), peak)

	for _, n := range nodes {
		await(t, time.Minute, n.host+" to seal its rows", func() bool {
			_, page := get(n.admin() + "/metrics")
			return strings.Contains(page, "\ndunlin_storage_seal_pending_bytes 0\n")
		})
	}
	// Of the windows that fit under the limit, one pays for the nodes' own files, and one for estimates.
	const kept = limitedDiskBytes*percent/100/noiseWindowBytes - 2
	// Only after the last drop can the reads below show that the limit has not taken too much.
	var preview string
	await(t, 3*time.Minute, "the last drop", func() bool {
		preview = operator{n: nodes[0]}.table(0, "That leaves the last", "set", "dunlin.events", "--min-retention", "2h", "--dry-run")
		return strings.Contains(preview, "The limit deletes nothing now")
	})
	for age := range kept {
		events := outputOf(t, "", "event", "read", fmt.Sprintf("age-%d/*", age), "--node", nodes[0].host)
		if got, want := strings.Count(events, "\n"), batchesPerWindow*noiseBatchEvents; got != want {
			t.Errorf("the window of %d hours ago has %d events, want %d", age, got, want)
		}
	}
	t.Log(preview)
}

// startOnSmallDisks starts three nodes, each on a file system of its own. They trust their clocks, or
// they would drop nothing for five minutes.
func startOnSmallDisks(t *testing.T) []*node {
	nodes := newCluster(t, 3, "--events-window", "1h", "--storage-disk-reserve", "32MiB")
	program := filepath.Join(t.TempDir(), "dunlin")
	for _, n := range nodes {
		volume := filepath.Dir(n.dir)
		if err := syscall.Mount("tmpfs", volume, "tmpfs", 0, fmt.Sprint("size=", limitedDiskBytes)); err != nil {
			t.Fatal("cannot mount a file system:", err)
		}
		t.Cleanup(func() { _ = syscall.Unmount(volume, syscall.MNT_DETACH) })
		n.program, n.env = program, []string{"TRUST_CLOCK=1"}
	}
	const flags = "-w -X github.com/dunlindb/dunlin/internal/node/fitness.trustVariable=TRUST_CLOCK"
	if out, err := exec.Command("go", "build", "-ldflags", flags, "-o", program, "../../../cmd/dunlin").CombinedOutput(); err != nil {
		t.Fatalf("build: %v\n%s", err, out)
	}
	awaitNewestFeatures(t, startAll(nodes))
	return nodes
}

// appendNoise writes one batch to eight streams under a prefix. All replicas must take it at the first try.
func (n *node) appendNoise(random *rand.ChaCha8, prefix string, at time.Time) {
	var body bytes.Buffer
	data := make([]byte, base64.StdEncoding.DecodedLen(noiseEventBytes))
	for i := range noiseBatchEvents {
		_, _ = random.Read(data) // never fails
		fmt.Fprintf(&body, `{"stream":"%s/%d","time":%q,"data":"%s"}`+"\n", prefix, i%8, at.Format(time.RFC3339), base64.StdEncoding.EncodeToString(data))
	}
	response, err := http.Post(n.url()+"/v1/events?w=all", "application/x-ndjson", &body)
	if err != nil {
		n.t.Fatal(err)
	}
	defer response.Body.Close()
	if result, err := io.ReadAll(response.Body); err != nil || !bytes.Contains(result, []byte(`"failed":0,`)) {
		n.t.Fatalf("%s: %s, %v: %.500s\n%s", prefix, response.Status, err, result, n.log)
	}
}

func (n *node) usedPercent() int {
	var volume syscall.Statfs_t
	if err := syscall.Statfs(n.dir, &volume); err != nil {
		n.t.Fatal(err)
	}
	return int(100 - 100*volume.Bavail/volume.Blocks)
}
