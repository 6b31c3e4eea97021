package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	dunlin "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/test/sim/disk"
)

// diagnostic gets a route of the admin port, which must respond well within a member's timeout.
func (o *outage) diagnostic(machine int, route string) []byte {
	o.t.Helper()
	ctx, cancel := context.WithTimeout(o.t.Context(), 2*time.Second)
	defer cancel()
	at := netip.AddrPortFrom(o.c.Address(machine), adminPort)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+at.String()+route, nil)
	if err != nil {
		o.t.Fatal(err)
	}
	response, err := o.client.http.Do(request)
	if err != nil {
		o.t.Fatalf("node %d: %v", machine, err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		o.t.Fatalf("node %d, %s: %d %s, %v", machine, route, response.StatusCode, body, err)
	}
	return body
}

// scraped is the value of a series in a node's scrape.
func (o *outage) scraped(machine int, series string) float64 {
	o.t.Helper()
	for line := range strings.Lines(string(o.diagnostic(machine, "/metrics"))) {
		if text, found := strings.CutPrefix(line, series+" "); found {
			value, _ := strconv.ParseFloat(strings.TrimSpace(text), 64)
			return value
		}
	}
	o.t.Fatalf("the scrape of node %d lacks %s", machine, series)
	return 0
}

// expectSickDisk checks what each node says while the disk of one is sick. detail is a regular expression.
func (o *outage) expectSickDisk(sick int, check, detail string) {
	o.t.Helper()
	id := o.node(sick).Self().String()
	for asked := range o.c.machines {
		var d dunlin.Diagnosis
		var s admin.Status
		if err := json.Unmarshal(o.diagnostic(asked, "/v1/doctor"), &d); err != nil {
			o.t.Fatal(err)
		}
		found := slices.DeleteFunc(d.Findings, func(f dunlin.Finding) bool { return f.Severity == dunlin.SeverityNote })
		if len(found) != 1 || found[0].Check != check || !slices.Equal(found[0].Nodes, []string{id}) || !regexp.MustCompile(detail).MatchString(found[0].Detail) {
			o.t.Errorf("node %d finds %+v, want %s with %q", asked, found, check, detail)
		}
		if err := json.Unmarshal(o.diagnostic(asked, "/v1/status?members=all"), &s); err != nil {
			o.t.Fatal(err)
		}
		row := s.Members[slices.IndexFunc(s.Members, func(m admin.Member) bool { return m.ID == id })]
		if row.Disk == nil || row.Disk.StoredBytes == 0 || row.Disk.TotalBytes == 0 || !strings.Contains(fmt.Sprint(s.Warnings), "hangs or is very slow") {
			o.t.Errorf("the status of node %d has %+v, and the warnings %q", asked, row.Disk, s.Warnings)
		}
	}
	if ratio := o.scraped(sick, "dunlin_storage_slow_disk_ratio"); ratio < 0.5 {
		o.t.Errorf("the ratio of slow operations is %v", ratio)
	}
	if o.scraped(sick, `dunlin_storage_pebble_disk_bytes{store="rows"}`) == 0 {
		o.t.Error("the scrape has lost the last figures")
	}
}

// holdUp makes some operations of a machine's disk hang until resume.
func (o *outage) holdUp(machine int, hangs func(disk.Op) bool) (reached *atomic.Bool, resume func()) {
	reached = new(atomic.Bool)
	resumed := make(chan struct{})
	o.c.Disk(machine).Inject(func(op disk.Op) error {
		if hangs(op) {
			reached.Store(true)
			<-resumed
		}
		return nil
	})
	return reached, sync.OnceFunc(func() { close(resumed) })
}

// slowDown makes each sync of a machine's open logs take some time.
func (o *outage) slowDown(machine int, sync time.Duration) {
	o.c.Disk(machine).Inject(func(op disk.Op) error {
		// Pebble closes a log under a mutex, and virtual time stands still while a writer waits for that.
		if syncsOf(".log")(op) && !strings.Contains(string(debug.Stack()), "rotateWAL") {
			time.Sleep(sync)
		}
		return nil
	})
}

