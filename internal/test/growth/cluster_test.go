package growth_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/internal/test/growth"
	"github.com/dunlindb/dunlin/internal/test/sim/network"
)

// A growthCase builds n of something in a new cluster, and returns the job that is measured.
// A name that begins with "beside-" says that the job stays the same while n grows.
type growthCase struct {
	name    string
	n       int
	prepare func(c *cluster, n int) (job func())
}

func run(b *testing.B, nodes int, cases []growthCase) {
	for _, gc := range cases {
		growth.Run(b, gc.name, gc.n, func(b *testing.B, n int) func() {
			job := gc.prepare(newCluster(b, nodes), n)
			job() // caches are warm
			return job
		})
	}
}

// cluster is whole nodes in this process, in real time and on real files, and a client of
// the first one. The keyspace ks has a replica on each.
type cluster struct {
	b     *testing.B
	nodes int
	net   *network.Network
	first *node.Node
	host  *network.Host // the client's
	conn  *driver.Conn
	http  *http.Client
}

func address(number int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, byte(number)}) }

func newCluster(b *testing.B, nodes int, changes ...func(*node.Config)) *cluster {
	c := &cluster{b: b, nodes: nodes, net: network.New(1, network.Profile{})}
	c.host = c.net.Boot(address(100))
	c.first = c.start(1, changes...)
	for number := 2; number <= nodes; number++ {
		c.start(number, changes...)
	}
	c.awaitReady(c.first)
	c.http = &http.Client{Transport: &http.Transport{
		MaxIdleConnsPerHost: 64,
		DialContext:         func(ctx context.Context, _, to string) (net.Conn, error) { return c.host.Dial(ctx, to) },
	}}
	b.Cleanup(c.http.CloseIdleConnections)
	c.connect(driver.Options{})
	c.cql("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': %d}", nodes)
	return c
}

func (c *cluster) start(number int, changes ...func(*node.Config)) *node.Node {
	cfg := node.DefaultConfig()
	cfg.DataDir = c.b.TempDir()
	cfg.Listen.Host = address(number).String()
	cfg.Insecure = true
	cfg.Bootstrap = number == 1
	if number > 1 {
		cfg.Join = []string{address(1).String()}
	}
	cfg.JoinToken = "the-token-of-all-measured-nodes"
	cfg.ReplicationFactor = 1
	cfg.Timeouts.CQL = time.Minute // a slow read is to be measured
	cfg.Storage.Durability = "periodic"
	cfg.AntiEntropy.Enabled = c.nodes > 1 // a join needs it; elsewhere its work would count as the job's
	for _, change := range changes {
		change(&cfg)
	}
	env, err := node.SystemEnv(slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError})))
	c.check(err)
	env.Network, env.Handshake = c.net.Boot(address(number)), network.Vouch
	n, err := node.Open(cfg, env)
	c.check(err)

	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := n.Run(ctx); err != nil && ctx.Err() == nil {
			c.b.Errorf("node %d: %v", number, err)
		}
	})
	c.b.Cleanup(func() {
		cancel()
		running.Wait()
	})
	c.awaitReady(n)
	return n
}

// awaitReady polls, since a node has no signal for being ready and having its ranges.
func (c *cluster) awaitReady(n *node.Node) {
	poll := time.NewTicker(10 * time.Millisecond)
	defer poll.Stop()
	for began := time.Now(); len(n.Readiness.Unready()) > 0 || n.View().Ring.Change() != nil; <-poll.C {
		if time.Since(began) > time.Minute || c.b.Failed() {
			c.b.Fatalf("a node does not get ready: %v", n.Readiness.Unready())
		}
	}
}

func (c *cluster) check(err error) {
	c.b.Helper()
	if err != nil {
		c.b.Fatalf("%.300v", err)
	}
}

func (c *cluster) connect(o driver.Options) {
	socket, err := c.host.Dial(c.b.Context(), "10.0.0.1:9042")
	c.check(err)
	o.Startup = wire.Startup{"APPLICATION_NAME": "growth timeout=100s"}
	c.conn, err = driver.Connect(c.b.Context(), socket, o)
	c.check(err)
	c.b.Cleanup(c.conn.Close)
}

// protect makes logins needed, and logs in as the administrator.
func (c *cluster) protect() {
	done, err := c.first.Credentials.Protect(c.b.Context())
	c.check(err)
	c.connect(driver.Options{User: done.User.Name, Password: done.Secret})
}

// do sends a request, and asks for all its pages.
func (c *cluster) do(request *wire.Request) {
	c.b.Helper()
	for _, err := range c.conn.Pages(c.b.Context(), request) {
		c.check(err)
	}
}

func (c *cluster) cql(format string, args ...any) {
	c.b.Helper()
	c.do(driver.Query(fmt.Sprintf(format, args...)))
}

// job is the job of sending one statement.
func (c *cluster) job(format string, args ...any) func() {
	text := fmt.Sprintf(format, args...)
	return func() { c.do(driver.Query(text)) }
}

func (c *cluster) prepare(text string) *wire.Prepared {
	p, err := c.conn.Prepare(c.b.Context(), text)
	c.check(err)
	return p
}

// each executes a statement n times, with every marker bound to the number of the execution.
func (c *cluster) each(n int, text string) {
	p := c.prepare(text)
	c.parallel(n, func(i int) error {
		values := make([][]byte, strings.Count(text, "?"))
		for v := range values {
			values[v] = number(i)
		}
		_, err := c.conn.Do(c.b.Context(), driver.Execute(p, values...))
		return err
	})
}

func (c *cluster) parallel(n int, f func(i int) error) {
	var g errgroup.Group
	g.SetLimit(64)
	for i := range n {
		g.Go(func() error { return f(i) })
	}
	c.check(g.Wait())
}

// request sends an HTTP request, and reads the response.
func (c *cluster) request(method, path, contentType, body string) error {
	r, err := http.NewRequestWithContext(c.b.Context(), method, "http://10.0.0.1:7480"+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", contentType)
	response, err := c.http.Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode >= 300 {
		err = fmt.Errorf("%s %.100s: %s: %s", method, path, response.Status, bytes.TrimSpace(text))
	}
	return err
}

func (c *cluster) get(path string) func() {
	return func() { c.check(c.request("GET", path, "", "")) }
}

func (c *cluster) post(path, contentType, body string) func() {
	return func() { c.check(c.request("POST", path, contentType, body)) }
}

func number(i int) []byte { return binary.BigEndian.AppendUint32(nil, uint32(i)) }

// list joins n copies of a pattern, in which # stands for the number of the copy.
func list(n int, pattern, separator string) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = strings.ReplaceAll(pattern, "#", fmt.Sprint(i))
	}
	return strings.Join(parts, separator)
}

// define executes n copies of some statements, which a semicolon separates.
func (c *cluster) define(n int, pattern string) {
	for text := range strings.SplitSeq(list(n, pattern, ";"), ";") {
		c.do(driver.Query(text))
	}
}
