//go:build linux

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"
)

// lokiSender is a sender that is written for Loki, and the stream that its labels lead to.
type lokiSender struct {
	sender
	stream       string
	neverRetries bool
}

var lokiSenders = map[string]lokiSender{
	"telegraf": {
		stream: `loki/harbour/-/{__name="harbour",service_name="unknown_service",tug_name="ada"}`,
		sender: sender{
			line: `harbour,tug.name=ada text="event-%06d" %d`,
			config: `
[agent]
  interval = "200ms"
  flush_interval = "200ms"
  omit_hostname = true
  metric_buffer_limit = 1000000
[[inputs.tail]]
  files = ["FILE"]
  initial_read_offset = "beginning"
  data_format = "influx"
  path_tag = ""
[[outputs.loki]]
  domain = "URL"
  http_headers = {"X-Scope-OrgID" = "harbour"}
  gzip_request = true
  username = "shipper"
  password = "SECRET"
  tls_ca = "TRUST"
`,
			command: telegrafCommand,
		},
	},
	"winston": { // its times are in milliseconds, so hundreds of lines share an instant
		stream: `loki/harbour/winston/{job="winston",level="info",service_name="winston"}`,
		sender: sender{line: `event-%06d %d`, command: "node BIN/node/winston.js FILE URL TRUST SECRET"},
	},
	"python": {
		stream:       `loki/default/python/{job="python",logger="harbour",service_name="python",severity="info"}`,
		sender:       sender{line: `event-%06d %d`, command: "BIN/python/bin/python BIN/logging_handler.py FILE URL TRUST SECRET"},
		neverRetries: true,
	},
}

// TestSendersOfLoki runs each program while a node is killed: every line is stored, and once.
// A program that retries must also send lines again that its node has stored already.
func TestSendersOfLoki(t *testing.T) {
	bin := sendersBin(t)
	nodes := startCluster(t, 3)
	ca := protect(t, nodes)
	secret := addUser(t, nodes[0], "shipper", "--append", "loki/*")
	reader := connect(t, 1, nodes[1])
	for name, s := range lokiSenders {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			log, err := os.Create(filepath.Join(dir, "app.log"))
			if err != nil {
				t.Fatal(err)
			}
			defer log.Close()
			written := 0
			write := func(lines int) {
				for range lines {
					fmt.Fprintf(log, s.line+"\n", written, time.Now().UnixNano())
					written++
				}
			}
			awaitStored := func(lines int) {
				await(t, 2*time.Minute, name+" to send", func() bool { return len(events(t, reader, s.stream)) >= lines })
			}
			s.ca, s.secret = ca, secret
			s.start(t, bin, dir, log.Name(), "https://"+nodes[0].host+":7480")
			write(300)
			awaitStored(written)

			victim := nodes[2]
			if !s.neverRetries {
				victim = nodes[0]
				failWithoutQuorum(t, nodes, func() { write(300) })
			}
			write(300)
			victim.kill()
			killed := time.Now()
			write(300)
			await(t, time.Minute, name+" to send meanwhile", func() bool { return time.Since(killed) > 2*time.Second })
			victim.start()
			victim.awaitReady()
			write(300)
			awaitStored(written)
			stored := events(t, reader, s.stream)
			once(t, stored, written)
			if name == "telegraf" && !slices.IsSorted(stored) {
				t.Error("the lines are not in the order of their times")
			}
		})
	}
	if refused := events(t, reader, "dunlin/refused"); len(refused) > 0 {
		t.Errorf("%d were refused: %v", len(refused), refused)
	}
}

// failWithoutQuorum has a push fail whose lines the first node has stored, by stopping the other nodes.
func failWithoutQuorum(t *testing.T, nodes []*node, write func()) {
	t.Helper()
	failures := func() float64 { return metric(nodes[0], `dunlin_httpapi_bulk_lines_total{outcome="failed"}`) }
	before := failures()
	for _, n := range nodes[1:] {
		n.signal(syscall.SIGSTOP)
		defer n.signal(syscall.SIGCONT)
	}
	write()
	await(t, time.Minute, "a push to fail", func() bool { return failures() > before })
}
