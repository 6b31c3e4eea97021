//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

const alertRulesPath = "../../../deploy/prometheus/alerts.yaml"

var (
	yamlComment    = regexp.MustCompile(`(?m)^ *#.*$`)
	metricSelector = regexp.MustCompile(`\b((?:dunlin|process)_\w+)(\{[^}]*\})?`)
)

// alertSelectors returns the selectors in the alert rules, each with its metric's name at index 1. It leaves out
// those of the hottest partitions, which only a table under load has: TestMonitoring looks for them then.
func alertSelectors(t *testing.T) [][]string {
	all := metricSelector.FindAllStringSubmatch(yamlComment.ReplaceAllString(contents(alertRulesPath), ""), -1)
	if len(all) == 0 {
		t.Fatalf("found no metrics in %s", alertRulesPath)
	}
	return slices.DeleteFunc(all, func(selector []string) bool { return strings.HasPrefix(selector[1], "dunlin_table_hottest_partition_") })
}

func runCQL(t *testing.T, n *node, statements string) {
	t.Helper()
	if code, out := cli(t, "cql", "--host", n.host, "-e", statements); code != 0 {
		t.Fatalf("%s: %s", statements, out)
	}
}

const createShop = "CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};"

var needsSetup = regexp.MustCompile(`^dunlin_(group_.*|retention_((kept|period|minimum)_seconds|disk_over_limit|size_limit_stopped))$`)

// exportSizeLimitMetrics gives the events a period, and a size limit that no usable disk exceeds. The cluster must have a group.
func exportSizeLimitMetrics(t *testing.T, nodes ...*node) {
	t.Helper()
	operator{n: nodes[0]}.table(0, "99%", "set", "dunlin.events", "--retention", "365d", "--max-disk", "99%", "--min-retention", "7d")
	for _, n := range nodes {
		await(t, readyDeadline, "the metrics of a size limit", func() bool {
			_, page := get(n.admin() + "/metrics")
			return strings.Contains(page, "dunlin_retention_kept_seconds{") && strings.Contains(page, "dunlin_group_retention_seconds{")
		})
	}
}

// TestIdleSeries holds an idle node to the manual's 1,300 series, also with more tables than get their own labels.
// Every metric that an alert uses must be among them, except those that need a consumer group or a size limit.
func TestIdleSeries(t *testing.T) {
	parallel(t)
	nodes := startCluster(t, 3)
	check := func() {
		t.Helper()
		for _, n := range nodes {
			status, page := get(n.admin() + "/metrics")
			series := strings.Count(page, "\n") - strings.Count("\n"+page, "\n#")
			t.Logf("%s has %d series", n.host, series)
			if status != http.StatusOK || series > 1300 {
				t.Fatalf("%s: status %d, %d series", n.host, status, series)
			}
			for _, selector := range alertSelectors(t) {
				if !needsSetup.MatchString(selector[1]) && !strings.Contains(page, "# TYPE "+selector[1]+" ") {
					t.Errorf("%s does not export %s, which an alert uses", n.host, selector[1])
				}
			}
		}
	}
	check()
	if testing.Short() {
		return
	}
	statements := createShop
	for i := range 70 {
		statements += fmt.Sprintf("CREATE TABLE shop.t%d (k int PRIMARY KEY);", i)
	}
	runCQL(t, nodes[0], statements)
	check()
	checkMetrics(t, nodes[0])
	exportGroupMetrics(t, nodes[0])
	exportSizeLimitMetrics(t, nodes[0])
	_, page := get(nodes[0].admin() + "/metrics")
	for _, selector := range alertSelectors(t) {
		if !strings.Contains(page, "# TYPE "+selector[1]+" ") {
			t.Errorf("a node with a group and a size limit does not export %s, which an alert uses", selector[1])
		}
	}
}

