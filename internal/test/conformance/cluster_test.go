package conformance

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/internal/test/sim"
	"github.com/dunlindb/dunlin/internal/test/sim/network"
)

// cluster is nodes, counted from 1, on a network without faults and with one clock.
type cluster struct {
	t        *testing.T
	net      *network.Network
	client   *network.Host
	offset   time.Duration
	boots    uint64
	machines []*machine

	login, administrator driver.Options
	conns                map[endpoint]*driver.Conn

	heard     *[]exchange // if answers are to be compared
	cassandra string      // its address, if it stands in for all nodes
}

type machine struct {
	fs      vfs.FS
	host    *network.Host
	node    *node.Node
	metrics *prometheus.Registry
	stop    func()
}

type endpoint struct{ node, version int }

func address(number int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, byte(number)}) }

// newCluster returns at the turn of the year.
func newCluster(t *testing.T, nodes int) *cluster {
	setup := time.Duration(nodes) * 10 * time.Second
	ready := time.Now().Add(setup)
	c := &cluster{t: t, net: network.New(1, network.Profile{MinDelay: 10 * time.Microsecond, MaxDelay: 10 * time.Microsecond}), conns: map[endpoint]*driver.Conn{}}
	c.offset = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).Sub(ready)
	c.client = c.net.Boot(address(100))
	t.Cleanup(c.close)
	for range nodes {
		c.join()
	}
	conn, err := c.dial(endpoint{node: 1})
	c.check(err)
	defer conn.Close()
	_, err = conn.Do(t.Context(), driver.Query(fmt.Sprintf("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': %d}", min(nodes, 3))))
	c.check(err)
	time.Sleep(time.Until(ready))
	return c
}

func (c *cluster) check(err error) {
	if c.t.Helper(); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) close() {
	c.hangUp(0)
	for _, m := range c.machines {
		m.stop()
	}
	time.Sleep(time.Minute) // for gossip's goroutines
}

func (c *cluster) join() {
	c.machines = append(c.machines, &machine{fs: vfs.NewMem(), stop: func() {}})
	c.start(len(c.machines))
}

// start returns when the node serves, and holds its ranges.
func (c *cluster) start(number int) {
	m := c.machines[number-1]
	m.host, m.metrics = c.net.Boot(address(number)), prometheus.NewRegistry()
	c.boots++
	env := sim.Env{
		Host: m.host, FS: m.fs, Clock: func() time.Time { return time.Now().Add(c.offset) }, MaxSkew: 5 * time.Second,
		Rand: rand.New(rand.NewPCG(1, c.boots)), Registry: m.metrics, Fatal: func(err error) { c.t.Error(err) },
		Logger:    slog.New(slog.NewTextHandler(c.t.Output(), &slog.HandlerOptions{Level: slog.LevelError})),
		Bootstrap: number == 1, Replicas: 1,
	}
	if number > 1 {
		env.Join = []netip.Addr{address(1)}
	}
	launched, err := sim.LaunchNode(env)
	c.check(err)
	m.node = launched.(*node.Node)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := launched.Run(ctx); err != nil && !errors.Is(err, net.ErrClosed) { // else it was killed
			c.t.Errorf("node %d: %v", number, err)
		}
	}()
	m.stop = func() {
		cancel()
		<-done
		m.host.Kill()
	}
	for began := time.Now(); len(m.node.Readiness.Unready()) > 0 || m.node.View().Ring.Change() != nil; time.Sleep(100 * time.Millisecond) {
		if time.Since(began) > 10*time.Minute {
			c.t.Fatalf("node %d does not get ready: %v", number, m.node.Readiness.Unready())
		}
	}
}

// protect makes logins needed. New connections are the administrator's.
func (c *cluster) protect() {
	done, err := c.machines[0].node.Credentials.Protect(c.t.Context())
	if c.check(err); done.User != nil {
		c.administrator = driver.Options{User: done.User.Name, Password: done.Secret}
	}
	c.login = c.administrator
}

func (c *cluster) socket(node int) (net.Conn, error) {
	if c.cassandra != "" {
		return net.Dial("tcp", c.cassandra)
	}
	return c.client.Dial(c.t.Context(), netip.AddrPortFrom(address(node), 9042).String())
}

func (c *cluster) dial(at endpoint) (*driver.Conn, error) {
	socket, err := c.socket(at.node)
	if err != nil {
		return nil, err
	}
	o := c.login
	o.Version = at.version
	return driver.Connect(c.t.Context(), socket, o)
}

// conn is the connection to a node. It is made when it is first needed.
func (c *cluster) conn(at endpoint) (*driver.Conn, error) {
	if conn := c.conns[at]; conn != nil {
		return conn, nil
	}
	conn, err := c.dial(at)
	if err != nil {
		return nil, err
	}
	c.conns[at] = conn
	_, _ = conn.Do(c.t.Context(), driver.Query("USE ks")) // the file may have dropped it
	return conn, conn.Register(c.t.Context())
}

// hangUp closes the connections to a node, or to all for 0.
func (c *cluster) hangUp(number int) {
	for at, conn := range c.conns {
		if number == 0 || at.node == number {
			conn.Close()
			delete(c.conns, at)
		}
	}
}
