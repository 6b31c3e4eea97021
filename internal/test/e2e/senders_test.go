//go:build linux

package e2e

import (
	"context"
	"encoding/base64"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/test/loopback"
)

var sendersDir = flag.String("senders", "", "where scripts/senders/get.sh has put programs that send events; empty: TestSenders is skipped")

// sender is a program that follows a log file and sends its lines, as docs/shippers.md sets it up.
type sender struct {
	line       string // of the log, with the number of the event, and the time in nanoseconds
	config     string // in which FILE, DIR, URL, TRUST, SECRET and BASIC are replaced
	command    string // the same, with CONFIG and BIN
	ca, secret string // of the user "shipper"
}

// The folders of Debian's packages. Those of its unstable suite need their own loader.
const (
	debian      = "BIN/debian/usr/"
	unstable    = "BIN/unstable/usr/"
	unstableLib = unstable + "lib/x86_64-linux-gnu"
)

const telegrafCommand = "BIN/telegraf CONFIG"

// recipe returns the first configuration in a section of the manual, with the placeholders of sender.start.
// changes are pairs of a text that it must have, and what replaces that.
func recipe(t *testing.T, heading string, changes ...string) string {
	t.Helper()
	_, text, _ := strings.Cut(contents("../../../docs/shippers.md"), "\n## "+heading+"\n")
	_, text, _ = strings.Cut(text, "```")
	_, text, _ = strings.Cut(text, "\n")
	text, _, _ = strings.Cut(text, "```")
	for change := range slices.Chunk(append(changes, "/etc/dunlin/ca.pem", "TRUST"), 2) {
		if !strings.Contains(text, change[0]) {
			t.Fatalf("the recipe for %s lacks %q:\n%s", heading, change[0], text)
		}
		text = strings.ReplaceAll(text, change[0], change[1])
	}
	return text
}

// shippers are the manual's recipes, each with a source that follows a file, and with its name as its stream.
func shippers(t *testing.T, host string) map[string]sender {
	return map[string]sender{
		"telegraf": {
			line: `telegraf,tug=ada text="event-%06d" %d`,
			config: recipe(t, "Telegraf", "https://node:7480", "URL", "/var/lib/telegraf", "DIR", "[agent]", `[agent]
  interval = "3s"
  flush_interval = "1s"`) + `
# A polled input, as most are. After a restart, the metrics of tail must come from their file: see TestSendersToFollowers.
[[inputs.file]]
  files = ["FILE"]
  data_format = "influx"
`,
			command: telegrafCommand,
		},
		"syslog-ng": {
			line: `Jan  2 03:04:05 web-1 harbour: event-%06d %d`,
			config: `
@version: 3.38
options { time-reopen(1); };
source s_src { file("FILE" follow-freq(0.1)); };
` + recipe(t, "syslog-ng", "https://node:7480", "URL", "stream=syslog", "stream=syslog-ng", "disk-buffer(", `disk-buffer(dir("DIR") `),
			command: debian + "sbin/syslog-ng -F --no-caps -f CONFIG -R DIR/persist -p DIR/pid -c DIR/ctl --module-path=" + debian + "lib/syslog-ng/3.38",
		},
		"rsyslog": {
			line: `Jan  2 03:04:05 web-1 harbour: event-%06d %d`,
			config: `
global(workDirectory="DIR")
module(load="imfile" mode="polling" pollingInterval="1")
input(type="imfile" file="FILE" tag="harbour" freshStartTail="off")
` + recipe(t, "rsyslog", `"node"`, `"`+host+`" action.resumeInterval="1"`, "stream=syslog", "stream=rsyslog"),
			command: unstableLib + "/ld-linux-x86-64.so.2 --library-path " + unstableLib + " " + unstable + "sbin/rsyslogd -n -iNONE -f CONFIG -M " + unstableLib + "/rsyslog",
		},
	}
}

// sendersBin is where the programs are.
func sendersBin(t *testing.T) string {
	t.Helper()
	if *sendersDir == "" {
		t.Skip("make senders runs this")
	}
	bin, err := filepath.Abs(*sendersDir)
	if err != nil {
		t.Fatal(err)
	}
	return bin
}

// sendersHost has the ports of the senders that listen.
const sendersHost = "127.0.77.241"

