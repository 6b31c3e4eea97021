package transport

import (
	"encoding/binary"
	"fmt"
	"io"

	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// Rows are compressed on the goroutine that sends them, before it takes a line's mutex, and expanded
// as soon as they are read. All limits count plain bytes, except that on responses in a queue.

// compresses reports whether to try to compress a payload. call is as for Env.Compresses.
func (t *Transport) compresses(size int, call string) bool {
	return isCompressible(size) && t.env.Compresses != nil && t.env.Compresses(call)
}

func compressGroup(e *compressor, g wire.Group) []byte {
	entries := g.Entries
	g.Entries = nil
	return e.Encode(wire.AppendGroup(make([]byte, 0, 64), &g), entries)
}

// queueCompressed begins a frame with a compressed item, which stands for size bytes.
func (t *Transport) queueCompressed(q *wire.Queue, now int64, it wire.Item, size int) {
	q.CloseFrame()
	f := q.Room(now, len(it.Payload))
	*f.Buf = append(wire.AppendItem(*f.Buf, it.Kind|compressedFlag, it.ID, it.Arg, len(it.Payload)), it.Payload...)
	t.metrics.savedBytes.Add(float64(size - len(it.Payload)))
}

// readExpanded is readFrame for a member, which may compress. The limit and the room apply to the plain
// frame, before a byte of it is allocated. A reader that took room for the compressed frame first, and
// then more, could wait for other readers that do the same.
func (c *conn) readExpanded(limit int, room *room) (*[]byte, error) {
	size, growth, err := c.peekGrowth(limit)
	if err != nil {
		return nil, err
	}
	if growth == 0 {
		return c.readFrame(limit, room)
	}
	if plain := size + growth - wire.LengthSize; plain > limit {
		return nil, fmt.Errorf("%w: %d bytes without compression, but the limit is %d", errTooLong, plain, limit)
	}
	if err := room.take(c.ctx, size+growth); err != nil {
		return nil, err
	}
	frame := c.t.pool.Get(size + growth)
	if err := c.expandInto(*frame, size); err != nil {
		room.give(len(*frame))
		c.t.pool.Put(frame)
		return nil, err
	}
	return frame, nil
}

// peekGrowth returns the size of the next frame, and its frameGrowth. A frame that is too long or
// too short counts as plain: its further bytes may never come.
func (c *conn) peekGrowth(limit int) (size, growth int, err error) {
	prefix, err := c.in.Peek(wire.LengthSize)
	if err != nil {
		return 0, 0, err
	}
	length := int64(binary.BigEndian.Uint32(prefix))
	if length > int64(limit) || wire.LengthSize+length < growthPrefixSize {
		return 0, 0, nil
	}
	prefix, err = c.in.Peek(growthPrefixSize)
	if err != nil {
		return 0, 0, err
	}
	growth, err = frameGrowth(prefix)
	return wire.LengthSize + int(length), growth, err
}

// expandInto reads a compressed frame of a size.
func (c *conn) expandInto(plain []byte, size int) error {
	frame := c.t.pool.Get(size)
	defer c.t.pool.Put(frame)
	if _, err := io.ReadFull(c.in, *frame); err != nil {
		return err
	}
	c.t.metrics.receivedBytes.Add(float64(size))
	return expandFrame(plain, *frame)
}
