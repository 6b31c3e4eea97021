//go:build linux

package e2e

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

// TestMonitoringOfClients provokes the alerts on shippers and on failing requests.
func TestMonitoringOfClients(t *testing.T) {
	if *prometheusDir == "" {
		t.Skip("run it with make monitoring")
	}
	nodes := startCluster(t, 3)
	var targets []scrapeTarget
	for _, n := range nodes {
		targets = append(targets, scrapeTarget{Targets: []string{n.host + ":7483"}})
	}
	p := startPrometheus(t, targets)
	exportGroupMetrics(t, nodes...)
	await(t, time.Minute, "all nodes to be scraped", func() bool { return p.values("sum(up)") == "3" })

	// Without clients, only the tasks' counter moves. So DunlinRequestsFailing has nothing to fire on.
	clients := p.values("sum(dunlin_coordinator_requests_total)")
	const monitorReads = `sum(dunlin_coordinator_task_requests_total{task="consumer groups"})`
	before := p.values(monitorReads)
	await(t, time.Minute, "the groups to be read again", func() bool { return p.values(monitorReads) != before })
	if got := p.values("sum(dunlin_coordinator_requests_total)"); got != clients {
		t.Errorf("without a client, the requests rose from %s to %s", clients, got)
	}
	p.awaitFiring("DunlinShipper", 0)

	const timeInSeconds = `{"streams":[{"stream":{"app":"cart"},"values":[["1767323045","line"]]}]}`
	pushAsShop(t, nodes[0], nodes[0].host, timeInSeconds, http.StatusOK)
	p.awaitFiring("DunlinShipperDataRejected", 1)
	pushAsShop(t, nodes[0], nodes[0].host, timeInSeconds[:40], http.StatusBadRequest)
	p.awaitFiring("DunlinShipperDataRejected", 2)
	checkRejectionsAreShown(t, nodes)

	pushAsShop(t, nodes[0], "logs.example", timeInSeconds, http.StatusServiceUnavailable)
	p.awaitFiring("DunlinShipperRefused", 1)

	nodes[2].kill()
	p.awaitFiring("DunlinNodeDown", 1)
	p.awaitFiring("DunlinRequestsFailing", 0)
	if code, out := cli(t, "kv", "put", "b", "k", "v", "--w", "all", "--node", nodes[0].host); code == 0 {
		t.Fatalf("a write at level all succeeded without a replica: %s", out)
	}
	p.awaitFiring("DunlinRequestsFailing", 1)
}

// checkRejectionsAreShown asks the third node about what the first node has refused.
func checkRejectionsAreShown(t *testing.T, nodes []*node) {
	t.Helper()
	await(t, time.Minute, "an empty result to mention the rejections", func() bool {
		_, out := cli(t, "query", `{app="cart"}`, "--tenant", "shop", "--node", nodes[2].host)
		return strings.Contains(out, "refused 1 pushed line") && strings.Contains(out, "refused 1 whole push")
	})
	_, out := cli(t, "doctor", "--node", nodes[2].host)
	if !strings.Contains(out, `"shop" had 1 record refused`) || !strings.Contains(out, "1 whole request") || strings.Contains(out, "No problems") {
		t.Errorf("the doctor says:\n%s", out)
	}
	for _, kind := range []string{"records", "requests"} {
		if !strings.Contains(nodes[0].log.String(), "will not resend refused "+kind) {
			t.Errorf("the node has not logged the refused %s", kind)
		}
	}
}

// pushAsShop sends a push to a node, with a name in the header Host.
func pushAsShop(t *testing.T, n *node, host, body string, status int) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, n.url()+"/loki/api/v1/push", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	request.Host = host
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("X-Scope-OrgID", "shop")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != status {
		t.Fatalf("a push got %s, want %d", response.Status, status)
	}
}

// awaitFiring waits until so many alerts fire whose names have a prefix.
func (p *prometheusServer) awaitFiring(prefix string, count int) {
	p.t.Helper()
	var got string
	deadline := time.Now().Add(time.Minute)
	for poll := time.Tick(250 * time.Millisecond); time.Now().Before(deadline); <-poll {
		got = "\n" + strings.Join(p.firing(), "\n")
		if strings.Count(got, "\n"+prefix) == count {
			return
		}
	}
	p.t.Fatalf("want %d of %s, but these alerts fire:%s", count, prefix, got)
}
