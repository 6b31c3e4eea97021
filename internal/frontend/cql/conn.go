package cql

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/certs"
	"github.com/dunlindb/dunlin/internal/frontend/cql/exec"
	"github.com/dunlindb/dunlin/internal/frontend/cql/system"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/panics"
)

// conn is a client's connection.
type conn struct {
	server *Server
	socket net.Conn
	ctx    context.Context
	abort  context.CancelFunc // gives up all that is unanswered
	jobs   sync.WaitGroup
	out    outbox
	page   atomic.Int64 // bytes that the next answer is expected to have

	// These are set by the handshake.
	version int // 0: there was no STARTUP yet
	framing wire.Framing
	place   *bounds.Holder // waits for the client while nothing runs
	traffic *bounds.Holder // waits for it while half a frame is read, or an answer is not

	mu       sync.Mutex // guards the fields below
	session  exec.Session
	options  map[string]string // of STARTUP
	ready    bool
	topics   wire.Topics
	requests int64
	running  int         // jobs
	retired  *wire.Error // the answer to all further requests; nil: they are run
}

func newConn(ctx context.Context, s *Server, socket net.Conn) *conn {
	c := &conn{server: s, socket: socket, out: outbox{filled: make(chan struct{}, 1)}}
	c.ctx, c.abort = context.WithCancel(ctx)
	c.session.Caller = s.env.Logins.Anonymous(socket.RemoteAddr().String())
	c.session.Warned = new(exec.Warned)
	c.page.Store(firstPageBytes)
	socket.SetDeadline(time.Now().Add(loginTimeout))
	return c
}

// serve returns when the connection is closed, and nothing runs for it.
func (c *conn) serve() {
	defer c.abort()
	defer c.socket.Close()
	defer context.AfterFunc(c.ctx, func() { c.socket.Close() })()
	r := newReader(c)
	err := c.guard(r.handshake)
	if err == nil {
		err = c.converse(r)
	}
	c.server.env.Logger.Debug("CQL connection closed", "from", c.socket.RemoteAddr().String(), "error", err)
	if c.traffic != nil || errors.As(err, new(*wire.Error)) {
		c.linger()
	}
}

// converse serves a connection that is ready.
func (c *conn) converse(r *reader) error {
	defer c.traffic.Close()
	var writer sync.WaitGroup
	writer.Go(c.writeOrAbort)
	err := c.guard(r.read)
	defer time.AfterFunc(c.server.cfg.StopTimeout, c.abort).Stop()
	c.jobs.Wait()
	c.out.close()
	writer.Wait()
	return err
}

const lingerTimeout = 250 * time.Millisecond

// linger lets the client read the last answers. To close a socket that has unread bytes resets
// it, and they would be lost.
func (c *conn) linger() {
	defer time.AfterFunc(lingerTimeout, c.abort).Stop()
	c.socket.SetReadDeadline(time.Time{})
	if half, ok := c.socket.(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
		_, _ = io.Copy(io.Discard, c.socket) // it ends either way
	}
}

// guard makes a panic exec.ErrBug: one client's request must not end the node.
func (c *conn) guard(f func() error) error {
	err := c.server.env.Panics.Do(panics.CQL, f)
	if errors.Is(err, panics.ErrRecovered) {
		c.server.metrics.panics.Inc()
		return exec.ErrBug
	}
	return err
}

// writeOrAbort runs the connection's writer. After a panic the client may have half a frame, so the connection ends.
func (c *conn) writeOrAbort() {
	if c.server.env.Panics.Run(panics.CQL, c.write) != nil {
		c.server.metrics.panics.Inc()
		c.abort()
	}
}

// retire refuses further requests, and ends the connection when those that run are answered.
func (c *conn) retire(why *wire.Error) {
	c.mu.Lock()
	c.retired = why
	c.mu.Unlock()
	c.endIfRetired()
}

// endIfRetired interrupts the reader of a retired connection for which nothing runs.
func (c *conn) endIfRetired() {
	c.mu.Lock()
	ends := c.retired != nil && c.running == 0
	c.mu.Unlock()
	if ends {
		c.socket.SetReadDeadline(time.Now())
	}
}

var errLoginGone = wire.Errorf(wire.CodeUnauthorized, "You have not logged in: since this connection was opened, authentication was turned on, or its user or password was dropped. Connect again")

// checkLogin retires a connection whose login holds no more. Its driver then connects again, and
// is asked for one.
func (c *conn) checkLogin() (holds bool) {
	holds = c.loginHolds()
	if !holds {
		c.retire(errLoginGone)
	}
	return holds
}

func (c *conn) loginHolds() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.ready || c.session.Caller.Welcome()
}

func (c *conn) client() system.Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	address, _ := netip.ParseAddrPort(c.session.Caller.From) // it is a socket's
	return system.Client{
		Address: address, Ready: c.ready, Version: c.session.Version, Options: c.options, TLS: certs.EncryptedAt(c.socket.LocalAddr()),
		User: c.session.Caller.Name, Keyspace: c.session.Keyspace, Requests: c.requests,
	}
}

// take takes n of a bound, and waits for it until a deadline. Without one it waits while the connection lasts.
func (c *conn) take(b *bounds.Bound, n int64, deadline time.Time) bool {
	return b.TakeBy(c.ctx, c.traffic, n, deadline) == nil
}
