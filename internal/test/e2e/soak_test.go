//go:build linux

package e2e

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/bench/soak"
)

// soakUser runs "dunlin bench soak" with one ledger.
type soakUser struct {
	t      *testing.T
	ledger string
	env    []string
}

func newSoakUser(t *testing.T) *soakUser {
	return &soakUser{t: t, ledger: filepath.Join(t.TempDir(), "soak.ledger")}
}

func (s *soakUser) start(nodes []*node, args ...string) *process {
	s.t.Helper()
	var hosts []string
	for _, n := range nodes {
		hosts = append(hosts, n.host)
	}
	cmd := exec.Command(binary, "bench", "soak", "--ledger", s.ledger, "--node", strings.Join(hosts, ","), "--progress", "500ms", "-o", "json")
	cmd.Args = append(cmd.Args, args...)
	cmd.Env = append(os.Environ(), s.env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return startProcess(s.t, cmd)
}

// finish waits for an exit code. The output must be a single JSON object.
func (s *soakUser) finish(p *process, code int) (report soak.Report) {
	s.t.Helper()
	if got := p.exitCode(); got != code || json.Unmarshal([]byte(p.out.String()), &report) != nil {
		s.t.Fatalf("%q: exit code %d, want %d:\n%s\n%s", p.Args[1:], got, code, p.log, p.out)
	}
	return report
}

// interrupt presses Ctrl-C. A loss so far would give exit code 1.
func (s *soakUser) interrupt(p *process) soak.Report {
	s.t.Helper()
	if err := p.Process.Signal(os.Interrupt); err != nil {
		s.t.Fatal(err)
	}
	return s.finish(p, 4)
}

func (s *soakUser) refused(p *process, code int, advice string) {
	s.t.Helper()
	if got := s.finish(p, code).Error; !strings.Contains(got, advice) {
		s.t.Errorf("%q: the error lacks %q: %s", p.Args[1:], advice, got)
	}
}

var soakProgress = regexp.MustCompile(`(?s).*: (\d+) events, \d+/s`)

// awaitEvents waits until the progress lines show so many more events.
func (s *soakUser) awaitEvents(p *process, more int) {
	s.t.Helper()
	events := func() (n int) {
		if !p.running() {
			s.t.Fatalf("the load has ended:\n%s\n%s", p.log, p.out)
		}
		if last := soakProgress.FindStringSubmatch(p.log.String()); last != nil {
			n, _ = strconv.Atoi(last[1])
		}
		return n
	}
	from := events()
	await(s.t, readyDeadline, "writes to go on", func() bool { return events() >= from+more })
}

func (s *soakUser) expectDefects(report soak.Report, want map[string]map[string]int64) {
	s.t.Helper()
	if report.Verdict != soak.Loss {
		s.t.Errorf("the verdict is %q", report.Verdict)
	}
	for name, check := range report.Checks {
		if !maps.Equal(check.Defects, want[name]) {
			s.t.Errorf("%s has found %v, want %v: %q", name, check.Defects, want[name], check.Examples)
		}
	}
}

// TestSoakCommand follows one run over TLS: mistakes, a kill, a pass, planted losses, and the cleanup.
func TestSoakCommand(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for the lease of a killed command")
	}
	parallelFirst(t)
	nodes := startCluster(t, 1)
	n, s := nodes[0], newSoakUser(t)
	s.env = []string{"DUNLIN_CA=" + protect(t, nodes)}
	s.refused(s.start(nodes), 4, "administrator's login")
	s.env = append(s.env, "DUNLIN_USER="+n.login.User, "DUNLIN_PASSWORD="+n.login.Password)
	s.refused(s.start(nodes, "--w", "two"), 2, "replication factor 1")
	if code, out := cli(t, "table", "set", "dunlin.events", "--max-disk", "1%", "--min-retention", "3d", "--yes", "--data-dir", n.dir); code != 0 {
		t.Fatal(out)
	}
	s.refused(s.start(nodes, "--duration", "1s"), 2, "--ignore-size-limit")
	s.refused(s.start(nodes, "--check"), 2, "does not exist")

	load := []string{"--duration", "16s", "--rate", "100", "--clients", "2", "--ignore-size-limit"}
	killed := s.start(nodes, load...)
	s.awaitEvents(killed, 200)
	s.refused(s.start(nodes, "--cleanup"), 4, "another command")
	killed.kill()
	s.refused(s.start(nodes, "--rate", "5"), 2, "--rate 100")
	report := s.finish(s.start(nodes, load...), 0)
	if report.Events != 1600 || report.BytesPerEvent == 0 {
		t.Errorf("the report is %+v", report)
	}

	c := connect(t, 1, n)
	prefix, bucket := "soak/"+report.Run+"/", "soak-"+report.Run
	plantEventLosses(t, c, prefix+"edge/gateway-00000")
	plantKeyLosses(t, c, bucket)
	s.expectDefects(s.finish(s.start(nodes, "--check"), 1), map[string]map[string]int64{
		"events": {"missing": 2, "unexpected": 1, "altered": 1},
		"counts": {"undercounted": 1},
		"keys":   {"resurrected": 1, "stale": 1},
	})

	_, appendErr := c.Append(t.Context(), prefix+"mine", client.Event{Data: []byte("1")}, "")
	_, _, groupErr := c.CreateGroup(t.Context(), "mine", client.GroupConfig{Prefix: prefix})
	if err := errors.Join(appendErr, groupErr, c.Put(t.Context(), bucket, "mine", client.Value{}, 0, "")); err != nil {
		t.Fatal(err)
	}
	s.finish(s.start(nodes, "--cleanup"), 0)
	if got, want := namesOfAllData(t, c), prefix+"mine mine mine"; got != want {
		t.Errorf("the cleanup has left %q, want %q", got, want)
	}
	if files, _ := filepath.Glob(s.ledger + "*"); files != nil {
		t.Errorf("the cleanup has left %q", files)
	}
}

