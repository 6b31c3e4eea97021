//go:build linux

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// patientGet waits for a query for as long as the node does.
func patientGet(t *testing.T, n *node, route string) string {
	t.Helper()
	response, err := http.Get(n.url() + "/loki/api/v1/" + route + "&timeout=5m")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%s: %d %.300s: %v", route, response.StatusCode, body, err)
	}
	return string(body)
}

// Streams with ids of 800 bytes fill a list soon. No line is lost, the list says that it is cut, and
// the doctor names the label.
func TestRequestIDInALabel(t *testing.T) {
	if testing.Short() {
		t.Skip("pushes 11,000 streams")
	}
	parallel(t)
	const streams = 11_000
	n := startCluster(t, 1)[0]
	way := pushWay{path: "/loki/api/v1/push", media: "application/json", encode: pushJSONBody, node: n}
	at := []time.Time{time.Now().Add(-time.Minute)}
	var request []podLines
	for i := range streams {
		request = append(request, podLines{labels: [][2]string{{"app", "cart"}, {"request", fmt.Sprintf("%0800d", i)}}, times: at, lines: []string{"paid"}})
		if len(request) == 500 {
			way.post(t, request)
			request = nil
		}
	}
	for route, want := range map[string]string{
		"query?query=" + url.QueryEscape(`sum(count_over_time({app="cart"}[1h]))`): fmt.Sprintf(`"%d"`, streams),
		"label/request/values?": "values are listed, because a list may take 8 MiB",
		"series?":               "series are listed, because a list may take 8 MiB",
		"label/app/values?":     `"data":["cart"]}`,
	} {
		body := patientGet(t, n, route)
		if !strings.Contains(body, want) || len(body) > 8<<20 {
			t.Errorf("%s: %d bytes that end with %s", route, len(body), body[max(len(body)-300, 0):])
		}
	}
	var d client.Diagnosis
	cliJSON(t, &d, "doctor", "--node", n.host)
	if want := `Label "request" of tenant "default" has at least 11000 values`; !strings.Contains(fmt.Sprint(d.Findings), want) {
		t.Errorf("the doctor does not say %q: %+v", want, d.Findings)
	}
}

// The lines lie evenly in 16 minutes, and are more than index/stats counts.
func TestStatisticsAreEstimated(t *testing.T) {
	if testing.Short() {
		t.Skip("pushes 120,000 lines")
	}
	parallel(t)
	const lines, gap = 120_000, 8 * time.Millisecond
	n := startCluster(t, 1)[0]
	way := pushWay{path: "/loki/api/v1/push", media: "application/x-protobuf", encode: pushProtobufBody, node: n}
	start := time.Now().Add(-time.Hour).Truncate(time.Second)
	p := podLines{labels: [][2]string{{"app", "cart"}}}
	for i := range lines {
		p.times, p.lines = append(p.times, start.Add(time.Duration(i)*gap)), append(p.lines, "paid")
		if len(p.lines) == 5000 {
			way.post(t, []podLines{p})
			p.times, p.lines = nil, nil
		}
	}
	route := fmt.Sprintf("index/stats?query=%s&start=%d&end=", url.QueryEscape(`{app="cart"}`), start.Unix())
	const want = `"entries":120000,"bytes":480000,"warnings":["the entries and bytes are estimated from the newest 1/16 `
	if body := patientGet(t, n, fmt.Sprint(route, start.Add(lines*gap).Unix())); !strings.Contains(body, want) {
		t.Error(body)
	}
	// The newest sixteenth of an hour has no line, and 0 would be a false estimate.
	response, err := http.Get(fmt.Sprint(n.url(), "/loki/api/v1/", route, start.Add(time.Hour).Unix()))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusBadRequest {
		t.Errorf("status %d", response.StatusCode)
	}
}
