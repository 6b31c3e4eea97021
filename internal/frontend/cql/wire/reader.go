package wire

import (
	"bufio"
	"encoding/binary"
	"io"
	"slices"
)

// bufferBytes is the most that one read of a connection brings.
const bufferBytes = 16 << 10

// Reader reads frames: Next, and then Body, Plain or Skip. After an error it cannot
// go on. If that is an *Error, the other side is at fault and should be told.
type Reader struct {
	Framing
	// Hold, if set, is asked before memory is taken for a segment that is larger
	// than the reader's buffer, and is told 0 when that is free again. It is not asked for segments
	// inside a body: the caller has agreed to as much.
	Hold func(bytes int) error

	in       *bufio.Reader
	payload  []byte // what is left of a segment
	expanded []byte // for small segments
	held     bool
	header   [headerBytes]byte
}

// NewReader makes a reader. It reads from r only when it has used all that it can.
func NewReader(r io.Reader) *Reader { return &Reader{in: bufio.NewReaderSize(r, bufferBytes)} }

// Next reads a header. With an *Error it still tells the stream, if there is one.
func (r *Reader) Next() (Header, error) {
	// Before version 3 a stream had one byte. Such a client would wait for us, and we for it.
	b := r.header[:]
	if err := r.Body(b[:headerBytes-1]); err != nil {
		return Header{}, err
	}
	if version := int(b[0] &^ responseBit); version < V3 {
		return Header{Stream: int16(b[2])}, unsupported(version)
	}
	if err := r.Body(b[headerBytes-1:]); err != nil {
		return Header{}, err
	}
	h := parseHeader(b)
	switch {
	case h.Version > V5:
		return Header{Stream: h.Stream}, unsupported(h.Version)
	case h.Length < 0:
		return h, Protocolf("Invalid length of a frame: %d", h.Length)
	}
	return h, nil
}

// unsupported has the words by which drivers know to try a lower version.
func unsupported(version int) error {
	return Protocolf("Invalid or unsupported protocol version (%d); supported versions are (3/v3, 4/v4, 5/v5); the lowest supported version is 3 and the greatest is 5", version)
}

// Compressed reports whether the body of a frame has to be expanded.
func (r *Reader) Compressed(h Header) bool {
	return h.Flags&FlagCompressed != 0 && h.Version < V5 && h.Length > 0
}

// Body fills dst with the next bytes.
func (r *Reader) Body(dst []byte) error {
	if !r.Segments {
		_, err := io.ReadFull(r.in, dst)
		return err
	}
	for len(dst) > 0 {
		part, err := r.part(len(dst), len(dst))
		if err != nil {
			return err
		}
		dst = dst[copy(dst, part):]
	}
	return nil
}

// Plain returns a body in memory of its own, expanded. It refuses one that has more than limit bytes, before or after.
func (r *Reader) Plain(h Header, limit int) ([]byte, error) {
	const tooLong = "A frame has %d bytes, but at most %d are accepted"
	if h.Length > limit {
		return nil, Protocolf(tooLong, h.Length, limit)
	}
	body := make([]byte, h.Length)
	if err := r.Body(body); err != nil || !r.Compressed(h) {
		return body, err
	}
	n, err := r.Compression.ExpandedLen(body)
	if err != nil {
		return nil, err
	}
	if n > limit {
		return nil, Protocolf(tooLong, n, limit)
	}
	expanded := make([]byte, n)
	return expanded, r.Compression.Expand(expanded, body)
}

// Skip drops a body.
func (r *Reader) Skip(n int) error {
	if !r.Segments {
		_, err := r.in.Discard(n)
		return err
	}
	for n > 0 {
		part, err := r.part(n, 0)
		if err != nil {
			return err
		}
		n -= len(part)
	}
	return nil
}

// part returns up to n bytes of payload. A segment of up to agreed bytes needs no Hold.
func (r *Reader) part(n, agreed int) (part []byte, err error) {
	if len(r.payload) == 0 {
		r.payload = nil
		if r.payload, err = r.segment(agreed); err != nil {
			return nil, err
		}
	}
	n = min(n, len(r.payload))
	part, r.payload = r.payload[:n], r.payload[n:]
	return part, nil
}

// segment reads a segment, and returns its payload.
func (r *Reader) segment(agreed int) ([]byte, error) {
	if r.held {
		r.held = false
		if err := r.Hold(0); err != nil {
			return nil, err
		}
	}
	header, err := r.take(segmentHeaderBytes(r.Compression))
	if err != nil {
		return nil, err
	}
	length, expanded, err := parseSegmentHeader(header, r.Compression)
	if err != nil {
		return nil, err
	}
	if size := max(length, expanded); r.Hold != nil && size > max(agreed, bufferBytes-crc32Bytes) {
		if err := r.Hold(length + expanded); err != nil {
			return nil, err
		}
		r.held = true
	}
	b, err := r.take(length + crc32Bytes)
	switch {
	case err != nil:
		return nil, err
	case payloadCRC(b[:length]) != binary.LittleEndian.Uint32(b[length:]):
		return nil, Protocolf("CRC mismatch in the payload of a segment")
	case expanded == 0:
		return b[:length], nil
	}
	payload := slices.Grow(r.expanded[:0], expanded)[:expanded]
	if expanded <= bufferBytes {
		r.expanded = payload
	}
	return payload, expandLZ4(payload, b[:length])
}

// take returns the next n bytes of the connection, which are good until it is called again.
func (r *Reader) take(n int) ([]byte, error) {
	if n > bufferBytes {
		b := make([]byte, n)
		_, err := io.ReadFull(r.in, b)
		return b, err
	}
	b, err := r.in.Peek(n)
	if err == nil {
		_, err = r.in.Discard(n)
	}
	return b, err
}
