//go:build linux

package e2e

import (
	"encoding/json"
	"flag"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/test/loopback"
)

var prometheusDir = flag.String("prometheus", "", "where scripts/prometheus.sh has put Prometheus; empty: TestMonitoring is skipped")

// prometheusServer is a running Prometheus with the project's alert rules.
type prometheusServer struct {
	t   *testing.T
	url string
}

// scrapeTarget is a node with the labels that service discovery would give it.
type scrapeTarget struct {
	Targets []string          `json:"targets"`
	Labels  map[string]string `json:"labels"`
}

var ruleWait = regexp.MustCompile(`(?m)^( +for: )(\w+)$`)

// hastenRules divides each rule's waiting time by 60. The expressions stay as they are shipped.
func hastenRules(t *testing.T, rules string) string {
	return ruleWait.ReplaceAllStringFunc(rules, func(line string) string {
		parts := ruleWait.FindStringSubmatch(line)
		wait, err := time.ParseDuration(parts[2])
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprintf("%s%ds", parts[1], int(wait.Minutes()))
	})
}

func startPrometheus(t *testing.T, targets []scrapeTarget) *prometheusServer {
	t.Helper()
	static, err := json.Marshal(targets)
	if err != nil {
		t.Fatal(err)
	}
	return startPrometheusWith(t, contents(alertRulesPath), "scrape_configs: [{job_name: any-name, static_configs: "+string(static)+"}]")
}

func startPrometheusWith(t *testing.T, rules, scrapeConfigs string) *prometheusServer {
	t.Helper()
	address := loopback.Host(t) + ":9090"
	dir := t.TempDir()
	for name, text := range map[string]string{
		"alerts.yaml":    hastenRules(t, rules),
		"prometheus.yml": "global: {scrape_interval: 1s, evaluation_interval: 1s}\nrule_files: [alerts.yaml]\n" + scrapeConfigs + "\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.Command(filepath.Join(*prometheusDir, "prometheus"), "--config.file", filepath.Join(dir, "prometheus.yml"),
		"--storage.tsdb.path", filepath.Join(dir, "data"), "--web.listen-address", address)
	log := &buffer{}
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // fails only if it has ended
		_ = cmd.Wait()         // reports the kill
		if t.Failed() {
			t.Logf("Prometheus:\n%s", log)
		}
	})
	p := &prometheusServer{t: t, url: "http://" + address}
	await(t, readyDeadline, "Prometheus to be ready", func() bool {
		status, _ := get(p.url + "/-/ready")
		return status == 200
	})
	return p
}

// api calls Prometheus' HTTP API. It asks again if a busy machine lets the call time out.
func (p *prometheusServer) api(path string, parameters url.Values, data any) {
	p.t.Helper()
	var status int
	var body string
	await(p.t, readyDeadline, "a response from Prometheus", func() bool {
		status, body = get(p.url + "/api/v1/" + path + "?" + parameters.Encode())
		return status != 0
	})
	response := struct{ Data any }{data}
	if err := json.Unmarshal([]byte(body), &response); err != nil || status != 200 {
		p.t.Fatalf("%s %v: status %d, %v: %s", path, parameters, status, err, body)
	}
}

// sample is a series' labels, with its time and its value as text.
type sample struct {
	Metric map[string]string
	Value  [2]any
}

func (p *prometheusServer) query(expr string) []sample {
	p.t.Helper()
	var data struct{ Result []sample }
	p.api("query", url.Values{"query": {expr}}, &data)
	return data.Result
}

// values returns the results of a query, with commas.
func (p *prometheusServer) values(expr string) string {
	p.t.Helper()
	var all []string
	for _, s := range p.query(expr) {
		all = append(all, fmt.Sprint(s.Value[1]))
	}
	return strings.Join(all, ",")
}

// firing returns the name, cluster id and description of each firing alert. It fails the test if a
// rule cannot be evaluated.
func (p *prometheusServer) firing() (alerts []string) {
	p.t.Helper()
	var data struct {
		Groups []struct {
			Rules []struct {
				Name, LastError string
				Alerts          []struct {
					State               string
					Labels, Annotations map[string]string
				}
			}
		}
	}
	p.api("rules", nil, &data)
	for _, group := range data.Groups {
		for _, rule := range group.Rules {
			if rule.LastError != "" {
				p.t.Fatalf("%s: %s", rule.Name, rule.LastError)
			}
			for _, a := range rule.Alerts {
				// The disk is the test machine's, and may really be filling.
				if a.State == "firing" && !strings.HasPrefix(rule.Name, "DunlinDisk") {
					alerts = append(alerts, rule.Name+" "+a.Labels["cluster_id"]+": "+a.Annotations["description"])
				}
			}
		}
	}
	return alerts
}

// awaitAlerts waits until exactly the given alerts fire, in the order of the rules. Each is given by
// the start of what firing returns.
func (p *prometheusServer) awaitAlerts(want ...string) {
	p.t.Helper()
	var got []string
	deadline := time.Now().Add(time.Minute)
	for poll := time.Tick(250 * time.Millisecond); time.Now().Before(deadline); <-poll {
		got = p.firing()
		if slices.EqualFunc(got, want, strings.HasPrefix) {
			p.t.Logf("firing: %q", got)
			return
		}
	}
	p.t.Fatalf("these alerts fire: %q; want %q", got, want)
}
