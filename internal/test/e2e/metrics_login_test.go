//go:build linux

package e2e

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
)

// metricsURL has the node's login, if its cluster is protected.
func (n *node) metricsURL() string { return n.adminURLAs(n.login.User, n.login.Password, "/metrics") }

func (n *node) adminURLAs(user, password, path string) string {
	u := url.URL{Scheme: "http", Host: n.host + ":7483", Path: path}
	if user != "" {
		u.User = url.UserPassword(user, password)
	}
	return u.String()
}

// TestMetricsNeedALogin: no anonymous route names a user or a table. A monitor scrapes, also on
// a node that has restarted without a majority, and may do nothing else.
func TestMetricsNeedALogin(t *testing.T) {
	parallel(t)
	nodes := startCluster(t, 2)
	n := nodes[0]
	awaitNewestFeatures(t, nodes)
	runCQL(t, n, "CREATE KEYSPACE mergers WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}; CREATE TABLE mergers.acme_bid (k int PRIMARY KEY);")
	password := addUser(t, n, "jane_roe", "--monitor")
	ca := protect(t, nodes)
	scrapes := func(url string) {
		t.Helper()
		await(t, readyDeadline, "a scrape with the table", func() bool {
			status, page := get(url)
			return status == http.StatusOK && strings.Contains(page, "acme_bid")
		})
	}
	scrapes(n.metricsURL()) // as an administrator
	scrapes(n.adminURLAs("jane_roe", password, "/metrics"))
	if status, page := get(n.adminURLAs("jane_roe", password, "/v1/users")); status != http.StatusForbidden {
		t.Errorf("a monitor lists the users: %d %s", status, page)
	}

	checkBenchLogsIn(t, n, ca)

	nodes[1].kill()
	n.kill()
	n.start()
	scrapes(n.adminURLAs("jane_roe", password, "/metrics"))
	if status, page := get(n.admin() + "/metrics"); status != http.StatusUnauthorized {
		t.Errorf("without a login: %d %.300s", status, page)
	}
	for _, at := range []string{n.admin(), n.url()} {
		for _, path := range []string{"/", "/metrics", "/healthz", "/readyz", "/readyz?data=true", "/v1/session", "/v1/status", "/v1/query/metrics"} {
			if _, page := get(at + path); strings.Contains(page, "acme_bid") || strings.Contains(page, "jane_roe") {
				t.Errorf("without a login, %s%s shows %.300s", at, path, page)
			}
		}
	}

	n.kill()
	n.args = append(n.args, "--metrics-public")
	n.start()
	scrapes(n.admin() + "/metrics")
}

// checkBenchLogsIn: "bench --admin" reads the CPU time from the metrics.
func checkBenchLogsIn(t *testing.T, n *node, ca string) {
	t.Helper()
	login := loginEnv(ca, n.login.User, n.login.Password)
	if code, out := cliWith(t, login, "bench", "write", "--duration", "300ms", "--clients", "1", "--http", "https://"+n.host+":7480", "--admin", "https://"+n.host+":7483"); code != 0 {
		t.Errorf("bench: %s", out)
	}
}
