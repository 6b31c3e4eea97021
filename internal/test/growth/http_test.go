package growth_test

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

const (
	plainJSON = "application/json"
	lines     = "application/x-ndjson"
)

// body is a case that posts a body with n copies of a pattern in the place of %s.
func body(name string, n int, path, contentType, format, pattern, separator string) growthCase {
	return growthCase{name, n, func(c *cluster, n int) func() {
		return c.post(path, contentType, fmt.Sprintf(format, list(n, pattern, separator)))
	}}
}

// afterEvents is a case that appends n events, and measures a read.
func afterEvents(name string, n int, event func(i int) string, path string) growthCase {
	return growthCase{name, n, func(c *cluster, n int) func() {
		var all strings.Builder
		for i := range n {
			all.WriteString(event(i) + "\n")
		}
		c.post("/v1/events", lines, all.String())()
		return c.get(path)
	}}
}

func inOneStream(int) string   { return `{"stream":"s","type":"t","data":1}` }
func inOwnStream(i int) string { return fmt.Sprintf(`{"stream":"s%d","type":"t","data":1}`, i) }
func withOneKey(int) string {
	return `{"stream":"s","type":"t","time":"2025-01-01T00:00:00Z","key":"k","data":1}`
}
func inOwnWindow(i int) string {
	at := time.Date(2025, 1, 1-7*i, 0, 0, 0, 0, time.UTC)
	return fmt.Sprintf(`{"stream":"s","type":"t","time":%q,"data":1}`, at.Format(time.RFC3339))
}

// BenchmarkGrowthHTTP measures events, logs and values.
func BenchmarkGrowthHTTP(b *testing.B) {
	const (
		attribute = `{"key":"k#","value":{"intValue":"#"}}`
		record    = `{"body":{"stringValue":"line #"}}`
	)
	run(b, 1, []growthCase{
		body("events-in-request", 1000, "/v1/events", lines, "%s", `{"stream":"s","type":"t","data":#}`, "\n"),
		body("streams-in-request", 1000, "/v1/events", lines, "%s", `{"stream":"s#","type":"t","data":#}`, "\n"),
		body("ingest-records", 1000, "/v1/ingest?stream=s", plainJSON, "[%s]", `{"n":#}`, ","),
		body("json-keys", 2000, "/v1/ingest?stream=s", plainJSON, "{%s}", `"k#":#`, ","),
		body("otlp-records", 1000, "/v1/logs", plainJSON, `{"resourceLogs":[{"scopeLogs":[{"logRecords":[%s]}]}]}`, record, ","),
		body("otlp-resources", 500, "/v1/logs", plainJSON, `{"resourceLogs":[%s]}`, `{"resource":{"attributes":[`+attribute+`]},"scopeLogs":[{"logRecords":[`+record+`]}]}`, ","),
		body("otlp-attributes", 2000, "/v1/logs", plainJSON, `{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"attributes":[%s]}]}]}]}`, attribute, ","),
		afterEvents("events-read", 1000, inOneStream, "/v1/streams/s/events?limit=10000"),
		afterEvents("windows", 100, inOwnWindow, "/v1/streams/s/events?limit=10000"),
		afterEvents("beside-windows", 100, inOwnWindow, "/v1/streams/s/events?limit=1"),
		afterEvents("beside-events", 5000, inOneStream, "/v1/streams/s/events?limit=10"),
		afterEvents("beside-streams", 5000, inOwnStream, "/v1/streams?limit=100"),
		afterEvents("beside-event-retries", 2000, withOneKey, "/v1/streams/s/events"),
		{"beside-value-overwrites", 5000, func(c *cluster, n int) func() {
			c.parallel(n, func(i int) error { return c.request("PUT", "/v1/kv/b/k", "text/plain", fmt.Sprint(i)) })
			return c.get("/v1/kv/b/k")
		}},
		{"followers", 50, followers},
	})
}

// followers measures the delivery of one event to each of n followers.
func followers(c *cluster, n int) func() {
	ctx, cancel := context.WithCancel(context.Background())
	c.b.Cleanup(cancel)
	tails := make([]*bufio.Scanner, n)
	c.parallel(n, func(i int) error {
		r, err := http.NewRequestWithContext(ctx, "GET", "http://10.0.0.1:7480/v1/streams/s/tail", nil)
		if err != nil {
			return err
		}
		response, err := c.http.Do(r)
		if err == nil {
			tails[i] = bufio.NewScanner(response.Body)
		}
		return err
	})
	post := c.post("/v1/events", lines, `{"stream":"s","type":"awaited","data":1}`)
	return func() {
		post()
		for _, tail := range tails {
			for found := false; !found; found = strings.Contains(tail.Text(), "awaited") {
				if !tail.Scan() {
					c.b.Fatalf("a follower was cut off: %v", tail.Err())
				}
			}
		}
	}
}
