package transport

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

const (
	// beatInterval is how often each end of a connection says something, if only that it is
	// there; one that has said nothing in silenceMax of them is gone.
	beatInterval = 5 * time.Second
	silenceMax   = 2
	// farewellTimeout is how long the end that closes waits until the other has read why.
	farewellTimeout = time.Second
)

// conn is a channel on which hellos and frames are read and written. One goroutine reads,
// one writes.
type conn struct {
	*Channel
	t      *Transport
	in     *bufio.Reader
	ctx    context.Context // ends with the connection; the cause says why
	cancel context.CancelCauseFunc
	beat   chan struct{} // it is time to say something
	heard  atomic.Bool   // since the last beat
	silent int           // beats in which nothing was heard; of the beating goroutine
}

// inBuffer is read ahead: most frames are small, and large ones pass it by.
const inBuffer = 4 << 10

func (t *Transport) newConn(parent context.Context, c *Channel) *conn {
	ctx, cancel := context.WithCancelCause(parent)
	made := &conn{Channel: c, t: t, ctx: ctx, cancel: cancel, beat: make(chan struct{}, 1)}
	made.in = bufio.NewReaderSize(made, inBuffer)
	return made
}

// Read implements io.Reader. A large frame may take long, and is no silence.
func (c *conn) Read(b []byte) (int, error) {
	n, err := c.Channel.Read(b)
	if n > 0 {
		c.heard.Store(true)
	}
	return n, err
}

// close ends the connection at once.
func (c *conn) close() {
	c.cancel(nil)
	c.t.conns.remove(c)
	c.Close()
}

var errSilent = fmt.Errorf("nothing was received for %v", silenceMax*beatInterval)

// conns are the lines' open connections: they are made to beat.
type conns struct {
	mu  sync.Mutex // guards all
	all map[*conn]struct{}
}

func (s *conns) add(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all == nil {
		s.all = map[*conn]struct{}{}
	}
	s.all[c] = struct{}{}
}

func (s *conns) remove(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.all, c)
}

// tick lets all connections say something, and ends those that are silent.
func (s *conns) tick() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.all {
		if c.silent++; c.heard.Swap(false) {
			c.silent = 0
		}
		if c.silent >= silenceMax {
			c.cancel(errSilent)
		}
		conc.Signal(c.beat)
	}
}

// keepBeat makes the connections beat until ctx ends.
func (t *Transport) keepBeat(ctx context.Context) {
	ticker := time.NewTicker(beatInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			t.conns.tick()
		}
	}
}

// writeHello says who this node is.
func (c *conn) writeHello(h wire.Hello) error {
	text, err := h.Encode()
	if err != nil {
		return err
	}
	_, err = c.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(text))), text...))
	return err
}

// readHello reads who the other end says it is. What is wrong of that is a *ControlError,
// which the other end may be told.
func (c *conn) readHello() (wire.Hello, error) {
	text, err := c.readSized(0, wire.HelloMax, nil)
	if errors.Is(err, errTooLong) {
		return wire.Hello{}, asControlError(err)
	}
	if err != nil {
		return wire.Hello{}, err
	}
	defer c.t.pool.Put(text)
	h, err := wire.DecodeHello(*text)
	h.Binding = c.Binding
	if err == nil && h.Key != c.Key {
		err = fmt.Errorf("node %s claims a different key than it used in the handshake", h.Node)
	}
	if err != nil {
		return h, asControlError(err)
	}
	return h, nil
}

// readFrame reads a frame of at most so many bytes. A large one waits for room, which its
// reader gives back.
func (c *conn) readFrame(limit int, room *room) (*[]byte, error) {
	frame, err := c.readSized(wire.LengthSize, limit, room)
	if err == nil {
		c.t.metrics.receivedBytes.Add(float64(len(*frame)))
	}
	return frame, err
}

// room bounds the bytes of large frames that are in memory. The others are bounded by the
// number of connections.
type room struct{ *semaphore.Weighted }

