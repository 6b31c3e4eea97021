//go:build unix

package replica

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// onDisk is a replica on the disk of the machine, with the memory of a node.
func onDisk(b *testing.B) *fixture {
	b.Helper()
	dir, err := os.MkdirTemp("", "names")
	if err != nil {
		b.Fatal(err)
	}
	cfg := storage.DefaultConfig()
	cfg.Dir, cfg.Committers = dir, 1
	engine, err := storage.Open(cfg, storage.Env{FS: vfs.Default, Logger: kit.Logger(), Registerer: prometheus.NewRegistry(), Fatal: func(err error) { b.Error(err) }})
	if err != nil {
		b.Fatal(err)
	}
	f := over(b, DefaultConfig(), engine)
	b.Cleanup(func() {
		f.stop(b)
		if err := os.RemoveAll(dir); err != nil {
			b.Error(err)
		}
	})
	return f
}

var text = string(bytes.Repeat([]byte("tug 7 has left the harbour; "), 10))

// load applies an event to each of some streams, in groups of 200.
func (f *fixture) load(b *testing.B, table kit.Table, from, to int) {
	b.Helper()
	for ; from < to; from += 200 {
		var entries [][]byte
		for i := from; i < min(from+200, to); i++ {
			entries = append(entries, table.Entry(streamName(i), 1, int64(i+1), text))
		}
		slices.SortFunc(entries, bytes.Compare)
		f.mustApply(b, group(entries...))
	}
}

func streamName(i int) string { return fmt.Sprintf("harbour/tugs/%07d", i) }

// BenchmarkListMillion reads pages of 100 names anywhere among a million.
func BenchmarkListMillion(b *testing.B) {
	const streams = 1_000_000
	f := onDisk(b)
	f.load(b, kit.Days, 0, streams)
	for _, details := range []bool{false, true} {
		b.Run(fmt.Sprintf("details=%t", details), func(b *testing.B) {
			random := rand.New(rand.NewPCG(1, 2))
			var all []time.Duration
			before := cpu(b)
			for b.Loop() {
				q := &wire.ListRequest{
					Version: 1, Table: kit.Days.ID, Ranges: token.AllRanges(), MaxRows: 100, Details: details,
					After: []byte(streamName(random.IntN(streams - 200))),
				}
				began := time.Now()
				if a := f.List(b.Context(), peer, q); a.Verdict.Code != wire.OK || !a.More {
					b.Fatalf("%+v", a.Verdict)
				}
				all = append(all, time.Since(began))
			}
			b.ReportMetric(float64((cpu(b)-before).Microseconds())/1000/float64(len(all)), "cpu-ms/page")
			slices.Sort(all)
			b.ReportMetric(float64(all[len(all)*99/100].Microseconds())/1000, "p99-ms")
		})
	}
}

// BenchmarkNewStreams is the cost of an event of a new partition: of a table whose partitions are
// listed, and of one without windows.
func BenchmarkNewStreams(b *testing.B) {
	for name, table := range map[string]kit.Table{"listed": kit.Days, "not": kit.Rows} {
		b.Run(name, func(b *testing.B) {
			f, n := onDisk(b), 0
			before := cpu(b)
			for b.Loop() {
				f.load(b, table, n, n+200)
				n += 200
			}
			b.ReportMetric(float64((cpu(b)-before).Nanoseconds())/float64(n), "cpu-ns/event")
		})
	}
}

// cpu is the time that this process has had of a processor.
func cpu(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
