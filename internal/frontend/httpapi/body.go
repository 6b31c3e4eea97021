package httpapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"golang.org/x/text/encoding"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/input/textfile"
	"github.com/dunlindb/dunlin/internal/process/bounds"
)

// A body may not become more than unfoldMax times as large as it was sent, once it
// has more than unfoldFree bytes. Programs that ship events may send many that are alike.
const (
	unfoldMax     = 200
	unfoldFree    = 1 << 20
	unfoldShipped = 64 << 20
)

// unfolding says how a body becomes what is read.
type unfolding struct {
	free int64 // bytes that it may have, however small it was
	// sniff unpacks a body that is compressed although no header says so, as when a file is sent as
	// it is. It is not for bodies that may be any bytes.
	sniff bool
	text  bool // it is read as UTF-8, whatever it came in
	// decoder, unless nil, gets the reader of that text.
	decoder **textfile.Reader
}

// bodyReader returns a request's body, decompressed as it is read: a small body
// that is large inside takes no memory, and little time.
// The errors of its Read are for clients, or io.EOF. What it reads from is r.Body in
// some form; r.Body itself stays, since net/http looks at how far it was read.
func (rr *requestReader) bodyReader(w *answer, r *http.Request, from io.ReadCloser, u unfolding) (io.ReadCloser, error) {
	coding := strings.ToLower(strings.Join(r.Header.Values("Content-Encoding"), ", "))
	return rr.unfold(w, r, from, coding, u)
}

func (rr *requestReader) unfold(w *answer, r *http.Request, from io.ReadCloser, coding string, u unfolding) (io.ReadCloser, error) {
	plain := coding == "" || coding == "identity"
	if plain && !u.sniff && !u.text {
		return typedBody{from}, nil
	}
	sent := &countedBody{ReadCloser: from}
	unpack := func(coding string, packed io.Reader) (io.Reader, error) {
		inside, err := rr.decompress(r.Context(), w, coding, packed)
		return &unfoldedBody{Reader: inside, sent: sent, free: u.free, client: r.Context()}, err
	}
	body := io.Reader(sent)
	closer := io.Closer(from)
	if !plain {
		var err error
		if body, err = unpack(coding, body); err != nil {
			return nil, err
		}
		closer = http.NoBody // what follows an error is still to be read past
	}
	if u.sniff {
		body = lazily(body, func(body io.Reader) (io.Reader, error) { return sniffed(body, unpack) })
	}
	if u.text {
		enc, err := declaredCharset(r.Header)
		if err != nil {
			return nil, err
		}
		text := textfile.NewBodyReader(body, enc)
		if u.decoder != nil {
			*u.decoder = text
		}
		body = text
	}
	return typedBody{struct {
		io.Reader
		io.Closer
	}{body, closer}}, nil
}

// declaredCharset is the encoding that Content-Type names; nil if that is UTF-8, or none.
func declaredCharset(h http.Header) (encoding.Encoding, error) {
	_, name := mediaType(h)
	enc, err := textfile.Declared(name)
	if err != nil {
		return nil, &problem.MediaTypeError{Header: "Content-Type", Value: h.Get("Content-Type"), Want: "a known charset, such as utf-8, windows-1252 or utf-16le"}
	}
	return enc, nil
}

// needsDecoding is also true of an unknown charset, which the reader of the text then refuses.
func needsDecoding(h http.Header) bool {
	enc, err := declaredCharset(h)
	return enc != nil || err != nil
}

// countedBody counts what is read, and keeps why it ended. It repeats that error, which a
// reader that looks ahead would swallow: net/http reports a cut body only once.
type countedBody struct {
	io.ReadCloser
	n   int64
	err error
}

func (c *countedBody) Read(p []byte) (int, error) {
	if c.err != nil {
		return 0, c.err
	}
	n, err := c.ReadCloser.Read(p)
	c.n += int64(n)
	c.err = err
	return n, err
}

// unfoldedBody ends what is decompressed when it is out of proportion, or when its
// client has gone: what had come by then may still hold millions of lines.
type unfoldedBody struct {
	io.Reader
	sent    *countedBody
	n, free int64
	client  context.Context
}

func (u *unfoldedBody) Read(p []byte) (int, error) {
	switch {
	case u.client.Err() != nil:
		return 0, problem.BadInput("body", "was not read to the end: the client disconnected")
	case u.n > u.free && u.n > unfoldMax*u.sent.n:
		return 0, problem.BadInput("body", fmt.Sprintf("decompresses to more than %d times its size: send it with less compression, or none", unfoldMax))
	}
	n, err := u.Reader.Read(p)
	u.n += int64(n)
	if err != nil && err != io.EOF {
		err = u.fault(err)
	}
	return n, err
}

