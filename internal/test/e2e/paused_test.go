//go:build linux && amd64 && cgo

package e2e

import (
	byteorder "encoding/binary"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// pausable is a node whose machine a test can pause, with both of its clocks.
type pausable struct {
	*node
	file *os.File // has the length of the pause
}

// makePausable is for a node that has not started.
func makePausable(n *node) pausable {
	library := filepath.Join(n.t.TempDir(), "paused_clocks.so")
	prints(n.t, exec.Command("cc", "-shared", "-fPIC", "-O2", "-o", library, "testdata/paused_clocks.c"))
	file, err := os.Create(n.dir + ".paused")
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { file.Close() })
	n.env = append(n.env, "LD_PRELOAD="+library, "PAUSED_FILE="+file.Name())
	p := pausable{n, file}
	p.setBack(0)
	return p
}

func (p pausable) setBack(by time.Duration) {
	if _, err := p.file.WriteAt(byteorder.NativeEndian.AppendUint64(nil, uint64(by)), 0); err != nil {
		p.t.Fatal(err)
	}
}

// pauseDuring pauses the machine while a function runs. It works once.
func (p pausable) pauseDuring(f func()) {
	p.signal(syscall.SIGSTOP)
	await(p.t, time.Minute, "all threads to stop", p.hasStopped) // or a clock would go back
	stopped := time.Now()
	f()
	p.setBack(time.Since(stopped))
	p.signal(syscall.SIGCONT)
}

func (p pausable) hasStopped() bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", p.cmd.Process.Pid)) // the pattern is valid
	for _, path := range threads {
		if stat, err := os.ReadFile(path); err == nil && !strings.Contains(string(stat), ") T ") {
			return false
		}
	}
	return true
}

// writeValue sends a write at quorum with neither a timestamp nor a session token, and reports whether it is acknowledged.
func writeValue(n *node, method, key, value string, lease time.Duration) bool {
	req, err := http.NewRequestWithContext(n.t.Context(), method, n.url()+"/v1/kv/b/"+key+"?w=quorum", strings.NewReader(value))
	if err != nil {
		n.t.Error(err)
		return false
	}
	if lease > 0 {
		req.URL.RawQuery += "&ttl=" + lease.String()
		req.Header.Set("If-None-Match", "*")
	}
	response, err := http.DefaultClient.Do(req)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK
}

func (n *node) expectAtQuorum(key string, wantStatus int, want string) {
	var status int
	var got string
	await(n.t, time.Minute, "a read of "+key, func() bool {
		status, got = get(n.url() + "/v1/kv/b/" + key + "?r=quorum")
		return status == http.StatusOK || status == http.StatusNotFound
	})
	if status != wantStatus || (status == http.StatusOK && got != want) {
		n.t.Errorf("the acknowledged write of %s has had no effect: %d %q", key, status, got)
	}
}

// TestAResumedNode takes requests from the moment of its return, before it has asked its peers for the time.
func TestAResumedNode(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for a pause")
	}
	parallel(t)
	const (
		rounds, apart = 40, 50 * time.Millisecond
		lease, held   = 12 * time.Second, 6 * time.Second // less clock.max_skew and a second
		beyondSkew    = 8 * time.Second
	)
	nodes := newCluster(t, 3)
	other, resumed := nodes[0], makePausable(nodes[2])
	awaitNewestFeatures(t, startAll(nodes))
	resumed.pauseDuring(func() {
		<-time.After(beyondSkew) // so that the old values are far ahead of the paused clocks
		for i := range 2 * rounds {
			await(t, time.Minute, "a write", func() bool { return writeValue(other, http.MethodPut, fmt.Sprint("k", i), "old", 0) })
		}
		<-time.After(beyondSkew) // the resumed node then merges no timestamp that it hears
	})

	var requests sync.WaitGroup
	var acknowledged [2 * rounds]bool
	var twice atomic.Int32
	pace := time.Tick(apart)
	for i := range rounds {
		requests.Go(func() { acknowledged[i] = writeValue(resumed.node, http.MethodPut, fmt.Sprint("k", i), "new", 0) })
		requests.Go(func() {
			acknowledged[rounds+i] = writeValue(resumed.node, http.MethodDelete, fmt.Sprint("k", rounds+i), "", 0)
		})
		requests.Go(func() {
			key, sent := fmt.Sprint("lease", i), time.Now()
			if writeValue(resumed.node, http.MethodPut, key, "A", lease) && writeValue(other, http.MethodPut, key, "B", lease) && time.Since(sent) < held {
				twice.Add(1)
			}
		})
		<-pace
	}
	requests.Wait()

	if twice.Load() > 0 {
		t.Errorf("%d of %d leases have had two holders", twice.Load(), rounds)
	}
	for i, ok := range acknowledged {
		switch {
		case !ok:
		case i < rounds:
			other.expectAtQuorum(fmt.Sprint("k", i), http.StatusOK, "new")
		default:
			other.expectAtQuorum(fmt.Sprint("k", i), http.StatusNotFound, "")
		}
	}
	await(t, time.Minute, "the resumed node to grant a lease", func() bool {
		return writeValue(resumed.node, http.MethodPut, fmt.Sprint("after", time.Now().UnixNano()), "A", lease)
	})
	operator{other}.awaits("behind the others", "doctor")
	if before, _, _ := strings.Cut(resumed.log.String(), "differs from its peers"); strings.Contains(before, "clock jumped") {
		t.Error("the node has seen a jump before it asked its peers, so its monotonic clock was not stopped")
	}
}