// plantEventLosses deletes a stream's first and last event, stores one again under a new id, and alters one.
func plantEventLosses(t *testing.T, c *client.Client, stream string) {
	t.Helper()
	ctx := t.Context()
	page, err := c.Page(ctx, stream, client.ReadOptions{}, 1000, "")
	if err != nil {
		t.Fatal(err)
	}
	events := page.Events
	_, err = c.AppendBatch(ctx, []client.Event{
		{Stream: stream, Time: events[1].Time, Type: events[1].Type, Data: events[1].Data},
		{Stream: stream, ID: events[2].ID, Type: events[2].Type, Data: []byte("{}")},
	}, "")
	err = errors.Join(err, c.DeleteEvent(ctx, stream, events[0].ID, ""), c.DeleteEvent(ctx, stream, events[len(events)-1].ID, ""))
	if err != nil {
		t.Fatal(err)
	}
}

// plantKeyLosses takes a deleted key and an overwritten key back to their first values.
func plantKeyLosses(t *testing.T, c *client.Client, bucket string) {
	t.Helper()
	planted := map[bool]bool{} // by whether the key existed
	for i := range 16 {
		key := fmt.Sprintf("0-%d", i)
		first := fmt.Appendf(nil, "version %d of key %s", [...]int{1, 1, 2}[i%3], key)
		now, err := c.Get(t.Context(), bucket, key, "")
		if planted[err == nil] || bytes.Equal(now.Data, first) {
			continue
		}
		planted[err == nil] = true
		if err := c.Put(t.Context(), bucket, key, client.Value{Data: first}, 0, ""); err != nil {
			t.Fatal(err)
		}
	}
}

func namesOfAllData(t *testing.T, c *client.Client) string {
	t.Helper()
	var names []string
	groups, failed := c.Groups(t.Context())
	for stream, err := range c.Streams(t.Context(), client.ListOptions{}) {
		names, failed = append(names, stream.Name), errors.Join(failed, err)
	}
	for key, err := range c.Keys(t.Context(), client.KeyOptions{}) {
		names, failed = append(names, key.Name), errors.Join(failed, err)
	}
	for _, group := range groups {
		names = append(names, group.Name)
	}
	if failed != nil {
		t.Fatal(failed)
	}
	return strings.Join(names, " ")
}

// TestSoakCommandFindsSkippedDeliveries: a proxy takes the events of one stream out of all tails.
func TestSoakCommandFindsSkippedDeliveries(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for the group's watermark")
	}
	parallel(t)
	nodes := startCluster(t, 1)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: nodes[0].host + ":7480"})
	proxy.ModifyResponse = func(resp *http.Response) error {
		if resp.Request.Method == http.MethodGet && resp.Request.URL.Path == "/v1/events" {
			resp.Body = &lineSkipper{Closer: resp.Body, lines: bufio.NewReader(resp.Body), text: "gateway-00000"}
		}
		return nil
	}
	server := httptest.NewServer(proxy)
	defer server.Close()
	s := newSoakUser(t)
	report := s.finish(s.start(nodes, "--http", server.URL, "--duration", "2s", "--rate", "16", "--clients", "1"), 1)
	s.expectDefects(report, map[string]map[string]int64{"group": {"missing": 2}})
}

// lineSkipper is a body without the lines that contain a text.
type lineSkipper struct {
	io.Closer
	lines *bufio.Reader
	text  string
	ready bytes.Buffer
}

func (s *lineSkipper) Read(p []byte) (int, error) {
	for s.ready.Len() == 0 {
		line, err := s.lines.ReadString('\n')
		if err != nil {
			return 0, err
		}
		if !strings.Contains(line, s.text) {
			s.ready.WriteString(line)
		}
	}
	return s.ready.Read(p)
}
