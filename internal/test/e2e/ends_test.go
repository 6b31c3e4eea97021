//go:build linux

package e2e

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// balance hands each request to the next node, dead or alive, and notes what is acknowledged.
func (w *written) balance(nodes []*node) http.HandlerFunc {
	var turn atomic.Int64
	return func(out http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return // the sender was killed
		}
		resp, err := http.Post(nodes[int(turn.Add(1))%len(nodes)].url()+r.RequestURI, "", bytes.NewReader(body))
		if err != nil {
			out.WriteHeader(http.StatusBadGateway)
			return
		}
		resp.Body.Close()
		if clock, err := strconv.ParseInt(resp.Header.Get("Dunlin-Clock"), 10, 64); err == nil && resp.StatusCode == http.StatusOK {
			for _, number := range eventNumber.FindAll(body, -1) {
				w.note(string(number), time.UnixMicro(clock))
			}
		}
		out.WriteHeader(resp.StatusCode)
	}
}

// TestSendersToFollowers has both ends at once. Telegraf sends a log with the positions of its
// lines. It is killed, and then sends all of it again, in other batches. The nodes are killed one
// after the other, and a reader reconnects all the time.
func TestSendersToFollowers(t *testing.T) {
	const lines, streams = 100_000, 20
	bin, dir := sendersBin(t), t.TempDir()
	var text []byte
	for i := range lines { // many have the same time and stream: only positions tell them apart
		text = fmt.Appendf(text, "tail/%d text=\"event-%06d\",offset=%di %d000000000\n", i%streams, i, len(text), time.Now().Unix())
	}
	log := filepath.Join(dir, "app.log")
	if err := os.WriteFile(log, text, 0o600); err != nil {
		t.Fatal(err)
	}
	nodes := startCluster(t, 3)
	t.Cleanup(func() { explain(t, nodes) })
	w := &written{acked: map[string]time.Time{}}
	balancer := httptest.NewServer(w.balance(nodes))
	t.Cleanup(balancer.Close)
	send := func(batch int) (kill func()) {
		s := sender{command: telegrafCommand, config: fmt.Sprintf(positions, batch)}
		stop := s.start(t, bin, dir, log, balancer.URL)
		return func() { stop(syscall.SIGKILL) }
	}
	sent := func(n int) {
		await(t, 2*time.Minute, fmt.Sprint(n, " events to be acknowledged"), func() bool { return w.count() >= n })
	}

	until, kill := follow(t, nodes), send(1000)
	for i, n := range nodes {
		sent(5000 + 20_000*i)
		n.kill()
		sent(15_000 + 20_000*i)
		if i < 2 {
			kill()
			kill = send(700 + 170*i)
		}
		n.start()
		n.awaitReady()
	}
	sent(lines)
	kill()
	balancer.Close()

	until(w.last).check(t, w)
	var stored []string
	for i := range streams {
		stored = append(stored, events(t, connect(t, 1, nodes...), fmt.Sprint("tail/", i))...)
	}
	t.Logf("%d events are stored", len(stored))
	once(t, stored, lines)
}

const positions = `
[agent]
  flush_interval = "50ms"
  metric_batch_size = %d
[[inputs.tail]]
  files = ["FILE"]
  initial_read_offset = "beginning"
  max_undelivered_lines = 3000
  data_format = "influx"
[[outputs.http]]
  url = "URL/v1/ingest?stream_field=name&time=timestamp&key=tags.host,tags.path,fields.offset"
  data_format = "json"
  use_batch_format = true
  json_transformation = "metrics"
`
