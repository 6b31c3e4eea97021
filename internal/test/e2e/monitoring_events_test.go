//go:build linux

package e2e

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"
)

// TestMonitoringEvents gives a real Prometheus the jobs and the rules of the manual. Only the addresses
// differ, and the times, which are shorter.
func TestMonitoringEvents(t *testing.T) {
	if *prometheusDir == "" {
		t.Skip("run it with make monitoring")
	}
	nodes := startCluster(t, 3)
	awaitNewestFeatures(t, nodes)
	blocks := regexp.MustCompile("(?s)\n```yaml\n(.*?)\n```").FindAllStringSubmatch(contents("../../../docs/event-alerts.md"), -1)
	if len(blocks) < 2 {
		t.Fatal("the page lacks its jobs or its rules")
	}
	shorter := []string{"[5m]", "[15s]", "scrape_interval: 1m", "scrape_interval: 1s"}
	for i, n := range nodes {
		shorter = append(shorter, fmt.Sprintf("10.0.0.%d:", i+1), n.host+":")
	}
	push := func(count int, line string) {
		t.Helper()
		var values []string
		for i := range count {
			values = append(values, fmt.Sprintf(`["%d",%q]`, time.Now().UnixNano()+int64(i)*1000, line))
		}
		body := `{"streams":[{"stream":{"namespace":"shop","app":"checkout"},"values":[` + strings.Join(values, ",") + `]}]}`
		response, err := http.Post(nodes[0].url()+"/loki/api/v1/push", "application/json", strings.NewReader(body))
		if err != nil || response.Body.Close() != nil || response.StatusCode != http.StatusNoContent {
			t.Fatalf("a push has failed: %v, %v", response, err)
		}
	}
	rules := strings.Replace(blocks[1][1], "for: 1h", "for: 20m", 1) // which becomes 20 s
	p := startPrometheusWith(t, rules, strings.NewReplacer(shorter...).Replace(blocks[0][1]))
	await(t, readyDeadline, "a service that logs to raise no alert", func() bool {
		push(1, "all is well")
		return p.values("sum(up)") == "6" && p.values("min(checkout_lines > 0)") != "" && len(p.firing()) == 0
	})

	nodes[2].kill()
	await(t, readyDeadline, "the other nodes to respond", func() bool { return p.values("sum(up)") == "4" })
	push(11, "error: no stock")
	p.awaitAlerts("TooManyErrors : checkout has logged 11 errors")
	p.awaitAlerts("CheckoutIsSilent")
	p.awaitAlerts("CheckoutIsSilent", "EventQueryWarns", "EventQueryWarns") // neither selector matches a line

	// Without a quorum, the last node must not report silence.
	nodes[1].kill()
	p.awaitAlerts("EventQueryFails", "EventQueryFails")
}

// TestMonitoringOfTenantsAndMistakes: a job names its tenant without a header, and a mistaken query shows in up.
func TestMonitoringOfTenantsAndMistakes(t *testing.T) {
	if *prometheusDir == "" {
		t.Skip("run it with make monitoring")
	}
	nodes := startCluster(t, 1)
	awaitNewestFeatures(t, nodes)
	line := fmt.Sprintf(`{"streams":[{"stream":{"app":"cart"},"values":[["%d","paid"]]}]}`, time.Now().UnixNano())
	pushAsShop(t, nodes[0], nodes[0].host, line, http.StatusNoContent)
	jobs := "scrape_configs:\n"
	for name, selector := range map[string]string{"right": `{app="cart"}`, "misspelt": `{app="crat"}`, "pattern": `{app="ca*"}`} {
		jobs += fmt.Sprintf("  - {job_name: %s, metrics_path: /v1/query/metrics, static_configs: [{targets: ['%s:7480']}], "+
			"params: {name: [lines], tenant: [shop], query: ['sum(count_over_time(%s [1h])) or vector(0)']}}\n", name, nodes[0].host, selector)
	}
	p := startPrometheusWith(t, "groups: []", jobs)
	for query, want := range map[string]string{
		`lines{job="right"}`: "1", `lines{job="misspelt"}`: "0", `up{job="pattern"}`: "0",
		`dunlin_scrape_warnings{job="misspelt"}`: "1", `count(dunlin_scrape_warnings)`: "1",
	} {
		await(t, readyDeadline, query+" to be "+want, func() bool { return p.values(query) == want })
	}
}
