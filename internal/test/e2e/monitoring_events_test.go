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
	nodes := startNodes(t, 194, 3)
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
	p := startPrometheusWith(t, "127.0.77.198:9090", blocks[1][1], strings.NewReplacer(shorter...).Replace(blocks[0][1]))
	await(t, readyDeadline, "a service that logs to raise no alert", func() bool {
		push(1, "all is well")
		return p.values("sum(up)") == "6" && p.values("min(checkout_lines > 0)") != "" && len(p.firing()) == 0
	})

	nodes[2].kill()
	await(t, readyDeadline, "the other nodes to respond", func() bool { return p.values("sum(up)") == "4" })
	push(11, "error: no stock")
	p.awaitAlerts("TooManyErrors : checkout has logged 11 errors")
	p.awaitAlerts("CheckoutIsSilent")

	// Without a quorum, the last node must not report silence.
	nodes[1].kill()
	p.awaitAlerts("EventQueryFails", "EventQueryFails")
}
