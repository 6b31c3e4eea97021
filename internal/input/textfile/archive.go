package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

// ArchiveError is compressed input that cannot be read to its end.
type ArchiveError struct {
	Format string // "gzip" or "zstd"
	Lines  int    // complete lines of text that came before
	Bytes  int64  // unpacked before
	Err    error
}

// Cut reports whether the archive only ends too early. Then the text so far is
// sound. After other damage it may not be, since checksums come last.
func (e *ArchiveError) Cut() bool { return errors.Is(e.Err, io.ErrUnexpectedEOF) }

func (e *ArchiveError) Error() string {
	if e.Cut() {
		return fmt.Sprintf("the %s data is cut off after line %d (%d bytes unpacked): get a complete copy", e.Format, e.Lines, e.Bytes)
	}
	const unpackFirst = "pipe it through zstd -dc --long=31"
	switch {
	case errors.Is(e.Err, errLongWindow):
		return fmt.Sprintf("the window of the zstd data is too large, more than %d MiB: %s", zstd.MaxWindowSize>>20, unpackFirst)
	case errors.Is(e.Err, zstd.ErrWindowSizeExceeded), errors.Is(e.Err, zstd.ErrDecoderSizeExceeded):
		// After the first frame, the decoder reports a long window and a damaged block alike.
		return fmt.Sprintf("the zstd data after line %d has a window that is too large, or is damaged: %s", e.Lines, unpackFirst)
	}
	return fmt.Sprintf("the %s data is damaged, as was found after line %d (%d bytes unpacked): %v; get a sound copy",
		e.Format, e.Lines, e.Bytes, e.Err)
}

// unpack returns a reader of what in holds, or nil if in is not compressed.
func unpack(in *bufio.Reader) io.Reader {
	first := head(in)
	skippableFrame := len(first) >= 4 && first[0]&0xf0 == 0x50 && string(first[1:4]) == "\x2a\x4d\x18" // pzstd begins with one
	switch {
	case bytes.HasPrefix(first, []byte("\x1f\x8b")):
		return &archive{format: "gzip", in: &gzipMembers{in: in}}
	case bytes.HasPrefix(first, []byte("\x28\xb5\x2f\xfd")) || skippableFrame:
		if hasLongWindow(first) {
			return &archive{format: "zstd", in: &stickyReader{err: errLongWindow}}
		}
		// Without concurrency the decoder has no goroutine to stop, and does not read ahead.
		decoder, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1))
		if err != nil {
			return &stickyReader{err: err}
		}
		return &archive{format: "zstd", in: decoder}
	}
	return nil
}

// IsArchive reports whether source is compressed.
func IsArchive(source io.Reader) bool { return unpack(buffered(source, bufferBytes)) != nil }

var errLongWindow = errors.New("the window is too large")

// hasLongWindow reports whether a zstd frame needs more memory than the decoder allows itself.
func hasLongWindow(frame []byte) bool {
	var h zstd.Header
	if h.Decode(frame) != nil {
		return false
	}
	return h.WindowSize > zstd.MaxWindowSize || h.SingleSegment && h.FrameContentSize > zstd.MaxWindowSize
}

// archive adds to a decompressor's errors how far it got.
type archive struct {
	format string
	in     io.Reader
	bytes  int64
}

func (a *archive) Read(p []byte) (int, error) {
	n, err := a.in.Read(p)
	a.bytes += int64(n)
	_, fromFile := errors.AsType[*fs.PathError](err)
	_, fromOuter := errors.AsType[*ArchiveError](err)
	if err == nil || err == io.EOF || fromFile || fromOuter {
		return n, err
	}
	return n, &ArchiveError{Format: a.format, Bytes: a.bytes, Err: err}
}

// gzipMembers reads concatenated gzip members. gzip.Reader can do that too, but it
// holds the end of one member back until the next one arrives.
type gzipMembers struct {
	in       *bufio.Reader
	member   gzip.Reader
	inMember bool
}

func (g *gzipMembers) Read(p []byte) (int, error) {
	for {
		if !g.inMember {
			if err := g.nextMember(); err != nil {
				return 0, err
			}
		}
		n, err := g.member.Read(p)
		if err != io.EOF {
			return n, err
		}
		g.inMember = false
		if n > 0 {
			return n, nil
		}
	}
}

func (g *gzipMembers) nextMember() error {
	for {
		next, err := g.in.Peek(1)
		if err != nil {
			return err
		}
		if next[0] != 0 { // zeros pad an archive to a block
			break
		}
		_, _ = g.in.Discard(1) // it is in the buffer
	}
	err := g.member.Reset(g.in)
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	g.member.Multistream(false)
	g.inMember = err == nil
	return err
}

// Verify unpacks a compressed source to its end, and returns the error that reading
// its text would end with. It reads only the beginning of a source that is not
// compressed.
func Verify(source io.Reader) error {
	in := buffered(source, bufferBytes)
	if unpack(in) == nil {
		return nil
	}
	_, err := io.Copy(io.Discard, NewReader(in, nil))
	return err
}
