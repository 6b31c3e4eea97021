//go:build linux

package e2e

import (
	"fmt"
	"net/http"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/test/loopback"
)

// serveThree starts a cluster of three replicas for a benchmark.
func serveThree(b *testing.B) (nodes []*node) {
	hosts := loopback.Hosts(b, 3)
	for i, host := range hosts {
		args := []string{"serve", "--listen-host", host, "--data-dir", b.TempDir() + "/data"}
		if i == 0 {
			args = append(args, "--bootstrap", "--insecure", "--replication-factor", "3")
		} else {
			args = append(args, "--join", hosts[0])
		}
		serve := exec.Command(binary, args...)
		if err := serve.Start(); err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() {
			_ = serve.Process.Kill()
			_ = serve.Wait()
		})
		nodes = append(nodes, &node{host: host})
	}
	for _, n := range nodes {
		await(b, 4*readyDeadline, "a node with its data", func() bool {
			status, _ := get(n.admin() + "/readyz?data=true")
			return status == http.StatusOK
		})
	}
	return nodes
}

// cpuOfNodes returns the CPU time that all nodes take while some callers do their work.
func cpuOfNodes(nodes []*node, callers int, work func(caller int)) time.Duration {
	used := func() (seconds float64) {
		for _, n := range nodes {
			seconds += metric(n, "process_cpu_seconds_total")
		}
		return seconds
	}
	before := used()
	var running sync.WaitGroup
	for caller := range callers {
		running.Go(func() { work(caller) })
	}
	running.Wait()
	return time.Duration((used() - before) * float64(time.Second))
}

// BenchmarkWriteMany compares the CPU that three nodes take for a value in a batch of 100 with that for a lone put,
// in turns. Both have 16 callers, new keys, values of 256 bytes and the level quorum.
func BenchmarkWriteMany(b *testing.B) {
	const callers, puts, batches, batchSize = 16, 200, 20, 100 // by each caller in a round
	nodes := serveThree(b)
	c, err := client.New(client.Config{Nodes: []string{nodes[0].url(), nodes[1].url(), nodes[2].url()}, Batching: client.BatchingOff})
	if err != nil {
		b.Fatal(err)
	}
	defer c.Close()
	random := noise(1 << 20)
	var round int
	write := func(bucket string, caller, i int) client.Write {
		at := (caller*batches*batchSize + i) * 31
		return client.Write{Bucket: bucket, Key: fmt.Sprint(round, "/", caller, "/", i), Value: client.Value{Data: random[at : at+256]}}
	}
	var alone, batched time.Duration
	for ; b.Loop(); round++ {
		alone += cpuOfNodes(nodes, callers, func(caller int) {
			for i := range puts {
				w := write("alone", caller, i)
				if err := c.Put(b.Context(), w.Bucket, w.Key, w.Value, 0, "quorum"); err != nil {
					b.Error(err)
					return
				}
			}
		})
		batched += cpuOfNodes(nodes, callers, func(caller int) {
			writes := make([]client.Write, batchSize)
			for batch := range batches {
				for i := range writes {
					writes[i] = write("batched", caller, batch*batchSize+i)
				}
				if err := c.WriteMany(b.Context(), writes, "quorum"); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	perPut := float64(alone) / float64(b.N*callers*puts)
	perItem := float64(batched) / float64(b.N*callers*batches*batchSize)
	b.ReportMetric(perPut, "lone-ns/value")
	b.ReportMetric(perItem, "batched-ns/value")
	b.ReportMetric(perItem/perPut, "batched/lone")
}
