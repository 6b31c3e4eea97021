package nodehttp

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/internal/process/resolver"
)

// Transport fails over between the addresses of a name. net/http alone would return to a hung
// address for ever, since that address still accepts connections.
//
// The caller closes a request body that has no GetBody.
type Transport struct {
	// Resolver looks names up. Tests replace it.
	Resolver *resolver.Cache

	trust  *Trust
	direct *http.Transport // for hosts that need no lookup here
	names  sync.Map        // of *name, by a URL's host and port
}

// name is the state of one host name and port.
type name struct {
	addresses addressQueue
	pool      *http.Transport // verifies certificates for the name, at any address
}

// Transport makes the transport of a client of the HTTP API.
func (l Login) Transport() (*Transport, error) {
	trust, err := l.Trust()
	if err != nil {
		return nil, err
	}
	return &Transport{Resolver: resolver.System, trust: trust, direct: trust.Pool("")}, nil
}

// RoundTrip sends a request to the first address that accepts a connection, and to no other.
func (t *Transport) RoundTrip(req *http.Request) (*http.Response, error) {
	host := req.URL.Hostname()
	if !isName(host) {
		return t.direct.RoundTrip(req)
	}
	entry, known := t.names.Load(req.URL.Host)
	if !known {
		entry, _ = t.names.LoadOrStore(req.URL.Host, &name{pool: t.trust.Pool(host)})
	}
	n := entry.(*name)
	addresses, err := t.resolve(req.Context(), host, &n.addresses)
	if err != nil {
		return nil, err
	}
	var first error
	for _, address := range addresses {
		resp, err := t.send(n, req, address)
		if op, ok := errors.AsType[*net.OpError](err); !ok || op.Op != "dial" {
			return resp, err
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

// isName leaves out internationalized names, which net/http must encode before a lookup.
func isName(host string) bool {
	_, err := netip.ParseAddr(host)
	ascii := utf8.RuneCountInString(host) == len(host)
	return err != nil && host != "" && ascii
}

func (t *Transport) resolve(ctx context.Context, host string, queue *addressQueue) ([]string, error) {
	addresses, stale := queue.get(time.Now())
	if !stale {
		return addresses, nil
	}
	ips, err := t.Resolver.Lookup(ctx, host)
	var found []string
	for _, ip := range ips {
		found = append(found, ip.String())
	}
	if addresses = queue.update(found); len(addresses) > 0 {
		return addresses, nil
	}
	// An error of a dial tells the caller that nothing was sent.
	return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
}

// CloseIdleConnections is called by http.Client.
func (t *Transport) CloseIdleConnections() {
	t.direct.CloseIdleConnections()
	for _, entry := range t.names.Range {
		entry.(*name).pool.CloseIdleConnections()
	}
}

// send sends a request to one address, and notes if that address fails.
func (t *Transport) send(n *name, req *http.Request, address string) (*http.Response, error) {
	out, err := addressed(req, address)
	if err != nil {
		return nil, err
	}
	fail := func() {
		if !errors.Is(context.Cause(req.Context()), context.Canceled) {
			n.addresses.fail(address)
			t.Resolver.Refresh(req.URL.Hostname())
		}
	}
	resp, err := n.pool.RoundTrip(out)
	if err != nil {
		fail()
		return nil, err
	}
	if anotherMayServe(resp) {
		fail()
	}
	resp.Request = req
	resp.Body = watchedBody{resp.Body, fail}
	return resp, nil
}

// addressed copies a request for one address. A failed dial closes only the copy's body.
func addressed(req *http.Request, address string) (out *http.Request, err error) {
	defaultPort := "80"
	if req.URL.Scheme == "https" {
		defaultPort = "443"
	}
	target := *req.URL
	target.Host = net.JoinHostPort(address, cmp.Or(req.URL.Port(), defaultPort))
	out = req.WithContext(req.Context())
	out.URL = &target
	out.Host = cmp.Or(req.Host, req.URL.Host)
	switch {
	case req.Body == nil, req.Body == http.NoBody:
	case req.GetBody != nil:
		out.Body, err = req.GetBody()
	default:
		out.Body = io.NopCloser(req.Body)
	}
	return out, err
}

// anotherMayServe reports whether a response is a reason to leave its address.
func anotherMayServe(resp *http.Response) bool {
	if resp.StatusCode >= http.StatusInternalServerError || resp.StatusCode == http.StatusTooManyRequests {
		return true
	}
	// A server without the clock is no working node. One that refuses a request with it is well.
	refused := resp.StatusCode >= http.StatusBadRequest
	return (refused || resp.Request.Method == http.MethodHead) && resp.Header.Get("Dunlin-Clock") == ""
}

// watchedBody reports a response that breaks off or falls silent, as that of a tail may.
type watchedBody struct {
	io.ReadCloser
	fail func()
}

// Read implements io.Reader.
func (b watchedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		b.fail()
	}
	return n, err
}