// syncsOf matches the syncs of files whose path has a text.
func syncsOf(text string) func(disk.Op) bool {
	return func(op disk.Op) bool {
		return (op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData) && strings.Contains(op.Path, text)
	}
}

// newScrapedCluster has rows, and nodes that Prometheus has scraped.
func newScrapedCluster(t *testing.T, nodes int, m mechanisms) *outage {
	o := newOutage(t, nodes, m)
	o.write()
	for i := range nodes {
		o.diagnostic(i, "/metrics")
	}
	return o
}

func TestDiagnosticsOfADiskThatHangs(t *testing.T) {
	skipIfShort(t)
	for _, c := range []struct {
		name, detail string
		hangs        func(disk.Op) bool
		ready        bool
	}{
		{"all syncs", `sync of .* refuses all requests`, syncsOf(""), false},
		{"syncs of rows", `sync of \S*rows/\d+\.log has been pending`, syncsOf("rows/"), true},
		{"syncs of the manifest", `sync of \S*rows/MANIFEST`, syncsOf("rows/MANIFEST"), true},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := newScrapedCluster(t, 3, everyday)
				defer o.end()
				reached, resume := o.holdUp(2, c.hangs)
				defer resume()
				for i := 0; !reached.Load(); i++ { // only a flush syncs the manifest
					o.must(Op{Kind: Put, Key: fmt.Sprint("filler", i), Value: strings.Repeat("x", 20<<10), Level: "quorum", Stamped: true})
				}
				time.Sleep(10 * time.Second)
				o.expectSickDisk(2, "disk-hangs", c.detail)
				if age := o.scraped(2, "dunlin_storage_oldest_disk_operation_seconds"); age < 10 || age > 15 {
					t.Errorf("the oldest operation is %v s old", age)
				}
				if ready, why := o.client.ready(t.Context(), 2); ready != c.ready {
					t.Errorf("ready: %v, %s", ready, why)
				}
				resume()
				time.Sleep(20 * time.Second)
				o.expectFindings(0)
			})
		})
	}
}

func TestDiagnosticsOfADiskWhoseReadsHang(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		s := newColdStory(t, func(s *cqlStory, key, value string) {
			s.must(Op{Kind: Put, Key: key, Value: value, Level: "all", Stamped: true})
		})
		defer s.end()
		resume := s.hangReads(0, func() { s.diagnostic(0, "/metrics") })
		defer resume()
		s.must(Op{Kind: Get, Key: "wanted", Level: "one"})
		time.Sleep(10 * time.Second)
		var d dunlin.Diagnosis
		if err := json.Unmarshal(s.diagnostic(0, "/v1/doctor"), &d); err != nil {
			t.Fatal(err)
		}
		if f := d.Findings[0]; f.Check != "disk-hangs" || !regexp.MustCompile(`read of \S+\.sst`).MatchString(f.Detail) {
			t.Errorf("the doctor finds %+v", d.Findings)
		}
		s.diagnostic(0, "/v1/status?members=all")
		if age := s.scraped(0, "dunlin_storage_oldest_disk_operation_seconds"); age < 10 {
			t.Errorf("the oldest operation is %v s old", age)
		}
	})
}

func TestDiagnosticsOfADiskWhoseStatfsHangs(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newScrapedCluster(t, 3, everyday)
		defer o.end()
		_, resume := o.holdUp(2, func(op disk.Op) bool { return op.Kind == errorfs.OpGetDiskUsage })
		defer resume()
		time.Sleep(10 * time.Second)
		o.expectSickDisk(2, "disk-hangs", `statfs of`)
	})
}

