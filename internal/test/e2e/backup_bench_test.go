//go:build linux

package e2e

import (
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/dunlindb/dunlin/internal/input/units"
)

var backupBenchSize = flag.String("backup-size", "", "how much JSON TestBackupRatios loads, such as 1GB; empty: it is skipped")

// eventGenerator makes events of a web shop, of several shapes and of about 200 to 1,500 bytes.
// They have repeated field names and words, and random ids and numbers.
type eventGenerator struct {
	rand    *rand.Rand
	zipf    *rand.Zipf
	streams int
	words   []string
	line    []byte
}

func newEventGenerator(streams int) *eventGenerator {
	g := &eventGenerator{rand: rand.New(rand.NewPCG(uint64(streams), 26)), streams: streams, words: make([]string, 5000)}
	g.zipf = rand.NewZipf(g.rand, 1.1, 2, uint64(len(g.words)-1))
	for i := range g.words {
		for range 1 + g.rand.IntN(4) {
			g.words[i] += string([]byte{"bcdfghklmnprstvw"[g.rand.IntN(16)], "aeiou"[g.rand.IntN(5)]})
		}
	}
	return g
}

func (g *eventGenerator) text(words int) string {
	all := make([]string, words)
	for i := range all {
		all[i] = g.words[g.zipf.Uint64()]
	}
	return strings.Join(all, " ")
}

// next returns a line for "dunlin event load", which is valid until the next call.
func (g *eventGenerator) next() []byte {
	r := g.rand
	kind := [...]string{"view", "view", "order", "review"}[r.IntN(4)]
	b := fmt.Appendf(g.line[:0], `{"stream":"shop/%d","type":%q,"data":{"request":"%016x","user":%d,"ip":"10.%d.%d.%d",`,
		r.IntN(g.streams), kind, r.Uint64(), r.IntN(1e6), r.IntN(4), r.IntN(256), r.IntN(256))
	switch kind {
	case "view":
		b = fmt.Appendf(b, `"path":"/%s/%s","status":%d,"millis":%.1f,"agent":"Mozilla/5.0 (%s) Browser/%d.0"`,
			g.text(1), g.text(1), [...]int{200, 200, 304, 404}[r.IntN(4)], 40*r.ExpFloat64(), [...]string{"X11; Linux", "Macintosh", "iPhone"}[r.IntN(3)], 120+r.IntN(9))
	case "order":
		b = append(b, `"items":[`...)
		for range 1 + r.IntN(8) {
			b = fmt.Appendf(b, `{"sku":"A-%05d","name":%q,"quantity":%d,"price":%.2f},`, r.IntN(1e5), g.text(3), 1+r.IntN(3), 30*r.ExpFloat64())
		}
		b = fmt.Appendf(b[:len(b)-1], `],"currency":"EUR","gift":%t`, r.IntN(9) == 0)
	default:
		b = fmt.Appendf(b, `"stars":%d,"title":%q,"text":%q`, 1+r.IntN(5), g.text(4), g.text(10+r.IntN(200)))
	}
	g.line = append(b, "}}\n"...)
	return g.line
}

type byteCounter int64

func (c *byteCounter) Write(p []byte) (int, error) {
	*c += byteCounter(len(p))
	return len(p), nil
}

// compressedExport is the size of a backup's export after "zstd -3". Without that program it uses
// the Go library's equivalent level.
func (c *backupCluster) compressedExport(dir string) (bytes int64, by string) {
	c.t.Helper()
	check := func(err error) {
		c.t.Helper()
		if err != nil {
			c.t.Fatal(err)
		}
	}
	export := c.command("backup", "export", dir, "--table", "dunlin.events")
	lines, err := export.StdoutPipe()
	check(err)
	check(export.Start())
	var size byteCounter
	program := exec.Command("zstd", "-3", "-c")
	by = "zstd -3"
	if program.Err == nil {
		program.Stdin, program.Stdout = lines, &size
		check(program.Run())
	} else {
		by = "Go's zstd at level 3"
		encoder, err := zstd.NewWriter(&size, zstd.WithEncoderLevel(zstd.EncoderLevelFromZstd(3)))
		check(err)
		_, err = io.Copy(encoder, lines)
		check(err)
		check(encoder.Close())
	}
	check(export.Wait())
	return int64(size), by
}

func (p *process) peakMiB() float64 {
	return float64(p.ProcessState.SysUsage().(*syscall.Rusage).Maxrss) / 1024
}

// TestBackupRatios is "make bench-backup": three nodes and the command on this machine.
func TestBackupRatios(t *testing.T) {
	if *backupBenchSize == "" {
		t.Skip("make bench-backup runs it")
	}
	size, err := units.ParseSize(*backupBenchSize)
	if err != nil {
		t.Fatal(err)
	}
	for _, streams := range []int{4, 100_000} {
		t.Run(fmt.Sprint(streams, "_streams"), func(t *testing.T) { measureBackups(t, streams, size) })
	}
}

func measureBackups(t *testing.T, streams int, size int64) {
	report := func(what string, value, limit float64, format string, args ...any) {
		t.Logf("%-42s %7.3f (limit %g): %s", what, value, limit, fmt.Sprintf(format, args...))
		if value > limit {
			t.Errorf("%s is above its limit", what)
		}
	}
	c := startBackupCluster(t, 125)
	g := newEventGenerator(streams)
	dir := t.TempDir()
	events, loading := c.load(g, size/10)
	small := c.create(t.TempDir())
	c.created(small)
	more, took := c.load(g, size-size/10)
	events += more
	loading += took

	began := time.Now()
	large := c.create(dir)
	first := c.created(large)
	t.Logf("%d events, %d MB of JSON: the first backup took %.1f s", events, size/1e6, time.Since(began).Seconds())
	if first.Rows != events {
		t.Fatalf("the backup has %d rows", first.Rows)
	}
	exported, compressor := c.compressedExport(dir)
	c.load(g, size/100)
	began = time.Now()
	second := c.created(c.create(dir))
	t.Logf("the second backup took %.1f s", time.Since(began).Seconds())
	for _, n := range c.nodes {
		n.kill()
	}

	c = startBackupCluster(t, 129)
	began = time.Now()
	restore := c.start("restore", dir, "--backup", first.ID, "--yes")
	c.succeed(restore)
	restoring := time.Since(began)

	report("second backup / first, after 1 % more", float64(second.StoredBytes)/float64(first.StoredBytes), 0.02, "%d and %d bytes", second.StoredBytes, first.StoredBytes)
	report("restore time / load time", restoring.Seconds()/loading.Seconds(), 1.5, "%.1f and %.1f s", restoring.Seconds(), loading.Seconds())
	report("backup / compressed export", float64(first.StoredBytes)/float64(exported), 1.5, "%d bytes by %s", exported, compressor)
	report("peak memory of backup create, MiB", large.peakMiB(), 256, "%.0f MiB with a tenth of the data", small.peakMiB())
	report("peak memory of restore, MiB", restore.peakMiB(), 256, "all data")
}
