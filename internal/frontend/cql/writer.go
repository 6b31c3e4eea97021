package cql

import (
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

// buffer is whole frames on their way to a client.
type buffer struct {
	bytes []byte
	held  int64 // of Server.answers; events hold none
}

const (
	bufferBytes    = 64       // about what a buffer takes beside its bytes
	bufferBytesMax = 16 << 10 // larger ones are not used again
)

func (s *Server) buffer() *buffer { return s.buffers.Get().(*buffer) }

func (s *Server) recycle(b *buffer) {
	if cap(b.bytes) <= bufferBytesMax {
		*b = buffer{bytes: b.bytes[:0]}
		s.buffers.Put(b)
	}
}

// outbox is what waits for a connection's writer.
type outbox struct {
	filled chan struct{} // one slot

	mu     sync.Mutex // guards the fields below
	queue  []*buffer
	events int // bytes of the queue
	closed bool
}

// eventBytes is how far a client may be behind with its events.
const eventBytes = 256 << 10

// put adds to the queue. It reports whether too many events were there already.
func (o *outbox) put(b *buffer) (behind bool) {
	o.mu.Lock()
	behind = o.events > eventBytes
	if o.queue = append(o.queue, b); b.held == 0 {
		o.events += len(b.bytes) + bufferBytes
	}
	o.mu.Unlock()
	conc.Signal(o.filled)
	return behind
}

// close has the writer end after what is there.
func (o *outbox) close() {
	o.mu.Lock()
	o.closed = true
	o.mu.Unlock()
	conc.Signal(o.filled)
}

// swap waits for the queue, and replaces it by an empty one.
func (o *outbox) swap(empty []*buffer) (queue []*buffer, closed bool) {
	<-o.filled
	runtime.Gosched() // those that are about to answer get into the same system call
	o.mu.Lock()
	defer o.mu.Unlock()
	queue, o.queue, o.events = o.queue, empty, 0
	return queue, o.closed
}

// waitingBytes is how much of rows may wait for memory, for each place of the statements. Places
// alone do not bound that: they go by earlier answers, which a client can choose to be small.
const waitingBytes = 512 << 10

// send hands answers to the writer, if there is memory for them by the deadline.
func (c *conn) send(b *buffer, deadline time.Time) bool {
	b.held = c.server.answers.cost(cap(b.bytes) + bufferBytes)
	if waiting := c.server.waiting; len(b.bytes) > waitingBytes && !deadline.IsZero() {
		n := waiting.cost(len(b.bytes))
		if waiting.Try(c.traffic, n) {
			defer waiting.Give(c.traffic, n)
		} else {
			deadline = time.Now()
		}
	}
	taken := c.take(c.server.answers.Bound, b.held, deadline)
	if taken {
		c.out.put(b)
	}
	return taken
}

// write is the connection's writer.
func (c *conn) write() {
	var queue []*buffer
	for closed := false; !closed; {
		queue, closed = c.out.swap(queue[:0])
		for rest := queue; len(rest) > 0; {
			var out *buffer
			if len(rest[0].bytes) > bulk.Threshold {
				out, rest[0] = rest[0], nil
				rest = rest[1:]
				for piece := range c.framing.Pieces(out.bytes) {
					c.flushOrAbort(piece)
				}
			} else {
				out, rest = c.gather(rest)
				c.flushOrAbort(out.bytes)
			}
			c.server.answers.Give(c.traffic, out.held)
			c.server.recycle(out)
		}
	}
}

// gather makes one buffer of the first ones of a queue, as they travel.
func (c *conn) gather(queue []*buffer) (out *buffer, rest []*buffer) {
	n, size := 0, 0
	for ; n < len(queue) && size < pieceBytes && len(queue[n].bytes) <= bulk.Threshold; n++ {
		size += len(queue[n].bytes) + bufferBytes
	}
	out = c.server.buffer()
	out.bytes = slices.Grow(out.bytes, size)
	for _, b := range queue[:n] {
		out.bytes = c.framing.Append(out.bytes, b.bytes)
		out.held += b.held
		c.server.recycle(b)
	}
	clear(queue[:n])
	return out, queue[n:]
}

func (c *conn) flushOrAbort(b []byte) {
	if c.ctx.Err() == nil && c.flush(b) != nil {
		c.abort()
	}
}

func (c *conn) flush(b []byte) error {
	for piece := range slices.Chunk(b, pieceBytes) {
		c.traffic.Wait()
		n, err := c.socket.Write(piece)
		_ = c.traffic.Work() // if it was ended the socket is closed
		if c.server.metrics.sent.Add(float64(n)); err != nil {
			return err
		}
	}
	return nil
}