// largeFrame is the size above which a frame needs room.
const largeFrame = 64 << 10

func newRoom(size int) *room { return &room{semaphore.NewWeighted(int64(size))} }

func (r *room) take(ctx context.Context, size int) error {
	if size <= largeFrame {
		return nil
	}
	return r.Acquire(ctx, int64(size))
}

func (r *room) give(size int) {
	if size > largeFrame {
		r.Release(int64(size))
	}
}

var errTooLong = errors.New("the message is too large")

// readSized reads a length and what follows it, into a buffer of the pool that begins with
// keep bytes of the length. The length is checked before anything is allocated.
func (c *conn) readSized(keep, limit int, room *room) (*[]byte, error) {
	length, err := c.in.Peek(wire.LengthSize)
	if err != nil {
		return nil, err
	}
	size := uint64(binary.BigEndian.Uint32(length))
	if size > uint64(limit) {
		return nil, fmt.Errorf("%w: %d bytes, but the limit is %d", errTooLong, size, limit)
	}
	if _, err := c.in.Discard(wire.LengthSize - keep); err != nil {
		return nil, err
	}
	if err := room.take(c.ctx, keep+int(size)); err != nil {
		return nil, err
	}
	buf := c.t.pool.Get(keep + int(size))
	if _, err := io.ReadFull(c.in, *buf); err != nil {
		room.give(len(*buf))
		c.t.pool.Put(buf)
		return nil, err
	}
	return buf, nil
}

// writeFrame completes the header and writes the frame at once. Its buffer goes back to
// the pool.
func (c *conn) writeFrame(f wire.Frame) error {
	t := c.t
	wire.PutHeader(*f.Buf, wire.Header{
		Items:    f.Items,
		Queued:   uint32(min(max((t.now()-f.Opened)/1000, 0), int64(maxBudget/time.Microsecond))),
		Clock:    int64(t.env.Clock.Last()),
		Physical: t.env.Machine().UnixMicro(),
		Version:  t.env.CatalogVersion(),
	})
	var tail []byte
	if f.Tail != nil {
		tail = *f.Tail
		binary.BigEndian.PutUint32(*f.Buf, uint32(len(*f.Buf)+len(tail)-wire.LengthSize))
	}
	t.metrics.sentBytes.Add(float64(len(*f.Buf) + len(tail)))
	_, err := c.Write(*f.Buf)
	t.pool.Put(f.Buf)
	if err == nil && tail != nil {
		_, err = c.Write(tail)
	}
	return err
}

// emptyFrame is what a connection says when there is nothing to say.
func (t *Transport) emptyFrame() wire.Frame {
	return wire.Frame{Buf: t.pool.Get(wire.HeaderSize), Opened: t.now()}
}

// end says why the connection ends, which is no error if nobody listens.
func (c *conn) end(why error) {
	text := why.Error()
	text = text[:min(len(text), wire.DetailMax)]
	var reason uint32
	if errors.Is(why, errStopping) {
		reason = endStopping
	}
	f := wire.Frame{Buf: c.t.pool.Get(wire.HeaderSize), Items: 1, Opened: c.t.now()}
	*f.Buf = append(wire.AppendItem(*f.Buf, wire.KindEnd, 0, reason, len(text)), text...)
	_ = c.writeFrame(f)
}

// linger waits a moment until the other end has closed: what it has not read yet would be
// lost by closing here. Nobody else reads any more.
func (c *conn) linger() {
	if c.SetReadDeadline(time.Now().Add(farewellTimeout)) == nil {
		_, _ = io.CopyN(io.Discard, c.in, 1<<20)
	}
}

var errHungUp = errors.New("the other end closed the connection")

// endOf explains the end of a connection: by the reason for which it was ended here, if
// it was.
func endOf(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil && !errors.Is(cause, context.Canceled) {
		return cause
	}
	if errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) {
		return errHungUp
	}
	return err
}
