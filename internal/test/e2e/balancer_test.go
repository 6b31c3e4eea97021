//go:build linux

package e2e

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/test/loopback"
)

var proxiesDir = flag.String("proxies", "", "where scripts/proxies/get.sh has put HAProxy and socat; empty: their tests are skipped")

const (
	balancerHost  = "127.0.77.114"
	balancerStats = balancerHost + ":9999"
)

// TestRollingRestartBehindHAProxy uses examples/haproxy.cfg with its retries turned off. The
// control shows that the clients notice what the delay prevents.
func TestRollingRestartBehindHAProxy(t *testing.T) {
	proxyPath(t, "")
	loopback.Reserve(t, balancerHost)
	t.Run("with a delay", func(t *testing.T) {
		for _, load := range rollBehindHAProxy(t, "5s") {
			if len(load.failures) > 0 {
				t.Errorf("%s: %q", load.name, load.failures[:min(len(load.failures), 10)])
			}
		}
	})
	t.Run("control", func(t *testing.T) {
		for _, load := range rollBehindHAProxy(t, "0s") {
			if len(load.failures) == 0 {
				t.Errorf("%s: no request has failed without a delay", load.name)
			}
		}
	})
}

// rollBehindHAProxy restarts each node of a cluster with TLS, under a load on each frontend.
func rollBehindHAProxy(t *testing.T, delay string) []*balancedLoad {
	nodes := newCluster(t, 3, "--shutdown-delay", delay, "--http-hosts", balancerHost)
	for _, n := range nodes {
		n.start()
	}
	for _, n := range nodes {
		n.awaitMembers(len(nodes))
	}
	ca := protect(t, nodes)
	site, roots := siteCertificate(t)
	roots.AppendCertsFromPEM([]byte(contents(ca)))
	startHAProxy(t, nodes, ca, site)

	loads := []*balancedLoad{
		{name: "passthrough", address: balancerHost + ":7480", tls: &tls.Config{RootCAs: roots}, login: nodes[0].login},
		{name: "terminating", address: balancerHost + ":8443", tls: &tls.Config{RootCAs: roots, ServerName: "example.com"}, login: nodes[0].login},
	}
	var stops []func()
	for _, load := range loads {
		stops = append(stops, load.start(t))
	}
	for _, n := range nodes {
		awaitBalanced(t, len(loads)*len(nodes))
		for _, load := range loads {
			load.awaitRequests(t, 200)
		}
		n.signal(syscall.SIGTERM)
		n.awaitEnd(readyDeadline)
		n.start()
		n.awaitReady()
	}
	for i, load := range loads {
		stops[i]()
		t.Logf("%s: %d of %d requests failed, on %d connections; %d were long polls", load.name, len(load.failures), load.requests, load.connections, load.polls)
		if load.requests < 3*load.connections && len(load.failures) == 0 {
			t.Errorf("%s: connections were not kept alive", load.name)
		}
	}
	return loads
}

// proxyPath is the path of something that scripts/proxies/get.sh has unpacked.
func proxyPath(t *testing.T, name string) string {
	t.Helper()
	if *proxiesDir == "" {
		t.Skip("make haproxy or make nat runs this")
	}
	path, err := filepath.Abs(filepath.Join(*proxiesDir, name))
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// startProxy runs such a program until the test ends.
func startProxy(t *testing.T, name string, args ...string) {
	t.Helper()
	libraries, _ := filepath.Glob(proxyPath(t, "usr/lib/*-linux-*"))
	log := &buffer{}
	cmd := exec.Command(proxyPath(t, name), args...)
	cmd.Env = append(os.Environ(), "LD_LIBRARY_PATH="+strings.Join(append(libraries, proxyPath(t, "usr/lib")), ":"))
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // socat has a child for each connection
		_ = cmd.Wait()
		if text := log.String(); t.Failed() && text != "" {
			t.Logf("%s:\n%s", cmd, text[max(0, len(text)-2000):])
		}
	})
}

func startHAProxy(t *testing.T, nodes []*node, ca, site string) {
	t.Helper()
	example := contents("../../../examples/haproxy.cfg")
	edits := []string{
		"retries 2", "retries 0", "option redispatch 1", "", "/etc/haproxy/ca.pem", ca, "/etc/haproxy/site.pem", site,
		"10.0.0.10:", balancerHost + ":", "10.0.0.1:", nodes[0].host + ":", "10.0.0.2:", nodes[1].host + ":", "10.0.0.3:", nodes[2].host + ":",
	}
	for i := 0; i < len(edits); i += 2 {
		if !strings.Contains(example, edits[i]) {
			t.Fatalf("examples/haproxy.cfg has no %q", edits[i])
		}
	}
	global := "global\n  maxconn 500\n  stats socket ipv4@" + balancerStats + "\n"
	startProxy(t, "usr/sbin/haproxy", "-f", writeFile(t, global+strings.NewReplacer(edits...).Replace(example)))
	awaitBalanced(t, 2*len(nodes))
}

