package httpapi

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zlib"
	"github.com/klauspost/compress/zstd"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
)

// windowMax bounds the memory that a zstd body can ask for. It is the least that
// every decoder must offer (RFC 8878).
const windowMax = 8 << 20

// decompress returns what is inside a body. Nothing is read until that is.
func (rr *requestReader) decompress(ctx context.Context, w *answer, coding string, packed io.Reader) (io.Reader, error) {
	switch coding {
	case "gzip", "x-gzip":
		return &members{in: bufio.NewReader(packed), open: openGzip}, nil
	case "deflate", "zlib":
		return &members{in: bufio.NewReader(packed), open: openDeflate}, nil
	case "snappy", "x-snappy-framed":
		return lazily(packed, func(b io.Reader) (io.Reader, error) { return rr.openSnappy(ctx, w, b) }), nil
	case "zstd":
		return lazily(packed, openZstd), rr.zstd.Take(ctx, w.holder, 1) // for the rest of the request
	}
	return nil, &problem.MediaTypeError{Header: "Content-Encoding", Value: coding, Want: "gzip, zstd, deflate, snappy or identity"}
}

// otherCoding is the error for a body that does not even begin as it should. It is not damaged:
// the sender says that it compresses, and does not, or otherwise.
func otherCoding(coding string) error {
	return &problem.MediaTypeError{Header: "Content-Encoding", Value: coding, Want: "the encoding that the body really has; its first bytes do not match this one"}
}

// magics are what compressed bodies begin with. No text does, and no request in protobuf.
var magics = []struct{ bytes, coding string }{
	{"\x1f\x8b", "gzip"},
	{"\x28\xb5\x2f\xfd", "zstd"},
	{"\x50\x2a\x4d\x18", "zstd"}, // the skippable frame that pzstd begins with
	{"\x78\x01", "zlib"},
	{"\x78\x9c", "zlib"},
	{"\x78\xda", "zlib"},
	{snappyMagic, "snappy"},
}

// sniffed returns a body as it is, or unpacked if it begins like a compressed one. It waits for
// another byte only while those so far are the beginning of a magic.
func sniffed(body io.Reader, unpack func(coding string, packed io.Reader) (io.Reader, error)) (io.Reader, error) {
	in := bufio.NewReader(body)
	for n, possible := 1, true; possible; n++ {
		head, err := in.Peek(n)
		if err == io.EOF {
			return bytes.NewReader(head), nil
		}
		if err != nil {
			return nil, err
		}
		possible = false
		for _, magic := range magics {
			if magic.bytes == string(head) {
				return unpack(magic.coding, in)
			}
			possible = possible || strings.HasPrefix(magic.bytes, string(head))
		}
	}
	return in, nil
}

// members reads compressed streams that follow one another. A decoder stops at the end of its
// own, and whatever came after that would be dropped unseen.
type members struct {
	in     *bufio.Reader
	open   func(in *bufio.Reader) (io.Reader, error)
	member io.Reader // nil: between two
	begun  bool
}

func (m *members) Read(p []byte) (int, error) {
	for {
		if m.member == nil {
			if err := m.next(); err != nil {
				return 0, err
			}
		}
		n, err := m.member.Read(p)
		if err != io.EOF {
			return n, err
		}
		m.member = nil
		if n > 0 {
			return n, nil
		}
	}
}

func (m *members) next() error {
	for {
		next, err := m.in.Peek(1)
		if err != nil {
			return err
		}
		if padding := next[0] == 0 || next[0] == '\n' || next[0] == '\r'; !padding || !m.begun {
			break
		}
		_, _ = m.in.Discard(1) // it is in the buffer
	}
	member, err := m.open(m.in)
	switch {
	case m.begun && errors.As(err, new(*problem.MediaTypeError)):
		return errors.New("unexpected bytes after the compressed data")
	case err == io.EOF:
		return io.ErrUnexpectedEOF
	case err != nil:
		return err
	}
	m.member = member
	m.begun = true
	return nil
}

func openGzip(in *bufio.Reader) (io.Reader, error) {
	z, err := gzip.NewReader(in)
	if errors.Is(err, gzip.ErrHeader) {
		return nil, otherCoding("gzip")
	}
	if err != nil {
		return nil, err
	}
	z.Multistream(false)
	return z, nil
}

// openDeflate reads zlib, which is what HTTP calls deflate, or the bare stream that some
// senders take the name for.
func openDeflate(in *bufio.Reader) (io.Reader, error) {
	head, err := in.Peek(2)
	if err != nil {
		return nil, err
	}
	if head[0]&0x8f == 0x08 && (int(head[0])<<8|int(head[1]))%31 == 0 { // RFC 1950, 2.2
		return zlib.NewReader(in)
	}
	// A bare stream has no mark, so its beginning is tried. JSON can pass that test for a while.
	const probeBytes = 256
	head, _ = in.Peek(min(in.Buffered(), probeBytes))
	_, err = io.Copy(io.Discard, flate.NewReader(bytes.NewReader(head)))
	isJSON := (head[0] == '{' || head[0] == '[') && utf8.Valid(head[:min(len(head), 8)])
	if isJSON || errors.As(err, new(flate.CorruptInputError)) {
		return nil, otherCoding("deflate")
	}
	return flate.NewReader(in), nil
}

// openZstd makes a decoder without concurrency, which has no goroutine and needs no Close.
func openZstd(packed io.Reader) (io.Reader, error) {
	in := bufio.NewReader(packed)
	head, _ := in.Peek(zstd.HeaderMaxSize) // less, if there is no more
	var h zstd.Header
	err := h.Decode(head)
	switch {
	case errors.Is(err, zstd.ErrMagicMismatch):
		return nil, otherCoding("zstd")
	case errors.Is(err, io.ErrUnexpectedEOF) && len(head) > 0:
		return nil, err
	case err == nil && (h.WindowSize > windowMax || h.SingleSegment && h.FrameContentSize > windowMax):
		return nil, errWindow
	}
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
		zstd.WithDecoderMaxWindow(windowMax), zstd.WithDecoderMaxMemory(windowMax))
	if err != nil {
		return nil, fmt.Errorf("httpapi: make a zstd decoder: %w", err)
	}
	return d, d.Reset(in)
}

// errWindow is about the sender's setting: what it sends is whole.
var errWindow = &problem.MediaTypeError{Header: "Content-Encoding", Value: "zstd", Want: "a window of at most 8 MiB (use a lower compression level), or gzip"}

// lazyBody reads what a format begins with at the first Read, which may block.
type lazyBody struct {
	body io.Reader
	open func(io.Reader) (io.Reader, error)
	from io.Reader
	err  error // of open
}

func lazily(body io.Reader, open func(io.Reader) (io.Reader, error)) io.Reader {
	return &lazyBody{body: body, open: open}
}

func (l *lazyBody) Read(p []byte) (int, error) {
	if l.from == nil && l.err == nil {
		l.from, l.err = l.open(l.body)
	}
	if l.err != nil {
		return 0, l.err
	}
	return l.from.Read(p)
}