// TestSenders runs each program while the node that it sends to is killed and comes back:
// every line is stored, and once. They have TLS, and a login that may only append.
func TestSenders(t *testing.T) {
	bin := sendersBin(t)
	loopback.Reserve(t, sendersHost)
	nodes := startCluster(t, 3)
	ca := protect(t, nodes)
	secret, url := addUser(t, nodes[0], "shipper", "--append", "table:dunlin.events"), "https://"+nodes[0].host+":7480"
	others := connect(t, 1, nodes[1:]...)
	for name, s := range shippers(t, nodes[0].host) {
		t.Run(name, func(t *testing.T) {
			defer nodes[0].startIfEnded() // for the next shipper, if this one fails in the outage
			s.ca, s.secret = ca, secret
			s.shipThroughAnOutage(t, bin, nodes[0], func() []string { return events(t, others, name) })
		})
	}
	t.Run("collector", func(t *testing.T) {
		collectThroughAnOutage(t, bin, nodes[0], others, sender{ca: ca, secret: secret})
	})
	t.Run("sdks", func(t *testing.T) {
		python := exec.Command(bin+"/python/bin/python", "../../../scripts/senders/sdks.py", url)
		python.Env = append(os.Environ(), "DUNLIN_USER=shipper", "DUNLIN_PASSWORD="+secret, "DUNLIN_CA="+ca,
			"REQUESTS_CA_BUNDLE=", "CURL_CA_BUNDLE=", // which would win over the next
			"OTEL_EXPORTER_OTLP_CERTIFICATE="+ca, "OTEL_EXPORTER_OTLP_HEADERS=Authorization=Basic%20"+basic(secret))
		if out, err := python.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		once(t, events(t, others, "opentelemetry-sdk"), 100)
		once(t, events(t, others, "cloudevents-sdk"), 100)
	})
	t.Run("curl", func(t *testing.T) {
		for i, version := range []string{"--http1.1", "--http2"} {
			curl := exec.Command("curl", "-sSf", version, "--cacert", ca, "-u", "shipper:"+secret, url+"/v1/ingest?stream=curl", "-d", fmt.Sprintf(`{"a":"event-%06d"}`, i))
			if out, err := curl.CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
		}
		once(t, events(t, others, "curl"), 2)
	})
	t.Run("prometheus", func(t *testing.T) {
		monitor := addUser(t, nodes[0], "prometheus", "--monitor")
		s := sender{ca: ca, secret: monitor, config: scrapes, command: debian + "bin/prometheus --config.file=CONFIG --storage.tsdb.path=DIR/data --web.listen-address=" + sendersHost + ":9090"}
		s.start(t, bin, t.TempDir(), "", nodes[0].host+":7483")
		query := func(text string) string {
			_, body := get("http://" + sendersHost + ":9090/api/v1/query?query=" + text)
			return body
		}
		const metric = "dunlin_tls_certificate_expiry_seconds"
		await(t, time.Minute, "a scrape with the login, and a failed one of each other job", func() bool {
			return strings.Contains(query(metric), `"job":"login"`) && strings.Count(query("up==0"), `"job"`) == 2
		})
		if body := query(metric); strings.Count(body, `"job"`) != 1 {
			t.Errorf("a job without a login has metrics: %s", body)
		}
	})
	if refused := events(t, others, "dunlin/refused"); len(refused) > 0 {
		t.Errorf("%d were refused: %v", len(refused), refused)
	}
}

func (n *node) startIfEnded() {
	if n.ended() {
		n.start()
		n.awaitReady()
	}
}