// TestMonitoring runs the alert rules and the dashboard's queries in a real Prometheus, which scrapes
// two clusters of the same name. One is protected, and has the manual's job, with the target labels of a ServiceMonitor and
// some that collide with Dunlin's own. The other has a plain static configuration.
func TestMonitoring(t *testing.T) {
	if *prometheusDir == "" {
		t.Skip("run it with make monitoring")
	}
	nodes := startCluster(t, 3)
	bystander := startCluster(t, 1)[0]
	exportGroupMetrics(t, nodes...)
	exportGroupMetrics(t, bystander)
	exportSizeLimitMetrics(t, nodes...)
	exportSizeLimitMetrics(t, bystander)
	ca := protect(t, nodes)
	t.Setenv("DUNLIN_USER", nodes[0].login.User)
	t.Setenv("DUNLIN_PASSWORD", nodes[0].login.Password)

	var targets []scrapeTarget
	for i, n := range nodes {
		pod := fmt.Sprintf("dunlin-%d", i)
		targets = append(targets, scrapeTarget{Targets: []string{n.host + ":7483"}, Labels: map[string]string{
			"namespace": "shop", "service": "dunlin", "endpoint": "admin", "pod": pod, "instance": pod,
			"cluster": "kubernetes-1", "node": "worker-1",
		}})
	}
	jobs := manualJob(t, ca, addUser(t, nodes[0], "prometheus", "--monitor"), targets) +
		fmt.Sprintf("  - {job_name: open, static_configs: [{targets: ['%s:7483'], labels: {instance: dunlin-0}}]}\n", bystander.host) +
		fmt.Sprintf("  - {job_name: no-login, static_configs: [{targets: ['%s:7483']}]}\n", nodes[0].host)
	p := startPrometheusWith(t, contents(alertRulesPath), jobs)
	await(t, readyDeadline, "all nodes to be scraped, but not without a login", func() bool {
		return p.values("sum(up)") == "4" && p.values(`up{job="no-login"}`) == "0"
	})
	id := p.query(`dunlin_cluster_info{namespace="shop"}`)[0].Metric["cluster_id"]
	bystanderID := p.query(`dunlin_cluster_info{namespace=""}`)[0].Metric["cluster_id"]

	for _, selector := range alertSelectors(t) {
		if got := p.values("count(group by (namespace, instance) (" + selector[0] + "))"); got != "4" {
			t.Errorf("an alert uses %s, which [%s] of 4 new nodes export", selector[0], got)
		}
	}
	p.awaitAlerts()

	runCQL(t, nodes[0], createShop+"CREATE TABLE shop.orders (k int PRIMARY KEY); CREATE TABLE shop.old (k int PRIMARY KEY);"+
		"INSERT INTO shop.old (k) VALUES (1);")
	await(t, readyDeadline, "the series of a new table", func() bool { return p.values(`sum(dunlin_table_rows_written_total{table="old"})`) == "1" })
	runCQL(t, nodes[0], "DROP TABLE shop.old;")
	await(t, readyDeadline, "the series of a dropped table to go", func() bool { return p.values(`count({table="old"})`) == "" })
	await(t, readyDeadline, "its bytes to count as offline", func() bool { return p.values(`count(dunlin_table_offline_disk_bytes > 0)`) == "3" })
	reportBackup(t, nodes[0])

	nodes[2].kill()
	nodeDown := fmt.Sprintf("DunlinNodeDown %s: No node of cluster dunlin reaches the member at %s:7481", id, nodes[2].host)
	p.awaitAlerts(nodeDown)
	nodes[2].start()
	p.awaitAlerts()

	bystander.kill()
	p.awaitAlerts("DunlinClusterDown " + bystanderID)
	bystander.start()
	p.awaitAlerts()

	await(t, 2*time.Minute, "all nodes to find the replicas converged", func() bool {
		return p.values(`count(dunlin_cluster_converged_timestamp_seconds{namespace="shop"} > 0)`) == "3"
	})

	// An outage under load gives every panel something to show.
	nodes[2].kill()
	board := readDashboard(t, p)
	board.awaitData(id, func() {
		runCQL(t, nodes[0], "INSERT INTO shop.orders (k) VALUES (1); SELECT * FROM shop.orders WHERE k = 1;")
		if code, out := cli(t, "query", `{stream=~".+"}`, "--node", nodes[0].host); code != 0 {
			t.Fatalf("a query at quorum failed with one node down: %s", out)
		}
		if code, out := cli(t, "kv", "put", "b", "k", "v", "--w", "all", "--node", nodes[1].host); code == 0 {
			t.Fatalf("a write at level all succeeded without a replica: %s", out)
		}
	})
	const hottest = `dunlin_table_hottest_partition_share and dunlin_table_hottest_partition_rate{op=~"read|write"}`
	if len(p.query(hottest)) == 0 {
		t.Errorf("under load, no node exports %s, which an alert uses", hottest)
	}
	for _, query := range onCallQueries(t) {
		await(t, readyDeadline, "a result of the manual's query "+query, func() bool { return len(p.query(query)) > 0 })
	}
	for cluster, want := range map[string]string{id: "2 ready, 1 down", bystanderID: "1 ready, 0 down"} {
		if got := board.figure(cluster, "Nodes ready") + " ready, " + board.figure(cluster, "Nodes down") + " down"; got != want {
			t.Errorf("the dashboard shows %s, want %s", got, want)
		}
	}
	nodes[1].kill()
	await(t, time.Minute, "the loss of the quorum to be reported", func() bool {
		firing := strings.Join(p.firing(), "\n")
		return strings.Contains(firing, "DunlinQuorumLost "+id) && strings.Contains(firing, "DunlinMajorityLost "+id)
	})
}

// onCallQueries returns the queries in the manual's table of questions.
func onCallQueries(t *testing.T) (queries []string) {
	t.Helper()
	_, section, _ := strings.Cut(contents("../../../docs/monitoring.md"), "\n## On-call questions\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, row := range regexp.MustCompile("(?m)^\\|[^|]+\\| `([^`]+)` \\|").FindAllStringSubmatch(section, -1) {
		queries = append(queries, row[1])
	}
	if len(queries) < 8 {
		t.Fatalf("the page has only the queries %q", queries)
	}
	return queries
}

// manualJob returns the scrape_configs of the manual, with other files and targets.
func manualJob(t *testing.T, ca, password string, targets []scrapeTarget) string {
	t.Helper()
	block := regexp.MustCompile(`(?s)\n   scrape_configs:\n.*? static_configs:`).FindString(contents("../../../docs/monitoring.md"))
	static, err := json.Marshal(targets)
	if err != nil || block == "" {
		t.Fatalf("the page has the job %q: %v", block, err)
	}
	passwordFile := filepath.Join(t.TempDir(), "password")
	putFile(t, passwordFile, password+"\n")
	return strings.NewReplacer("\n   ", "\n", "ca.pem", ca, "dunlin.password", passwordFile).Replace(block) + " " + string(static) + "\n"
}

// reportBackup tells the cluster that a backup has finished.
func reportBackup(t *testing.T, n *node) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, n.admin()+"/v1/backups", strings.NewReader(`{"id":"1","destination":"/backups"}`))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.SetBasicAuth(n.login.User, n.login.Password)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		t.Fatalf("reporting a backup: %s", resp.Status)
	}
}
