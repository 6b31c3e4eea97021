package certs

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"
)

// Listen returns a listener whose connections speak TLS if their clients begin with it. So a
// port need not change when a cluster gets protected, health checks need no certificate, and
// who forgets TLS is told so in words. protocols are offered by ALPN, the preferred one first.
func (k *Keeper) Listen(l net.Listener, protocols ...string) net.Listener {
	return &listener{l, k, &tls.Config{
		MinVersion: tls.VersionTLS12, NextProtos: protocols,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return k.Certificate() },
	}}
}

// Encrypted reports whether a request came over TLS, to a listener of Listen.
func Encrypted(r *http.Request) bool {
	local, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	return EncryptedAt(local)
}

// EncryptedAt is Encrypted for a connection that has been read from, by its local address.
func EncryptedAt(local net.Addr) bool {
	a, ok := local.(localAddr)
	return ok && a.of.tls.Load() != nil
}

// localAddr leads from a request back to its connection, through whatever wraps that.
type localAddr struct {
	net.Addr
	of *conn
}

type listener struct {
	net.Listener
	keeper *Keeper
	config *tls.Config
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &conn{Conn: c, of: l}, nil
}

// conn finds out at its first Read what its client speaks.
type conn struct {
	net.Conn
	of    *listener
	known bool                     // belongs to the reader
	tls   atomic.Pointer[tls.Conn] // nil: plain
}

const (
	handshakeRecord  = 0x16 // the first byte of TLS
	handshakeTimeout = 10 * time.Second
	handshakeCost    = 2 * time.Millisecond // about, with all else that a new connection takes
	goodbyeTimeout   = 20 * time.Millisecond
)

// Read implements net.Conn.
func (c *conn) Read(p []byte) (int, error) {
	if !c.known {
		n, err := c.Conn.Read(p)
		if c.known = n > 0; n == 0 || p[0] != handshakeRecord {
			return n, err
		}
		if err := c.handshake(string(p[:n])); err != nil {
			c.Conn.Close() // it would not understand an answer
			return 0, io.EOF
		}
	}
	return c.inner().Read(p)
}

// handshake waits for its turn before it costs anything: a crowd that connects must not slow those
// that are connected.
func (c *conn) handshake(begun string) error {
	ctx, cancel := context.WithTimeout(context.Background(), handshakeTimeout)
	defer cancel()
	host, _, _ := net.SplitHostPort(c.RemoteAddr().String())
	err := c.of.keeper.turns.Do(ctx, host, func() time.Duration { return handshakeCost })
	if err == nil {
		secure := tls.Server(&unread{c.Conn, begun}, c.of.config)
		c.tls.Store(secure)
		err = secure.HandshakeContext(ctx)
	}
	c.of.keeper.handshakes.WithLabelValues(strconv.FormatBool(err == nil)).Inc()
	if err != nil {
		c.of.keeper.env.Logger.Info("TLS handshake with a client failed", "error", fmt.Errorf("%.200s", err), "from", c.RemoteAddr().String()) // it may quote the client
	}
	return err
}

func (c *conn) inner() net.Conn {
	if secure := c.tls.Load(); secure != nil {
		return secure
	}
	return c.Conn
}

// Write implements net.Conn.
func (c *conn) Write(p []byte) (int, error) { return c.inner().Write(p) }

// LocalAddr implements net.Conn.
func (c *conn) LocalAddr() net.Addr { return localAddr{c.Conn.LocalAddr(), c} }

// Close says goodbye in TLS, but does not wait for a client that reads nothing.
func (c *conn) Close() error {
	defer time.AfterFunc(goodbyeTimeout, func() { c.Conn.Close() }).Stop()
	return c.inner().Close()
}

// CloseWrite lets net/http end an answer before it closes the connection.
func (c *conn) CloseWrite() error {
	if half, ok := c.inner().(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// unread is a connection with what was read of it already.
type unread struct {
	net.Conn
	begun string
}

// Read implements net.Conn.
func (u *unread) Read(p []byte) (int, error) {
	if u.begun == "" {
		return u.Conn.Read(p)
	}
	n := copy(p, u.begun)
	u.begun = u.begun[n:]
	return n, nil
}
