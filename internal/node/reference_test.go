package node

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

var update = flag.Bool("update", false, "rewrite the metrics reference")

const referencePath = "../../docs/reference/metrics.md"

const referenceIntro = `# Metrics reference

<!-- Generated from the metrics of a running node: go test ./internal/node -run TestMetrics -update -->

Each node serves these metrics at ':7483/metrics', with the standard 'go_*' and 'process_*' metrics. A protected cluster needs [a login](../monitoring.md#the-login). They describe that node only, and counters start at 0 when it starts. Histograms, and some series with labels, appear only after their first event. [Monitor a cluster](../monitoring.md) has queries and alerts.

After the name of a metric come its type and its labels.
`

// referenceSections are the page's headings, each with the components of its metrics.
var referenceSections = []struct {
	title      string
	components []string
}{
	{"Node", []string{"node", "recovered"}},
	{"Cluster and peers", []string{"cluster", "peer"}},
	{"Tables", []string{"table"}},
	{"Backup", []string{"backup"}},
	{"HTTP API", []string{"httpapi"}},
	{"Tailing", []string{"tail"}},
	{"Queries", []string{"query"}},
	{"Consumer groups", []string{"group"}},
	{"CQL", []string{"cql"}},
	{"Admin API", []string{"admin"}},
	{"Authentication and TLS", []string{"login", "tls"}},
	{"Usage by user", []string{"user"}},
	{"Coordinator", []string{"coordinator"}},
	{"Replica", []string{"replica"}},
	{"Storage", []string{"storage"}},
	{"Hinted handoff", []string{"hinted"}},
	{"Batchlog", []string{"batchlog"}},
	{"Anti-entropy and scrubbing", []string{"antientropy", "scrub"}},
	{"Tombstone GC", []string{"purge"}},
	{"Retention", []string{"retention"}},
	{"Rebalancing", []string{"rebalance"}},
	{"Catalog", []string{"catalog"}},
	{"Gossip", []string{"membership"}},
	{"Internode transport", []string{"transport"}},
	{"Limits", []string{"bound"}},
}

