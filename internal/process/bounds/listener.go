package bounds

import (
	"context"
	"net"
	"sync"
)

// connKey is the context key of a connection's holder.
type connKey struct{}

// Listen returns a listener whose connections have places of the bound, which they
// wait for before anything is read. A server on it needs ConnContext, so that its
// connections are known to be at work.
func (b *Bound) Listen(l net.Listener) net.Listener { return &listener{l, b} }

// ConnContext is for http.Server.
func ConnContext(ctx context.Context, c net.Conn) context.Context {
	if c, ok := c.(*conn); ok {
		return context.WithValue(ctx, connKey{}, c.holder)
	}
	return ctx
}

type listener struct {
	net.Listener
	bound *Bound
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	address := hostOf(c.RemoteAddr().String())
	h := &Holder{address: address, party: address, place: l.bound, stop: func() { c.Close() }}
	ctx, cancel := context.WithCancel(context.Background())
	return &conn{Conn: c, holder: h, bound: l.bound, open: ctx, close: cancel}, nil
}

type conn struct {
	net.Conn
	holder *Holder
	bound  *Bound
	placed bool            // belongs to the reader
	open   context.Context // until close
	close  context.CancelFunc
	once   sync.Once
}

// Read waits for the connection's place first.
func (c *conn) Read(p []byte) (int, error) {
	if !c.placed {
		_ = c.holder.Work()
		err := c.bound.Take(c.open, c.holder, 1)
		c.holder.Wait()
		if err != nil {
			return 0, err
		}
		c.placed = true
	}
	return c.Conn.Read(p)
}

// Write is a wait for the client, whatever else the node does for it.
func (c *conn) Write(p []byte) (int, error) {
	c.holder.Wait()
	defer c.holder.Work()
	return c.Conn.Write(p)
}

// Close gives the place back.
func (c *conn) Close() error {
	err := c.Conn.Close()
	c.close()
	c.once.Do(c.holder.Close)
	return err
}

// CloseWrite lets net/http end an answer before it closes the connection.
func (c *conn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}
