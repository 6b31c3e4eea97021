// Package textfile reads text as people save it: in any encoding, compressed by gzip
// or zstd, with lines that end in CRLF or CR. What comes out of a Reader is UTF-8
// with LF, in the same lines, without the NUL bytes before a line.
//
// A byte order mark decides the encoding, or else the name that the user gives. Nothing
// is guessed: without either, the bytes pass through, and what invalid ones cost is the
// caller's decision. A Reader returns each line as it arrives, so it can follow a live pipe.
package textfile

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"io"
	"sync/atomic"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const (
	bufferBytes = 64 << 10
	// magicBytes is the length of the longest mark that changes how input is read.
	magicBytes = 4
	// nestingMax limits archives inside archives.
	nestingMax = 3
)

// Reader decodes a text. It reads nothing until its first Read.
type Reader struct {
	// HolesEndLines, if set before the first Read, makes a long run of NUL bytes inside a line end that line.
	// It changes the numbers of later lines.
	HolesEndLines bool

	zeros      atomic.Int64
	source     io.Reader
	named      encoding.Encoding
	body       bool      // see NewBodyReader
	text       io.Reader // nil until the first Read
	transcoded bool
	lines      int
	err        error
}

// NewReader returns a reader of source's text. enc is the encoding that the user has
// named, or nil; a byte order mark overrides it. Beside source's own errors, Read
// returns *NotTextError, before any text, and *ArchiveError.
func NewReader(source io.Reader, enc encoding.Encoding) *Reader {
	return &Reader{source: source, named: enc}
}

// NewBodyReader is NewReader for the body of a request. It only changes the encoding,
// NUL bytes, and lines that end in a lone CR. It does not unpack, since a server has limits of
// its own for that, and refuses only an exported journal and UTF-16 that nothing announces.
// CRLF stays, since ids are made from lines.
func NewBodyReader(source io.Reader, enc encoding.Encoding) *Reader {
	return &Reader{source: source, named: enc, body: true}
}

// Read implements io.Reader.
func (r *Reader) Read(p []byte) (int, error) {
	if r.text == nil && r.err == nil {
		r.text, r.err = r.open()
	}
	if r.err != nil {
		return 0, r.err
	}
	n, err := r.text.Read(p)
	r.lines += bytes.Count(p[:n], []byte("\n"))
	if broken, ok := errors.AsType[*ArchiveError](err); ok {
		broken.Lines = r.lines
	}
	r.err = err
	return n, err
}

// Transcoded reports, after the first Read, whether the source is not UTF-8. In a body,
// U+FFFD then stands for bytes that are invalid in the source's encoding.
func (r *Reader) Transcoded() bool { return r.transcoded }

// HasLost reports whether a part of the text stands for bytes that are invalid in the source's encoding.
// It is not for a body.
func (r *Reader) HasLost(text []byte) bool { return r.transcoded && bytes.Contains(text, []byte(lost)) }

// Zeros returns how many NUL bytes were skipped. It may be called during a Read.
func (r *Reader) Zeros() int64 { return r.zeros.Load() }

// open stacks the decoders that the source needs.
func (r *Reader) open() (io.Reader, error) {
	if r.body {
		const bodyBufferBytes = 4 << 10 // most bodies are small, and there are many
		in := r.decode(buffered(r.source, bodyBufferBytes))
		first := head(in)
		if r.needsEncoding(first) {
			return nil, binaryError(first)
		}
		if bytes.HasPrefix(first, []byte("__")) && kindByMagic(first) == kindJournalExport {
			return nil, &NotTextError{Kind: kindJournalExport}
		}
		return &holes{in: &lineEnds{in: in, keepCRLF: true}, skipped: &r.zeros, endLines: r.HolesEndLines}, nil
	}
	in := buffered(r.source, bufferBytes)
	for range nestingMax {
		unpacked := unpack(in)
		if unpacked == nil {
			break
		}
		in = buffered(unpacked, bufferBytes)
	}
	if kind := kindByMagic(head(in)); kind != "" {
		return nil, &NotTextError{Kind: kind}
	}
	in = r.decode(in)
	if kindByMagic(head(in)) == kindJournalExport { // in another encoding
		return nil, &NotTextError{Kind: kindJournalExport}
	}
	isAllZeros := r.Zeros() > 0 && len(head(in)) == 0
	if r.needsEncoding(head(in)) || (r.named == nil && (isAllZeros || looksBinary(head(in)))) {
		return nil, binaryError(head(in))
	}
	return &holes{in: &lineEnds{in: in}, skipped: &r.zeros, endLines: r.HolesEndLines}, nil
}

// decode returns the input in UTF-8, without its byte order mark.
func (r *Reader) decode(in *bufio.Reader) *bufio.Reader {
	r.zeros.Add(skipLeadingHole(in))
	first := head(in)
	// UTF-8 bypasses the decoder, which would copy every request, and replace invalid bytes.
	if bytes.HasPrefix(first, []byte(BOM)) {
		_, _ = in.Discard(len(BOM)) // it is in the buffer
		return in
	}
	named := cmp.Or(r.named, unicode.UTF8)
	r.transcoded = named != unicode.UTF8 || bytes.HasPrefix(first, []byte("\xff\xfe")) || bytes.HasPrefix(first, []byte("\xfe\xff"))
	if !r.transcoded {
		return in
	}
	decoder := unicode.BOMOverride(named.NewDecoder())
	if !r.body {
		decoder = lossMarker{decoder}
	}
	return buffered(transform.NewReader(in, decoder), in.Size())
}

// needsEncoding reports whether decoded text begins like UTF-16 that was not decoded.
// Whoever names UTF-8 wants the bytes as they are.
func (r *Reader) needsEncoding(first []byte) bool {
	return r.named != unicode.UTF8 && zerosAlternate(first)
}

func buffered(r io.Reader, size int) *bufio.Reader {
	return bufio.NewReaderSize(&stickyReader{in: r}, size)
}

// stickyReader repeats its first error. bufio.Reader reports an error only once, so
// a look ahead would swallow it, and a terminal would be read past its end.
type stickyReader struct {
	in  io.Reader
	err error
}

func (s *stickyReader) Read(p []byte) (n int, err error) {
	if s.err == nil {
		n, s.err = s.in.Read(p)
	}
	return n, s.err
}

// head returns the input that is at hand, without consuming it. It waits for enough
// to recognize a mark, but not beyond the end of a line.
func head(in *bufio.Reader) []byte {
	for n := 1; n <= magicBytes; n++ {
		first, err := in.Peek(n)
		if err != nil || first[n-1] == '\n' || first[n-1] == '\r' {
			break
		}
	}
	first, _ := in.Peek(in.Buffered())
	return first
}

// Extend appends up to n more bytes to the text so far, or to its end. It refuses bytes that are invalid
// in the named encoding, and drops the byte order marks of concatenated files.
func (r *Reader) Extend(text []byte, n int) (_ []byte, ended bool, err error) {
	buffer := bytes.NewBuffer(text)
	added, err := buffer.ReadFrom(io.LimitReader(r, int64(n)))
	if err != nil {
		return nil, false, err
	}
	if r.HasLost(buffer.Bytes()) {
		return nil, false, errors.New("the text has bytes that are invalid in its encoding: give the right --encoding")
	}
	return trimInnerMarks(buffer.Bytes()), added < int64(n), nil
}