// TestMetrics compares the manual with the metrics of a real node.
func TestMetrics(t *testing.T) {
	metrics := describeMetrics(t, runSingleNode(t).env.Registry)

	t.Run("the reference is current", func(t *testing.T) {
		want := renderReference(t, metrics)
		if *update {
			if err := os.WriteFile(referencePath, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if readPage(t, referencePath) != want {
			t.Errorf("%s differs from the code; run: go test ./internal/node -run TestMetrics -update", referencePath)
		}
	})

	t.Run("the manual names only metrics that exist", func(t *testing.T) {
		pages, err := filepath.Glob("../../docs/*.md")
		if err != nil || len(pages) == 0 {
			t.Fatalf("found no pages: %v", err)
		}
		lookUps, _ := filepath.Glob("../../docs/reference/*.md")
		// The commands' help names keyspaces that begin like metrics.
		pages = append(pages, slices.DeleteFunc(lookUps, func(page string) bool { return filepath.Base(page) == "cli.md" })...)
		// The upgrade page lists the metrics of 0.1 without their prefix, so they are not matched.
		for _, page := range append(pages, "../../README.md") {
			for _, name := range unknownMetrics(readPage(t, page), metrics) {
				t.Errorf("%s names %s, which a node does not export", page, name)
			}
		}
	})

	t.Run("unknown names are found", func(t *testing.T) {
		const page = "`dunlin_node_ready` dunlin_node_red dunlin_*_bound_used dunlin_none_* " +
			"dunlin_cql_statement_seconds_bucket[5m] dunlin_node_ready_bucket"
		want := []string{"dunlin_node_red", "dunlin_none_*", "dunlin_node_ready_bucket"}
		if got := unknownMetrics(page, metrics); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func readPage(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// runSingleNode runs a cluster of one node until the test ends, and returns when it is ready:
// some components register their metrics only on a member.
func runSingleNode(t *testing.T) *Node {
	cfg := DefaultConfig()
	cfg.DataDir = t.TempDir()
	cfg.Bootstrap, cfg.Insecure = true, true
	cfg.ReplicationFactor = 1
	assignFreePorts(t, &cfg.Listen.HTTPPort, &cfg.Listen.InternodePort, &cfg.Listen.GossipPort, &cfg.Listen.AdminPort, &cfg.Listen.CQLPort)
	env, err := SystemEnv(slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	n, err := Open(cfg, env)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := n.Run(ctx); err != nil {
			t.Error(err)
		}
	}()
	t.Cleanup(func() {
		stop()
		<-ended
	})
	for poll := time.Tick(10 * time.Millisecond); len(n.Readiness.Unready()) > 0; {
		select {
		case <-ended:
			t.Fatal("the node stopped before it was ready")
		case <-poll:
		}
	}
	return n
}

func assignFreePorts(t *testing.T, ports ...*int) {
	for _, port := range ports {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close() // held until all are chosen, so that they differ
		*port = l.Addr().(*net.TCPAddr).Port
	}
}

type metricInfo struct {
	name, kind, help string
	labels           []string
}

// component is the second word of the name, except for the metrics that every limit has.
func (m metricInfo) component() string {
	if strings.Contains(m.name, "_bound_") {
		return "bound"
	}
	return strings.Split(m.name, "_")[1]
}

func (m metricInfo) meaning() string {
	if len(m.labels) == 0 {
		return fmt.Sprintf("(%s): %s", m.kind, m.help)
	}
	return fmt.Sprintf("(%s; `%s`): %s", m.kind, strings.Join(m.labels, "`, `"), m.help)
}

// A Desc shows its fields only as text.
var (
	descFields = regexp.MustCompile(`^Desc\{fqName: "(\w+)", help: ("(?:[^"\\]|\\.)*"),.* constLabels: \{(.*)\}, variableLabels: \{(.*)\}\}$`)
	labelName  = regexp.MustCompile(`(\w+)(?:="[^"]*")?`)
)

// describeMetrics returns Dunlin's registered metrics by name, also those that have no series yet.
func describeMetrics(t *testing.T, registry *prometheus.Registry) []metricInfo {
	descs := make(chan *prometheus.Desc)
	go func() {
		registry.Describe(descs)
		close(descs)
	}()
	kindOf := metricKinds(t, registry)
	var all []metricInfo
	for desc := range descs {
		fields := descFields.FindStringSubmatch(desc.String())
		if fields == nil {
			t.Errorf("cannot parse %s", desc)
			continue
		}
		if !strings.HasPrefix(fields[1], "dunlin_") {
			continue
		}
		help, err := strconv.Unquote(fields[2])
		if err != nil {
			t.Errorf("cannot parse %s: %v", desc, err)
		}
		m := metricInfo{name: fields[1], kind: kindOf(fields[1]), help: help}
		for _, label := range labelName.FindAllStringSubmatch(fields[3]+","+fields[4], -1) {
			m.labels = append(m.labels, label[1])
		}
		all = append(all, m)
	}
	slices.SortFunc(all, func(a, b metricInfo) int { return strings.Compare(a.name, b.name) })
	return slices.CompactFunc(all, func(a, b metricInfo) bool { return a.name == b.name })
}

// metricKinds returns a function that gives a metric's type. A Desc has none, so counters and
// gauges are told apart by name, a convention that is checked on all series that exist. A histogram
// either has its series in the registry from the start, or is named like a duration.
func metricKinds(t *testing.T, registry *prometheus.Registry) func(name string) string {
	families, err := registry.Gather()
	if err != nil {
		t.Error(err)
	}
	histograms := map[string]bool{}
	kindOf := func(name string) string {
		switch {
		case histograms[name], strings.HasSuffix(name, "_duration_seconds"), strings.HasSuffix(name, "_visibility_lag_seconds"):
			return "histogram"
		case strings.HasSuffix(name, "_total"):
			return "counter"
		}
		return "gauge"
	}
	for _, family := range families {
		name := family.GetName()
		kind := strings.ToLower(family.GetType().String())
		histograms[name] = kind == "histogram"
		if strings.HasPrefix(name, "dunlin_") && kindOf(name) != kind {
			t.Errorf("%s is a %s, but is named like a %s", name, kind, kindOf(name))
		}
	}
	return kindOf
}

func renderReference(t *testing.T, metrics []metricInfo) string {
	var b strings.Builder
	b.WriteString(strings.ReplaceAll(referenceIntro, "'", "`"))
	listed := map[string]bool{}
	for _, section := range referenceSections {
		fmt.Fprintf(&b, "\n## %s\n\n", section.title)
		var meanings []string
		names := map[string][]string{} // by meaning, which metrics may share
		for _, m := range metrics {
			if !slices.Contains(section.components, m.component()) {
				continue
			}
			meaning := m.meaning()
			if names[meaning] == nil {
				meanings = append(meanings, meaning)
			}
			names[meaning] = append(names[meaning], m.name)
			listed[m.name] = true
		}
		for _, meaning := range meanings {
			fmt.Fprintf(&b, "- `%s` %s\n", strings.Join(names[meaning], "`, `"), meaning)
		}
	}
	for _, m := range metrics {
		if !listed[m.name] {
			t.Errorf("%s belongs to no section: add its component to referenceSections", m.name)
		}
	}
	return b.String()
}

var metricInText = regexp.MustCompile(`\bdunlin_[a-z0-9_*]+`)

// unknownMetrics returns the names in a page that match no metric. A name may contain *.
func unknownMetrics(page string, metrics []metricInfo) (unknown []string) {
	for _, pattern := range metricInText.FindAllString(page, -1) {
		if strings.Contains(pattern, "_linux_") || pattern == "dunlin_node" {
			continue // the name of a release artifact, or of the fixture for pytest
		}
		if pattern == "dunlin_scrape_warnings" {
			continue // a query's scrape has it, and /metrics does not
		}
		matches := func(m metricInfo) bool {
			names := []string{m.name}
			if m.kind == "histogram" {
				names = append(names, m.name+"_bucket", m.name+"_sum", m.name+"_count")
			}
			return slices.ContainsFunc(names, func(name string) bool {
				matched, _ := path.Match(pattern, name) // the pattern has no character that could be invalid
				return matched
			})
		}
		if !slices.ContainsFunc(metrics, matches) {
			unknown = append(unknown, pattern)
		}
	}
	return unknown
}