// fault tells what did not come whole from what is wrong in itself.
func (u *unfoldedBody) fault(err error) error {
	switch {
	case u.sent.err != nil && u.sent.err != io.EOF:
		return u.sent.err
	case isOurs(err), errors.As(err, new(*problem.InputError)): // of a decoder further in
		return err
	}
	return &problem.DamagedError{Err: bodyError(err)}
}

// isOurs reports whether an error is this node's, or about a setting, and not about the body.
func isOurs(err error) bool {
	return errors.As(err, new(*bounds.FullError)) || errors.As(err, new(*problem.MediaTypeError)) || errors.Is(err, context.Canceled)
}

// typedBody says what is wrong with a body in words for clients.
type typedBody struct{ io.ReadCloser }

func (t typedBody) Read(p []byte) (int, error) {
	n, err := t.ReadCloser.Read(p)
	if err != nil && err != io.EOF {
		err = bodyError(err)
	}
	return n, err
}

// bodyError is what the end of a body that did not end well means.
func bodyError(err error) error {
	var (
		bad     *problem.InputError
		full    *bounds.FullError
		notText *textfile.NotTextError
	)
	switch {
	case errors.As(err, &bad), errors.As(err, &full), errors.As(err, new(*problem.MediaTypeError)):
		return err
	case errors.As(err, &notText) && notText.Kind == textfile.KindBinary:
		return &problem.DamagedError{Err: problem.BadInput("body", "cannot be read: "+err.Error()+": name its encoding in Content-Type, such as charset="+notText.LikelyEncoding())}
	case errors.As(err, &notText):
		advice := strings.Join(strings.Fields(strings.ReplaceAll(err.Error(), "FILE\n", "FILE;")), " ")
		return &problem.DamagedError{Err: problem.BadInput("body", "cannot be read: "+advice)}
	case errors.Is(err, os.ErrDeadlineExceeded):
		return problem.BadInput("body", "did not arrive in time")
	case errors.Is(err, io.ErrUnexpectedEOF):
		return problem.BadInput("body", "is truncated")
	default:
		return problem.BadInput("body", "cannot be read: "+problem.Printable(err.Error()))
	}
}

// whole describes a body that has to be in memory all at once.
type whole struct {
	what  string // it is called, for errors
	limit int
	huge  bool // its limit may be more than all memory for bodies
	// likely, unless 0, is about the memory that the body will take. The request waits for that and for
	// unpacked in one step. A second step may be refused without a wait, because requests that all hold
	// some memory would wait for one another.
	likely int
	// unpacked takes the first bytes of a body of a size, and returns the memory that its caller will need
	// beside the body. It may be nil.
	unpacked func(head []byte, size int) int
}

// readBody reads a body of limited size; what it is called is for the error.
func (rr *requestReader) readBody(w *answer, r *http.Request, what string, limit int) ([]byte, error) {
	return rr.readWhole(w, r, whole{what: what, limit: limit}, unfolding{free: unfoldFree})
}

// readText is readBody for a JSON object, which may come as a file that was saved in any way.
func (rr *requestReader) readText(w *answer, r *http.Request, what string, limit int) ([]byte, error) {
	body, err := rr.readBody(w, r, what, limit)
	if err != nil || (bytes.HasPrefix(body, []byte(`{"`)) && !needsDecoding(r.Header)) {
		return body, err
	}
	text, err := rr.unfold(w, r, io.NopCloser(bytes.NewReader(body)), "", unfolding{free: unfoldFree, sniff: true, text: true})
	if err != nil {
		return nil, err
	}
	return w.readAll(r.Context(), text, whole{what: what, limit: limit}, int64(len(body)))
}

// readEvent reads the body of a single event, which may be as long as a line of an export.
func (rr *requestReader) readEvent(w *answer, r *http.Request) ([]byte, error) {
	body, err := rr.readText(w, r, "event", rr.limits.LineBytes())
	if tooLarge, ok := errors.AsType[*rows.TooLargeError](err); ok {
		tooLarge.Limit = rr.cfg.EventBytes // the limit that users know
	}
	return body, err
}

// readWhole reads a body of limited size. Its deadline (ServeHTTP) is lifted only when it has
// been read: net/http reads on what a refused body still has.
func (rr *requestReader) readWhole(w *answer, r *http.Request, want whole, u unfolding) ([]byte, error) {
	body, err := rr.bodyReader(w, r, w.holder.Body(r.Body), u)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	var all []byte
	tooLong := r.ContentLength > int64(want.limit) && r.Header.Get("Content-Encoding") == ""
	if tooLong {
		err = &rows.TooLargeError{Field: want.what, Limit: want.limit}
	} else {
		all, err = w.readAll(r.Context(), body, want, r.ContentLength)
	}
	if err == nil {
		w.rc.SetReadDeadline(time.Time{})
		if want.likely > 0 { // an estimate may have been too high
			err = w.holdWhole(r.Context(), want, w.withUnpacked(want, all, cap(all)))
		}
		return all, err
	}
	waitsToSend := tooLong && r.Header.Get("Expect") != ""
	if want.huge && !waitsToSend {
		w.skipBody(r)
	}
	return nil, err
}