// shipThroughAnOutage restarts a shipper, and then kills it, while its node is down. Each start follows a
// new file, so only the shipper's buffer has the earlier lines.
func (s *sender) shipThroughAnOutage(t *testing.T, bin string, n *node, stored func() []string) {
	const lines = 400 // the outage has more than the 1,000 lines of rsyslog's default queue
	dir, written := t.TempDir(), 0
	var log *os.File
	write := func() {
		for range lines {
			fmt.Fprintf(log, s.line+"\n", written, time.Now().UnixNano())
			written++
		}
	}
	start := func() (stop func(syscall.Signal)) {
		var err error
		if log, err = os.Create(filepath.Join(t.TempDir(), "app.log")); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = log.Close() })
		write()
		return s.start(t, bin, dir, log.Name(), "https://"+n.host+":7480")
	}
	awaitBuffered := func() {
		last := fmt.Sprintf("event-%06d", written-1)
		await(t, 2*time.Minute, "the buffer to have "+last, func() bool { return exec.Command("grep", "-qr", last, dir).Run() == nil })
		buffered := time.Now()
		await(t, time.Minute, "the shipper to try in vain", func() bool { return time.Since(buffered) > 2*time.Second })
	}

	stop := start()
	await(t, 2*time.Minute, "the first line", func() bool { return len(stored()) > 0 })
	write()
	n.kill()
	write()
	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		awaitBuffered()
		stop(signal)
		stop = start()
	}
	n.start()
	n.awaitReady()
	await(t, 3*time.Minute, "all lines", func() bool { return len(stored()) >= written })
	once(t, stored(), written)
}

const scrapes = `
global: {scrape_interval: 1s}
scrape_configs:
- {job_name: plain, static_configs: [{targets: ["URL"]}]}
- {job_name: tls, static_configs: [{targets: ["URL"]}], scheme: https, tls_config: {ca_file: TRUST}}
- {job_name: login, static_configs: [{targets: ["URL"]}], scheme: https, tls_config: {ca_file: TRUST}, basic_auth: {username: prometheus, password: SECRET}}
`

func basic(secret string) string {
	return base64.StdEncoding.EncodeToString([]byte("shipper:" + secret))
}

// start writes the configuration and starts the program. stop waits for its end.
func (s *sender) start(t *testing.T, bin, dir, log, node string) (stop func(syscall.Signal)) {
	t.Helper()
	config := filepath.Join(dir, "config")
	replace := strings.NewReplacer("FILE", log, "DIR", dir, "URL", node, "CONFIG", config, "BIN", bin,
		"TRUST", s.ca, "SECRET", s.secret, "BASIC", basic(s.secret)).Replace
	if err := os.WriteFile(config, []byte(replace(s.config)), 0o600); err != nil {
		t.Fatal(err)
	}
	args := strings.Fields(replace(s.command))
	cmd, out := exec.Command(args[0], args[1:]...), &buffer{}
	libraries := bin + "/debian/usr/lib/"
	if strings.Contains(s.command, debian) {
		cmd.Env = append(os.Environ(), "LD_LIBRARY_PATH="+libraries+"x86_64-linux-gnu:"+libraries+"syslog-ng:"+bin+"/debian/lib/x86_64-linux-gnu")
	}
	cmd.Stdout, cmd.Stderr, cmd.Dir = out, out, dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	stop = func(signal syscall.Signal) {
		if cmd.ProcessState != nil {
			return
		}
		_ = syscall.Kill(-cmd.Process.Pid, signal) // and what it has started
		// As systemd does, for a shipper that waits for its node.
		defer time.AfterFunc(90*time.Second, func() { _ = cmd.Process.Kill() }).Stop()
		_ = cmd.Wait() // the exit code says nothing of the buffer
	}
	t.Cleanup(func() {
		stop(syscall.SIGKILL)
		if t.Failed() {
			t.Logf("%s", out)
		}
	})
	return stop
}

// events reads a whole stream.
func events(t *testing.T, c *client.Client, stream string) (data []string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	for e, err := range c.Events(ctx, stream, client.ReadOptions{}) {
		if err != nil {
			t.Fatal(err)
		}
		data = append(data, string(e.Data))
	}
	return data
}

var eventNumber = regexp.MustCompile(`event-\d{6}`)

// once checks that each of the first n events is there, and none twice.
func once(t *testing.T, data []string, n int) {
	t.Helper()
	seen := map[string]int{}
	for _, d := range data {
		seen[eventNumber.FindString(d)]++
	}
	missing, twice := 0, 0
	for i := range n {
		switch seen[fmt.Sprintf("event-%06d", i)] {
		case 0:
			missing++
		case 1:
		default:
			twice++
		}
	}
	if missing+twice > 0 || len(seen) != n {
		t.Errorf("of %d events %d are missing and %d are there more than once; %d in all", n, missing, twice, len(data))
	}
}