func TestDiagnosticsOfASlowDisk(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newScrapedCluster(t, 3, everyday)
		defer o.end()
		o.slowDown(2, time.Second)
		defer o.c.Disk(2).Inject(nil)
		o.write()
		time.Sleep(15 * time.Second)
		o.expectSickDisk(2, "disk-slow", `The sync of \S+ took`)
	})
}

// serves returns the status of a read through a node, and whether the node is ready.
func (o *outage) serves(machine int) (status int, ready bool) {
	a := o.client.do(o.t.Context(), request{node: machine, method: http.MethodGet, path: "/v1/kv/sim/wanted"})
	ready, _ = o.client.ready(o.t.Context(), machine)
	return a.status, ready
}

// TestReadsWhileAllDisksAreSlow also has one of the slow disks hang: only that node steps aside.
func TestReadsWhileAllDisksAreSlow(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.must(Op{Kind: Put, Key: "wanted", Value: "the value", Level: "all", Stamped: true})
		for i := range 3 {
			o.slowDown(i, 3*time.Second)
			defer o.c.Disk(i).Inject(nil)
		}
		expectService := func(d time.Duration, machines ...int) {
			t.Helper()
			for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(300 * time.Millisecond) {
				for _, i := range machines {
					if status, ready := o.serves(i); status != http.StatusOK || !ready {
						t.Fatalf("node %d: a read gets %d, and ready is %v", i, status, ready)
					}
				}
			}
		}
		expectService(20*time.Second, 0, 1, 2)
		o.expectFindings(0, "disk-slow", "disk-slow", "disk-slow")
		began := time.Now()
		if a := o.client.do(t.Context(), request{method: http.MethodPut, path: "/v1/kv/sim/other"}); a.status != http.StatusServiceUnavailable || time.Since(began) > time.Second {
			t.Errorf("a write gets %d after %s", a.status, time.Since(began))
		}

		_, resume := o.holdUp(2, syncsOf(""))
		defer resume()
		expectService(80*time.Second, 0, 1)
		if status, ready := o.serves(2); status != http.StatusServiceUnavailable || ready {
			t.Errorf("the hung node: a read gets %d, and ready is %v", status, ready)
		}
	})
}

func (c *Cluster) overdueStops() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.overdue)
}

func TestAStopThatTheDiskHoldsUp(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.c.Stop(1)
		o.c.Start(1)
		o.awaitAlive()
		_, resume := o.holdUp(2, syncsOf("meta/"))
		defer resume()
		time.Sleep(5 * time.Second)
		var stopping sync.WaitGroup
		stopping.Go(func() { o.c.Stop(2) })
		time.Sleep(44 * time.Second)
		if got := o.c.overdueStops(); len(got) != 0 {
			t.Errorf("before the limit: %q", got)
		}
		time.Sleep(2 * time.Second)
		want := regexp.MustCompile(`within 45s .* waits for \w.*; the sync of \S*meta\S* has been pending for \d+s`)
		if got := o.c.overdueStops(); len(got) != 1 || !want.MatchString(got[0]) {
			t.Errorf("after the limit: %q", got)
		}
		resume()
		stopping.Wait()
	})
}

// TestReadRepairWhileAllDisksAreSlow: the first read may give up on the slow repair, but the repair is stored.
func TestReadRepairWhileAllDisksAreSlow(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, mechanisms{readRepair: true})
		defer o.end()
		o.c.Stop(2)
		o.must(Op{Kind: Put, Key: "wanted", Value: "the value", Level: "quorum", Stamped: true})
		o.c.Start(2)
		o.awaitAlive()
		for i := range 3 {
			o.slowDown(i, 3*time.Second)
			defer o.c.Disk(i).Inject(nil)
		}
		time.Sleep(20 * time.Second)
		o.client.read(t.Context(), &Op{Kind: Get, Key: "wanted", Level: "all"})
		time.Sleep(10 * time.Second) // the repair's sync may wait behind one of a background job
		o.must(Op{Kind: Get, Key: "wanted", Level: "all"})
	})
}