// skipBody reads past the rest of a refused body, until its deadline. Many clients read no response
// before they have sent all: they would see a broken connection, and try again for ever.
func (w *answer) skipBody(r *http.Request) {
	w.api.pages.Give(w.holder, int64(w.large))
	w.large = 0
	_ = w.hold(r.Context(), 0)                        // giving back cannot fail
	_, _ = io.Copy(io.Discard, w.holder.Body(r.Body)) // the refusal is the error to report
}

// readAll reads what is expected to have so many bytes, and takes memory for it. With an error it
// returns what has come.
func (w *answer) readAll(ctx context.Context, body io.Reader, want whole, expected int64) ([]byte, error) {
	limit := want.limit
	size := 512
	if expected > 0 {
		size = min(int(expected)+1, freeBytes)
	}
	buf := make([]byte, 0, size)
	for {
		if len(buf) == cap(buf) {
			// What a header promises takes nothing until some of it has come, and then all at
			// once: large bodies that grow side by side would wait for one another.
			size = min(grown(cap(buf)), limit+1)
			if expected >= int64(len(buf)) {
				size = min(int(expected), limit) + 1
			}
			if w.exceedsShare(want, size) && expected < int64(len(buf)) {
				size = limit + 1 // each step on the way would be garbage of this order
			}
			reserved := size
			if size > freeBytes && max(int64(len(buf)), expected) < int64(want.likely) {
				size = min(size, want.likely)
				reserved = w.withUnpacked(want, buf, min(want.likely, limit+1))
			}
			if err := w.holdWhole(ctx, want, reserved); err != nil {
				return buf, err
			}
			buf = append(make([]byte, 0, size), buf...)
		}
		n, err := body.Read(buf[len(buf):min(cap(buf), limit+1)])
		buf = buf[:len(buf)+n]
		switch {
		case len(buf) > limit:
			return buf, &rows.TooLargeError{Field: want.what, Limit: limit}
		case err == io.EOF:
			return buf, nil
		case err != nil:
			return buf, err
		}
	}
}

// Estimates for a body whose size no header gives.
const (
	likelyRatio = 24      // twice what logs usually shrink by
	likelyBytes = 2 << 20 // shippers' batches have about 1 MiB
)

// likelySize returns how much memory readAll will probably take for a request's body.
func (rr *requestReader) likelySize(r *http.Request) int {
	size := int64(likelyBytes)
	switch {
	case r.ContentLength < 0:
	case r.Header.Get("Content-Encoding") == "":
		return int(r.ContentLength) + 1
	default:
		size = likelyRatio * min(r.ContentLength, rr.cfg.MemoryBytes)
	}
	return int(min(size, rr.cfg.MemoryBytes/4))
}

// withUnpacked adds whole.unpacked to the size of a buffer that begins with head. It adds nothing for a
// request that would then exceed its share: that request would keep large pages waiting for its upload.
func (w *answer) withUnpacked(want whole, head []byte, size int) int {
	if want.unpacked == nil {
		return size
	}
	both := size + want.unpacked(head, size)
	if w.exceedsShare(want, both) {
		return size
	}
	return both
}

// holdWhole takes memory for a buffer of a size. A huge body gets half of it at most, so that other
// requests go on. For the rest it takes its turn with large pages, which may exceed their limit
// one at a time; it asks once, since a second time it would wait for those who wait for it.
func (w *answer) holdWhole(ctx context.Context, want whole, size int) error {
	if !w.exceedsShare(want, size) {
		return w.hold(ctx, size)
	}
	if w.large == 0 {
		if err := w.api.pages.Take(ctx, w.holder, int64(want.limit)); err != nil {
			return err
		}
		w.large = want.limit
	}
	return w.hold(ctx, int(w.api.cfg.MemoryBytes/2))
}

func (w *answer) exceedsShare(want whole, size int) bool {
	return want.huge && int64(size) > w.api.cfg.MemoryBytes/2
}

// grown is the next size of a buffer that is full. Large ones grow by less, since what they do not
// use is memory that other requests lack.
func grown(size int) int {
	if size >= 1<<20 {
		return size + size/2
	}
	return 4 * size
}