// awaitBalanced waits until so many servers pass HAProxy's checks.
func awaitBalanced(t *testing.T, servers int) {
	t.Helper()
	await(t, readyDeadline, "HAProxy to use all nodes", func() bool {
		c, err := net.Dial("tcp", balancerStats)
		if err != nil {
			return false
		}
		defer c.Close()
		fmt.Fprintln(c, "show stat -1 4 -1") // the servers of all proxies
		stats, _ := io.ReadAll(c)
		return strings.Count(string(stats), ",UP,") == servers
	})
}

// siteCertificate writes httptest's certificate for example.com, with its key, to one file.
func siteCertificate(t *testing.T) (path string, roots *x509.CertPool) {
	t.Helper()
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	roots = x509.NewCertPool()
	roots.AddCert(server.Certificate())
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	return writeFile(t, string(text)), roots
}

// balancedLoad is writers, readers and long polls on one frontend.
type balancedLoad struct {
	name    string
	address string
	tls     *tls.Config
	login   client.Login

	mu          sync.Mutex // guards the fields below
	requests    int
	polls       int
	connections int
	failures    []string
}

func (l *balancedLoad) start(t *testing.T) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	repeat := func(step func(*keepAlive)) {
		clients.Go(func() {
			c := &keepAlive{ctx: ctx, load: l}
			defer c.close()
			pace := time.NewTicker(20 * time.Millisecond)
			defer pace.Stop()
			for ctx.Err() == nil {
				step(c)
				<-pace.C
			}
		})
	}
	for range 3 {
		repeat(func(c *keepAlive) {
			c.do(http.MethodPost, "/v1/ingest?stream=busy/"+l.name, `{"tug":"Knot"}`)
			c.do(http.MethodGet, "/v1/streams/busy%2F"+l.name+"/events?limit=1", "")
		})
		// Polls of the quiet streams outlast the delay, so the stop itself has to end them.
		repeat(longPoll("quiet/"))
	}
	repeat(longPoll("busy/"))
	stop = func() {
		cancel()
		clients.Wait()
	}
	t.Cleanup(stop)
	return stop
}

func (l *balancedLoad) awaitRequests(t *testing.T, more int) {
	t.Helper()
	count := func() int {
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.requests
	}
	goal := count() + more
	await(t, readyDeadline, "requests through "+l.name, func() bool { return count() >= goal })
}

// longPoll returns a step that polls from where the last poll ended.
func longPoll(prefix string) func(*keepAlive) {
	after := "now"
	return func(c *keepAlive) {
		body, ok := c.do(http.MethodGet, "/v1/events?wait=30s&prefix="+prefix+"&after="+url.QueryEscape(after), "")
		if !ok {
			return
		}
		var watermark struct{ After string }
		body = strings.TrimSpace(body)
		err := json.Unmarshal([]byte(body[strings.LastIndexByte(body, '\n')+1:]), &watermark)
		c.load.mu.Lock()
		defer c.load.mu.Unlock()
		c.load.polls++
		if err != nil || watermark.After == "" {
			c.load.failures = append(c.load.failures, "a long poll ends without a watermark: "+body)
			return
		}
		after = watermark.After
	}
}

// keepAlive is an HTTP client with one connection. It never retries, as net/http's does when a
// reused connection turns out to be closed.
type keepAlive struct {
	ctx    context.Context
	load   *balancedLoad
	conn   net.Conn
	reader *bufio.Reader
}

func (c *keepAlive) do(method, target, body string) (response string, ok bool) {
	dials := c.conn == nil
	response, err := c.roundTrip(method, target, body)
	if c.ctx.Err() != nil {
		return "", false
	}
	if err != nil {
		c.close()
	}
	l := c.load
	l.mu.Lock()
	defer l.mu.Unlock()
	l.requests++
	if dials {
		l.connections++
	}
	if err != nil {
		l.failures = append(l.failures, fmt.Sprintf("%s %s: %v", method, target, err))
	}
	return response, err == nil
}

func (c *keepAlive) roundTrip(method, target, body string) (string, error) {
	if c.conn == nil {
		conn, err := (&tls.Dialer{Config: c.load.tls}).DialContext(c.ctx, "tcp", c.load.address)
		if err != nil {
			return "", err
		}
		c.conn = conn
		c.reader = bufio.NewReader(conn)
	}
	conn := c.conn
	defer context.AfterFunc(c.ctx, func() { conn.Close() })()
	request, err := http.NewRequest(method, "https://"+c.load.address+target, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	request.SetBasicAuth(c.load.login.User, c.load.login.Password)
	if err := request.Write(conn); err != nil {
		return "", err
	}
	response, err := http.ReadResponse(c.reader, request)
	if err != nil {
		return "", err
	}
	text, err := io.ReadAll(response.Body)
	if response.Close {
		c.close()
	}
	if err == nil && response.StatusCode/100 != 2 {
		err = fmt.Errorf("%s: %s", response.Status, text)
	}
	return string(text), err
}

func (c *keepAlive) close() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}
