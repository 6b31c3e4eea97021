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
	"strings"
	"sync"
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

const debian = "BIN/debian/usr/"

var senders = map[string]sender{
	"telegraf": {
		line: `harbour,tug=ada text="event-%06d" %d`,
		config: `
[agent]
  interval = "200ms"
  flush_interval = "200ms"
  omit_hostname = true
  metric_buffer_limit = 1000000
  metric_batch_size = 5000
[[inputs.tail]]
  files = ["FILE"]
  initial_read_offset = "beginning"
  data_format = "influx"
[[outputs.http]]
  url = "URL/v1/ingest?stream=telegraf&time=timestamp&key=name,tags,fields"
  data_format = "json"
  json_timestamp_units = "1ns"
  json_transformation = "metrics"
  content_encoding = "gzip"
  username = "shipper"
  password = "SECRET"
  tls_ca = "TRUST"
`,
		command: "BIN/telegraf CONFIG",
	},
	"syslog-ng": {
		line: `Jan  2 03:04:05 web-1 harbour: event-%06d %d`,
		config: `
@version: 3.38
options { use-rcptid(yes); time-reopen(1); };
source logs { file("FILE" follow-freq(0.1)); };
destination dunlin {
  http(
    url("URL/v1/ingest?stream=syslog-ng&time=time&type=program&key=id")
    method("POST")
    user("shipper") password("SECRET") tls(ca-file("TRUST"))
    body("$(format-json time=${R_ISODATE} id=${UNIQID} host=${HOST} program=${PROGRAM} message=${MESSAGE})")
    delimiter("\n")
    batch-lines(1000) batch-timeout(500)
    response-action(502 => disconnect 503 => disconnect 504 => disconnect)
  );
};
log { source(logs); destination(dunlin); flags(flow-control); };
`,
		command: debian + "sbin/syslog-ng -F --no-caps -f CONFIG -R DIR/persist -p DIR/pid -c DIR/ctl --module-path=" + debian + "lib/syslog-ng/3.38",
	},
	"rsyslog": {
		line: `Jan  2 03:04:05 web-1 harbour: event-%06d %d`,
		config: `
global(workDirectory="DIR")
module(load="imfile" mode="polling" pollingInterval="1")
module(load="omprog")
input(type="imfile" file="FILE" tag="harbour" freshStartTail="off")
template(name="event" type="list") {
  constant(value="{\"time\":\"") property(name="timegenerated" dateFormat="rfc3339")
  constant(value="\",\"key\":\"") property(name="uuid")
  constant(value="\",\"data\":{\"host\":\"") property(name="hostname" format="json")
  constant(value="\",\"message\":\"") property(name="msg" format="json")
  constant(value="\"}}\n")
}
action(type="omprog" binary="DUNLIN event append rsyslog - --http URL" template="event"
       action.resumeRetryCount="-1" queue.type="Disk" queue.filename="dunlin" queue.saveOnShutdown="on")
`,
		command: debian + "sbin/rsyslogd -n -iNONE -f CONFIG -M " + debian + "lib/x86_64-linux-gnu/rsyslog",
	},
}

const senderLines = 3000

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
	for name, s := range senders {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			log, err := os.Create(filepath.Join(dir, "app.log"))
			if err != nil {
				t.Fatal(err)
			}
			defer log.Close()
			write := func(from, to int) {
				for i := from; i < to; i++ {
					fmt.Fprintf(log, s.line+"\n", i, time.Now().UnixNano())
				}
			}
			write(0, senderLines/3)
			s.ca, s.secret = ca, secret
			s.start(t, bin, dir, log.Name(), url)
			sent := func() int { return len(events(t, others, name)) }
			await(t, time.Minute, name+" to send", func() bool { return sent() > 0 })
			write(senderLines/3, senderLines/2)
			nodes[0].kill()
			killed := time.Now()
			write(senderLines/2, senderLines)
			await(t, time.Minute, name+" to try in vain", func() bool { return time.Since(killed) > 2*time.Second })
			nodes[0].start()
			nodes[0].awaitReady()
			await(t, 2*time.Minute, name+" to send the rest", func() bool { return sent() >= senderLines })
			once(t, events(t, others, name), senderLines)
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

// start writes the configuration and starts the program.
func (s *sender) start(t *testing.T, bin, dir, log, node string) (kill func()) {
	t.Helper()
	config := filepath.Join(dir, "config")
	replace := strings.NewReplacer("FILE", log, "DIR", dir, "URL", node, "DUNLIN", binary, "CONFIG", config, "BIN", bin,
		"TRUST", s.ca, "SECRET", s.secret, "BASIC", basic(s.secret)).Replace
	if err := os.WriteFile(config, []byte(replace(s.config)), 0o600); err != nil {
		t.Fatal(err)
	}
	args := strings.Fields(replace(s.command))
	cmd, out := exec.Command(args[0], args[1:]...), &buffer{}
	libraries := bin + "/debian/usr/lib/"
	if strings.Contains(s.command, debian) {
		cmd.Env = append(os.Environ(), "DUNLIN_USER=shipper", "DUNLIN_PASSWORD="+s.secret, "DUNLIN_CA="+s.ca,
			"LD_LIBRARY_PATH="+libraries+"x86_64-linux-gnu:"+libraries+"syslog-ng:"+bin+"/debian/lib/x86_64-linux-gnu")
	}
	cmd.Stdout, cmd.Stderr, cmd.Dir = out, out, dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	kill = sync.OnceFunc(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // and what it has started
		_ = cmd.Wait()                                      // it was killed
		if t.Failed() {
			t.Logf("%s", out)
		}
	})
	t.Cleanup(kill)
	return kill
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
