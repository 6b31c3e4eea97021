package sim

import (
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// explainStory sends requests through node 0 while node 2 is away. All their names and data have the word "secret".
type explainStory struct {
	*cqlStory
	log  *lockedLog
	away string // the id of node 2
	seen int    // lines of the request log
}

func newExplainStory(t *testing.T) *explainStory {
	s := &explainStory{cqlStory: newCQLStory(t, 3, 3, mechanisms{antiEntropy: true, hints: true, readRepair: true}), log: new(lockedLog)}
	s.c.log = slog.NewTextHandler(s.log, nil)
	s.restart(0)
	time.Sleep(15 * time.Second)
	s.away = s.node(2).Self().String()
	return s
}

// explained is a request of HTTP, or a statement if it has no path.
type explained struct {
	method, path, body string
	header             [2]string
	table              string
}

var explainedRequests = []explained{
	{method: "PUT", path: "/v1/kv/secret/secret?w=all", body: "secret", table: "dunlin.kv"},
	{method: "GET", path: "/v1/kv/secret/secret?r=all", table: "dunlin.kv"},
	{method: "POST", path: "/v1/read?r=all", body: `{"reads":[{"bucket":"secret","key":"secret"},{"bucket":"secret","key":"secret2"}]}`, table: "dunlin.kv"},
	{method: "POST", path: "/v1/write?w=all", body: `{"writes":[{"bucket":"secret","key":"secret3","data":""}]}`, table: "dunlin.kv"},
	{method: "POST", path: "/v1/events?w=all", body: `{"stream":"secret","data":"secret"}` + "\n", header: [2]string{"Content-Type", "application/x-ndjson"}, table: "dunlin.events"},
	{method: "PUT", path: "/v1/kv/secret/secret?w=all", body: "secret", header: [2]string{"If-Match", "*"}, table: "dunlin.kv"},
	{body: "INSERT INTO ks.a (p, c, v) VALUES ('secret', 1, 'secret')", table: "ks.a"},
	{body: "SELECT v FROM ks.a WHERE p = 'secret'", table: "ks.a"},
}

// These are long by nature.
var explainedScans = []explained{
	{method: "GET", path: "/v1/keys?r=all&prefix=secret", table: "dunlin.kv"},
	{body: "SELECT v FROM ks.a", table: "ks.a"},
}

// send returns the text of the response or of the error. The response is nil for a statement.
func (s *explainStory) send(x explained) (string, *http.Response) {
	if x.path == "" {
		if _, err := s.cql.do(s.t.Context(), 0, wire.All, driver.Query(x.body)); err != nil {
			return err.Error(), nil
		}
		return "", nil
	}
	r, err := http.NewRequestWithContext(s.t.Context(), x.method, "http://"+netip.AddrPortFrom(s.c.Address(0), httpPort).String()+x.path, strings.NewReader(x.body))
	if err != nil {
		s.t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("X-Request-Id", "r-17")
	if x.header[0] != "" {
		r.Header.Set(x.header[0], x.header[1])
	}
	response, err := s.client.http.Do(r)
	if err != nil {
		s.t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	return string(text), response
}

// newLines returns the lines of the request log since the last call.
func (s *explainStory) newLines() []string {
	synctest.Wait()
	lines := s.log.lines(" protocol=")[s.seen:]
	s.seen += len(lines)
	return lines
}

// expectLine checks that a request has left one line, with some regular expressions and none of its data.
func (s *explainStory) expectLine(x explained, patterns ...string) {
	s.t.Helper()
	lines := s.newLines()
	if len(lines) != 1 || strings.Contains(lines[0], "secret") {
		s.t.Errorf("%+v has left %q", x, lines)
		return
	}
	if x.path != "" {
		patterns = append(patterns, " id=r-17 ")
	}
	for _, pattern := range append(patterns, " table="+x.table+" range=", " consistency=all ") {
		if !regexp.MustCompile(pattern).MatchString(lines[0]) {
			s.t.Errorf("the line of %+v lacks %q: %s", x, pattern, lines[0])
		}
	}
}

func TestRequestsExplainTheirReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newExplainStory(t)
		defer s.end()
		all := append(explainedRequests, explainedScans...)
		for _, x := range all {
			s.send(x)
		}
		if lines := s.newLines(); len(lines) > 0 {
			t.Errorf("fast requests have left %q", lines)
		}
		s.checkSlowRequests()
		s.checkTimeouts()

		s.c.Stop(2)
		time.Sleep(5 * time.Second)
		for _, x := range all {
			text, response := s.send(x)
			if !strings.Contains(text, s.away+" dead") {
				t.Errorf("%+v does not name the dead replica: %s", x, text)
			}
			s.expectLine(x, "request failed for lack of replicas", " outcome=unavailable ", s.away+" dead")
			if response == nil {
				continue
			}
			if !strings.Contains(text, `{"node":"`+s.away+`","outcome":"dead"}`) {
				t.Errorf("%+v has no receipt: %s", x, text)
			}
			isBatch := strings.HasPrefix(x.path, "/v1/write") || strings.HasPrefix(x.path, "/v1/read") // it has the status 200
			if response.Close != (response.StatusCode == http.StatusServiceUnavailable || isBatch) {
				t.Errorf("%+v has status %d, and closes its connection: %t", x, response.StatusCode, response.Close)
			}
		}
	})
}

// checkSlowRequests delays node 2 for less than any timeout.
func (s *explainStory) checkSlowRequests() {
	delayed := func(x explained) {
		time.AfterFunc(1200*time.Millisecond, s.cut(2, 0))
		s.send(x)
		time.Sleep(10 * time.Second)
	}
	for _, x := range explainedRequests {
		delayed(x)
		s.expectLine(x, `msg="slow request"`, s.away+` ok after \d{3,}\.\d ms`)
	}
	for _, x := range explainedScans {
		delayed(x)
		if lines := s.newLines(); len(lines) > 0 {
			s.t.Errorf("%+v has left %q", x, lines)
		}
	}
}

func (s *explainStory) checkTimeouts() {
	for _, x := range explainedRequests {
		if x.path != "" {
			x.path += "&timeout=1s"
		}
		mend := s.cut(2, 0)
		text, response := s.send(x)
		mend()
		if !strings.Contains(text, s.away+" pending") || !strings.Contains(text, " ok") {
			s.t.Errorf("%+v does not name its replicas: %s", x, text)
		}
		if response != nil && response.Close {
			s.t.Errorf("%+v closes its connection after a timeout", x)
		}
		time.Sleep(10 * time.Second)
		s.expectLine(x, " outcome=timeout ", s.away+" pending")
	}
}
