//go:build linux

package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

const (
	collectorAddress = sendersHost + ":4318"
	// The collector's default queue holds 1,000 requests.
	requestsInOutage = 1500
	// sdkPatience is how long OpenTelemetry's SDKs wait for the collector before they drop their records.
	sdkPatience = 10 * time.Second
)

// collectThroughAnOutage sends more requests than the collector's default queue holds while its node is
// down, and then restarts and kills the collector. Every record is stored, and once.
func collectThroughAnOutage(t *testing.T, bin string, n *node, others *client.Client, s sender) {
	s.config = recipe(t, "OpenTelemetry", "/var/lib/otelcol", "DIR", "https://node:7480", "URL", "LOGIN", "BASIC",
		"http: {}", `http: {endpoint: "`+collectorAddress+`"}`,
		"service:\n", "service:\n  telemetry: {metrics: {level: none}}\n") // it would listen on a port of localhost
	s.command = "BIN/collector --config file:CONFIG"
	dir, sent := t.TempDir(), 0
	start := func() (stop func(syscall.Signal)) {
		stop = s.start(t, bin, dir, "", "https://"+n.host+":7480")
		await(t, time.Minute, "the collector to listen", func() bool {
			status, _ := get("http://" + collectorAddress + "/v1/logs")
			return status == http.StatusMethodNotAllowed
		})
		return stop
	}
	send := func(requests int) {
		for range requests {
			sent += exportRecords(t, sent)
		}
	}
	awaitStored := func() {
		await(t, 3*time.Minute, "the collector to send its queue", func() bool { return len(events(t, others, "collector")) >= sent })
	}

	stop := start()
	send(100)
	awaitStored()
	send(100)
	n.kill()
	send(requestsInOutage)
	stop(syscall.SIGTERM)
	stop = start()
	send(100)
	stop(syscall.SIGKILL)
	n.start()
	n.awaitReady()
	start()
	awaitStored()
	once(t, events(t, others, "collector"), sent)
}

// exportRecords sends one request as an SDK does, and returns the number of its records. A node
// recognises a repeated request only if that has several records.
func exportRecords(t *testing.T, first int) (count int) {
	t.Helper()
	var records []string
	for i := range 2 {
		records = append(records, fmt.Sprintf(`{"timeUnixNano":"%d","body":{"stringValue":"event-%06d"}}`, time.Now().UnixNano(), first+i))
	}
	body := `{"resourceLogs":[{"resource":{"attributes":[{"key":"service.name","value":{"stringValue":"collector"}}]},` +
		`"scopeLogs":[{"logRecords":[` + strings.Join(records, ",") + `]}]}]}`
	sdk := http.Client{Timeout: sdkPatience}
	response, err := sdk.Post("http://"+collectorAddress+"/v1/logs", "application/json", strings.NewReader(body))
	if err != nil {
		t.Fatalf("after %d records: %v", first, err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Fatalf("after %d records, the collector responds with %s", first, response.Status)
	}
	return len(records)
}
