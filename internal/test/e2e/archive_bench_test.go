package e2e

import (
	"bytes"
	"io"
	"net/http"
	"os/exec"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/bench/eventgen"
	"github.com/dunlindb/dunlin/internal/test/loopback"
)

// cpuOf runs a command, and returns its lines of output and the CPU time of it and its children.
func cpuOf(b *testing.B, in io.Reader, program string, args ...string) (lines int, cpu time.Duration) {
	var remarks bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Stdin, cmd.Stderr = in, &remarks
	out, err := cmd.Output()
	if err != nil {
		b.Fatalf("%q: %v\n%s", args, err, &remarks)
	}
	return bytes.Count(out, []byte("\n")), cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}

// backUpLogs returns a location with a node's backup of a day's log lines, of which a few have a text.
func backUpLogs(b *testing.B, events int64, text string) string {
	host := loopback.Host(b)
	data, location := b.TempDir()+"/data", b.TempDir()
	serve := exec.Command(binary, "serve", "--bootstrap", "--insecure", "--replication-factor", "1", "--listen-host", host, "--data-dir", data)
	if err := serve.Start(); err != nil {
		b.Fatal(err)
	}
	defer func() {
		_ = serve.Process.Kill()
		_ = serve.Wait()
	}()
	var lines []byte
	logs, first := eventgen.Grouped(1), time.Now().Add(-24*time.Hour)
	for n := range events {
		lines = logs.AppendLine(lines, n, first.Add(24*time.Hour/time.Duration(events)*time.Duration(n)))
		if n%50_000 == 0 {
			lines = eventgen.AppendStreamName(append(lines, `{"stream":"`...), logs.Stream(n))
			lines = append(lines, `","data":"`+text+"\"}\n"...)
		}
	}
	await(b, readyDeadline, "the node", func() bool {
		status, _ := get((&node{host: host}).admin() + "/readyz")
		return status == http.StatusOK
	})
	cpuOf(b, bytes.NewReader(lines), binary, "event", "load", "-f", "-", "--node", host)
	cpuOf(b, nil, binary, "backup", "create", location, "--data-dir", data)
	return location
}

// BenchmarkArchiveSearch compares the CPU of a text search with that of an export into grep, in turns.
func BenchmarkArchiveSearch(b *testing.B) {
	const events, text = 1_000_000, "order 1742"
	location := backUpLogs(b, events, text)
	var searching, grepping time.Duration
	for b.Loop() {
		found, search := cpuOf(b, nil, binary, "query", "--archive", location, `{stream=~".+"} |= "`+text+`"`, "--since", "2d", "--limit", "0")
		want, grep := cpuOf(b, nil, "sh", "-c", `"$0" backup export "$1" --table dunlin.events | LC_ALL=C grep -F "$2"`, binary, location, text)
		if found != want {
			b.Fatalf("the search finds %d lines, and grep %d", found, want)
		}
		searching += search
		grepping += grep
	}
	b.ReportMetric(float64(searching)/float64(b.N*events), "search-ns/event")
	b.ReportMetric(float64(grepping)/float64(b.N*events), "grep-ns/event")
	b.ReportMetric(float64(searching)/float64(grepping), "search/grep")
}
