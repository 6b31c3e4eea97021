// Package textfile reads text as people save it: with a byte order mark, in UTF-16,
// compressed by gzip or zstd, with lines that end in CRLF or CR. What comes out is
// UTF-8 with LF, in the same lines, without the NUL bytes before a line.
//
// The content decides, never a file's name. A reader waits for no more input than
// the next line needs, so it can follow a live pipe. Bytes that are invalid in
// UTF-8 pass through: what they cost is the caller's decision.
package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"sync/atomic"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/dunlindb/dunlin/internal/input/charset"
)

const (
	bufferBytes = 64 << 10
	// magicBytes is the length of the longest mark that changes how input is read.
	magicBytes = 4
	// nestingMax limits archives inside archives.
	nestingMax = 3
	// wholeMax limits a text that is read whole, which a small archive could make huge.
	wholeMax = 1 << 30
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
// its own for that, and refuses only an exported journal. CRLF stays, since ids are made from lines.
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

// Transcoded reports, after the first Read, whether the source is not UTF-8. Then
// U+FFFD in the text stands for bytes that are invalid in the source's encoding.
func (r *Reader) Transcoded() bool { return r.transcoded }

// Zeros returns how many NUL bytes were skipped. It may be called during a Read.
func (r *Reader) Zeros() int64 { return r.zeros.Load() }

// open stacks the decoders that the source needs.
func (r *Reader) open() (io.Reader, error) {
	if r.body {
		const bodyBufferBytes = 4 << 10 // most bodies are small, and there are many
		in := r.decode(buffered(r.source, bodyBufferBytes))
		if first := head(in); bytes.HasPrefix(first, []byte("__")) && kindByMagic(first) == kindJournalExport {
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
	if r.named == nil && (isAllZeros || looksBinary(head(in))) {
		return nil, &NotTextError{Kind: KindBinary}
	}
	return &holes{in: &lineEnds{in: in}, skipped: &r.zeros, endLines: r.HolesEndLines}, nil
}

// decode returns the input in UTF-8, without its byte order mark.
func (r *Reader) decode(in *bufio.Reader) *bufio.Reader {
	r.zeros.Add(skipLeadingHole(in))
	enc, bom := charset.Detect(head(in))
	if bom == 0 && r.named != nil {
		enc = r.named
	}
	_, _ = in.Discard(bom) // they are in the buffer
	r.transcoded = enc != nil && enc != unicode.UTF8
	if !r.transcoded {
		return in
	}
	return buffered(transform.NewReader(in, enc.NewDecoder()), in.Size())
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

// Encoding looks an encoding up by a name such as windows-1252, latin1 or shift_jis.
func Encoding(name string) (encoding.Encoding, error) {
	enc, err := htmlindex.Get(name)
	if err != nil || enc == encoding.Replacement {
		enc, _ = ianaindex.IANA.Encoding(strings.TrimSpace(name)) // nil if it is unknown or unsupported
	}
	if enc == nil {
		return nil, fmt.Errorf("%q is no known encoding: give one such as utf-8, windows-1252, iso-8859-15, utf-16le or shift_jis", name)
	}
	return enc, nil
}

// ReadAll returns the whole text of source.
func ReadAll(source io.Reader) ([]byte, error) { return NewReader(source, nil).All() }

// All returns the rest of the text.
func (r *Reader) All() ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(r, wholeMax+1))
	if err != nil {
		return nil, err
	}
	if len(text) > wholeMax {
		return nil, fmt.Errorf("the text is longer than %d MiB: split it", wholeMax>>20)
	}
	return charset.TrimInnerMarks(text), nil
}

// ReadFile returns the whole text of a file. Its errors name the file.
func ReadFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := ReadAll(f)
	if _, named := errors.AsType[*fs.PathError](err); err != nil && !named {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return text, err
}
