package apispec

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// generalHeaders need no entry in a response. They are for HTTP itself, proxies and browsers, or the
// document's introduction describes them for all responses.
var generalHeaders = []string{
	"Allow", "Cache-Control", "Connection", "Content-Length", "Content-Security-Policy", "Content-Type", "Cross-Origin-Resource-Policy",
	"Date", "Sec-Websocket-Accept", "Sec-Websocket-Extensions", "Upgrade", "Www-Authenticate", "X-Accel-Buffering", "X-Content-Type-Options",
	"Dunlin-Clock", "Dunlin-Cutoff", "Dunlin-Warnings",
}

// levelPrefix may stand before the path of a query.
var levelPrefix = regexp.MustCompile(`^/r/[^/]+/loki/`)

// Checker collects what is wrong with the responses that it is shown. It is safe for concurrent use.
type Checker struct {
	spec *Spec

	mu     sync.Mutex // guards the fields below
	faults []error
	seen   map[string]bool // by the names that form returns
}

// faultsMax keeps the report short when each response of a test has the same fault.
const faultsMax = 5

// NewChecker returns a checker that has seen nothing.
func (s *Spec) NewChecker() *Checker { return &Checker{spec: s, seen: map[string]bool{}} }

// Err returns the first faults, or nil.
func (c *Checker) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return errors.Join(c.faults...)
}

// Unseen lists the documented successes, by operation, status and media type, that no response has shown.
func (c *Checker) Unseen() (forms []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, op := range c.spec.operations {
		for status, r := range op.responses {
			if status >= "400" { // so is "default"
				continue
			}
			for media := range r.content {
				forms = append(forms, form(op, status, media))
			}
			if len(r.content) == 0 {
				forms = append(forms, form(op, status, ""))
			}
		}
	}
	slices.Sort(forms)
	return slices.DeleteFunc(forms, func(form string) bool { return c.seen[form] })
}

func form(op *operation, status, media string) string {
	return strings.TrimSpace(op.id + " " + status + " " + media)
}

// Transport checks every response that passes through it.
func (c *Checker) Transport(next http.RoundTripper) http.RoundTripper { return transport{c, next} }

type transport struct {
	checker *Checker
	next    http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	got, err := t.next.RoundTrip(r)
	if err == nil {
		t.checker.watch(r, got)
	}
	return got, err
}

// CloseIdleConnections is for http.Client.
func (t transport) CloseIdleConnections() { (&http.Client{Transport: t.next}).CloseIdleConnections() }

// Check checks a response that is complete, as a recorder's is.
func (c *Checker) Check(r *http.Request, got *http.Response) {
	c.watch(r, got)
	_, _ = io.Copy(io.Discard, got.Body) // what breaks off is not checked
}

// watch checks the status and the headers. It replaces the body with one that is checked as the caller
// reads it, so that a tail still streams, and a client that does not read still holds up the server.
func (c *Checker) watch(r *http.Request, got *http.Response) {
	op, status := c.spec.find(r), strconv.Itoa(got.StatusCode)
	report := func(err error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if err != nil && len(c.faults) < faultsMax {
			c.faults = append(c.faults, fmt.Errorf("openapi.yaml is untrue of %s %.100s (%s), status %s: %w", r.Method, r.URL.RequestURI(), op.id, status, err))
		}
	}
	documented := op.responses[status]
	if documented == nil && got.StatusCode >= http.StatusBadRequest {
		documented = op.responses["default"]
	}
	if documented == nil {
		report(errors.New("the status is not documented"))
		return
	}
	report(documented.checkHeaders(got.Header))
	media, err := documented.mediaOf(r.Method, got)
	if err != nil {
		report(err)
		return
	}
	c.mu.Lock()
	c.seen[form(op, status, media)] = true
	c.mu.Unlock()
	if content := documented.content[media]; r.Method != http.MethodHead && (content.line != nil || isJSON(media)) {
		got.Body = &body{ReadCloser: got.Body, content: content, serverSent: media == "text/event-stream", report: report}
	}
}

func isJSON(media string) bool {
	return media == "application/json" || strings.HasSuffix(media, "+json")
}

func (s *Spec) find(r *http.Request) *operation {
	target := *r.URL
	target.Path = levelPrefix.ReplaceAllString(target.Path, "/loki/")
	_, pattern := s.routes.Handler(&http.Request{Method: r.Method, URL: &target})
	if op := s.operations[pattern]; op != nil {
		return op
	}
	return s.unrouted
}

func (r *response) checkHeaders(h http.Header) error {
	for _, name := range slices.Sorted(maps.Keys(h)) {
		if slices.Contains(generalHeaders, name) {
			continue
		}
		schema, text := r.headers[name], h.Get(name)
		if schema == nil {
			return fmt.Errorf("the header %s is not documented", name)
		}
		// A header's text may stand for a string or for a number.
		if schema.Validate(text) != nil && validate(schema, []byte(text)) != nil {
			return fmt.Errorf("the header %s has the value %q, which does not fit its schema", name, text)
		}
	}
	return nil
}

// mediaOf returns the key of the documented content. It is empty for a response without a body.
func (r *response) mediaOf(method string, got *http.Response) (string, error) {
	media, _, _ := mime.ParseMediaType(got.Header.Get("Content-Type")) // empty if there is none
	_, named := r.content[media]
	_, takesAny := r.content[anyMedia]
	switch {
	case named:
		return media, nil
	case takesAny:
		return anyMedia, nil
	case media != "":
	case len(r.content) == 0, method == http.MethodHead:
		return "", nil
	case got.ProtoMajor == 2 && got.StatusCode >= http.StatusBadRequest: // as the introduction says of a node at its limit
		return "", nil
	}
	return "", fmt.Errorf("the media type %q is not documented", media)
}

const anyMedia = "*/*"

func validate(schema *jsonschema.Schema, text []byte) error {
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	if err == nil {
		err = schema.Validate(value)
	}
	if err != nil {
		return fmt.Errorf("%.1500w\nin %.500s", err, text)
	}
	return nil
}

// body checks what its reader has read. A body or a line that breaks off is not checked.
type body struct {
	io.ReadCloser
	content    content
	serverSent bool
	report     func(error)
	pending    []byte
	ended      bool
}

// Read implements io.Reader.
func (b *body) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.pending = append(b.pending, p[:n]...)
	if b.content.line != nil && bytes.IndexByte(p[:n], '\n') >= 0 {
		end := bytes.LastIndexByte(b.pending, '\n') + 1
		for line := range bytes.Lines(b.pending[:end]) {
			b.checkLine(line)
		}
		b.pending = slices.Delete(b.pending, 0, end)
	}
	if err == io.EOF && !b.ended {
		b.ended = true
		b.checkEnd()
	}
	return n, err
}

func (b *body) checkLine(line []byte) {
	data, isData := bytes.CutPrefix(line, []byte("data:"))
	if isData || !b.serverSent {
		b.report(validate(b.content.line, data))
	}
}

func (b *body) checkEnd() {
	switch {
	case b.content.line == nil:
		b.report(validate(b.content.whole, b.pending))
	case len(b.pending) > 0:
		b.report(fmt.Errorf("the last line has no newline: %.500s", b.pending))
	}
}
