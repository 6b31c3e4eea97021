package driver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"net"
	"sync"

	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// Options is how a connection begins.
type Options struct {
	Version        int // 0: wire.V5
	Compression    wire.Compression
	User, Password string
	Startup        wire.Startup // more options, such as DRIVER_NAME
}

// Conn is a connection. It is safe for concurrent use.
type Conn struct {
	conn    net.Conn
	version int
	in      *wire.Reader
	writing chan struct{} // one slot
	events  chan wire.Event
	ended   chan struct{} // closed when the reader has returned
	why     error         // the reader's error, set before ended is closed

	mu      sync.Mutex // guards the fields below
	waiting map[int16]chan wire.Response
	stream  int16 // the last one that was taken
}

const (
	bodyMax   = 256 << 20
	eventsMax = 1024
)

// Connect shakes hands over conn, and logs in if it is asked to. If that fails, conn is closed.
func Connect(ctx context.Context, conn net.Conn, o Options) (*Conn, error) {
	c := &Conn{
		conn: conn, version: cmp.Or(o.Version, wire.V5), in: wire.NewReader(conn), waiting: map[int16]chan wire.Response{},
		writing: make(chan struct{}, 1), events: make(chan wire.Event, eventsMax), ended: make(chan struct{}),
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if err := c.handshake(o); err != nil {
		conn.Close()
		return nil, cmp.Or(ctx.Err(), err)
	}
	go func() {
		c.why = fmt.Errorf("the connection to %s was closed: %w", conn.RemoteAddr(), c.read())
		conn.Close()
		close(c.events)
		close(c.ended)
	}()
	return c, nil
}

func (c *Conn) handshake(o Options) error {
	startup := wire.Startup{"CQL_VERSION": "3.0.0"}
	if o.Compression != wire.Uncompressed {
		startup["COMPRESSION"] = string(o.Compression)
	}
	maps.Copy(startup, o.Startup)
	op, err := c.exchange(startup)
	c.in.Framing = wire.Framing{Segments: c.version >= wire.V5, Compression: o.Compression}
	if op == wire.OpAuthenticate {
		_, err = c.exchange(wire.AuthResponse("\x00" + o.User + "\x00" + o.Password))
	}
	return err
}

// exchange asks while there is no reader yet.
func (c *Conn) exchange(m wire.Message) (wire.Opcode, error) {
	if err := c.send(0, m); err != nil {
		return 0, err
	}
	_, r, err := c.receive()
	if err != nil {
		return r.Op, err
	}
	return r.Op, refusal(r)
}

func refusal(r wire.Response) error {
	if r.Err != nil {
		return r.Err
	}
	return nil
}

func (c *Conn) send(stream int16, m wire.Message) error {
	_, err := c.conn.Write(c.in.Append(nil, wire.AppendMessage(nil, c.version, stream, m)))
	return err
}

func (c *Conn) receive() (stream int16, r wire.Response, err error) {
	h, err := c.in.Next()
	if errors.As(err, new(*wire.Error)) || err == nil && (!h.Response || h.Length > bodyMax) {
		err = errors.New("the server does not speak the CQL protocol: is that the right port?")
	}
	if err != nil {
		return 0, r, err
	}
	body, err := c.in.Plain(h, bodyMax)
	if err == nil {
		r, err = wire.DecodeResponse(h, body)
	}
	return h.Stream, r, err
}

// read hands out what comes, until the connection fails.
func (c *Conn) read() error {
	for {
		stream, r, err := c.receive()
		if err != nil {
			return err
		}
		c.mu.Lock()
		asker := c.waiting[stream]
		delete(c.waiting, stream)
		c.mu.Unlock()
		switch {
		case asker != nil:
			asker <- r
		case r.Event == nil:
			return cmp.Or(refusal(r), fmt.Errorf("unexpected response on stream %d", stream))
		case len(c.events) == eventsMax:
			return errors.New("the server's events are not being read")
		default:
			c.events <- r.Event
		}
	}
}

// Do sends a message and waits for the answer. A refusal is a *wire.Error.
func (c *Conn) Do(ctx context.Context, m wire.Message) (wire.Response, error) {
	answer := make(chan wire.Response, 1)
	if err := c.ask(ctx, m, answer); err != nil {
		return wire.Response{}, err
	}
	var r wire.Response
	select {
	case r = <-answer:
	case <-ctx.Done():
		return r, ctx.Err()
	case <-c.ended:
		if len(answer) == 0 {
			return r, c.why
		}
		r = <-answer
	}
	return r, refusal(r)
}

func (c *Conn) ask(ctx context.Context, m wire.Message, answer chan wire.Response) error {
	select {
	case c.writing <- struct{}{}:
		defer func() { <-c.writing }()
	case <-ctx.Done():
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	stream, ok := c.takeStream(answer)
	if !ok {
		return errors.New("all streams of the connection are waiting for responses")
	}
	defer context.AfterFunc(ctx, func() { c.conn.Close() })() // nothing can follow half a frame
	return c.send(stream, m)
}

func (c *Conn) takeStream(answer chan wire.Response) (stream int16, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.waiting) < math.MaxInt16 {
		if c.stream = c.stream%math.MaxInt16 + 1; c.waiting[c.stream] == nil {
			c.waiting[c.stream] = answer
			return c.stream, true
		}
	}
	return 0, false
}

// Register asks for all events.
func (c *Conn) Register(ctx context.Context) error {
	_, err := c.Do(ctx, wire.TopicTopology|wire.TopicStatus|wire.TopicSchema)
	return err
}

// Events has what was registered for. It is closed when the connection has ended.
func (c *Conn) Events() <-chan wire.Event { return c.events }

// Close ends the connection.
func (c *Conn) Close() {
	c.conn.Close()
	<-c.ended
}
