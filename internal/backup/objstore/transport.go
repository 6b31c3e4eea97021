package objstore

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/xml"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
)

// stallTimeout is how long a connection may carry no bytes. Without it, one dead connection would
// use up all the time for retries.
const stallTimeout = time.Minute

func newTransport(secure bool, caBundle string) (*http.Transport, error) {
	transport, err := minio.DefaultTransport(secure)
	if err != nil {
		return nil, err
	}
	dial := transport.DialContext
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return watchedConn{conn, stallTimeout}, nil
	}
	if !secure || caBundle == "" {
		return transport, nil
	}
	transport.TLSClientConfig.RootCAs = x509.NewCertPool()
	return transport, addCABundle(transport.TLSClientConfig.RootCAs, caBundle)
}

func addCABundle(pool *x509.CertPool, path string) error {
	certificates, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("AWS_CA_BUNDLE or ca_bundle: %w", err)
	}
	if !pool.AppendCertsFromPEM(certificates) {
		return fmt.Errorf("AWS_CA_BUNDLE or ca_bundle: %s has no certificate in PEM form", path)
	}
	return nil
}

// watchedConn fails once it has neither read nor written for a time. Each call moves both
// deadlines, since the read of a response is pending during a long upload.
type watchedConn struct {
	net.Conn
	timeout time.Duration
}

func (c watchedConn) Read(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.timeout)) // Read reports a closed connection
	return c.Conn.Read(p)
}

func (c watchedConn) Write(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.timeout)) // Write reports a closed connection
	return c.Conn.Write(p)
}

// checkedTransport turns the responses that only pass for S3's into failures of the transport.
//
// minio-go reads any 404 as NoSuchKey, and any XML or HTML as an empty listing. But an ingress
// without a route, or a maintenance page, says nothing about the bucket.
type checkedTransport struct {
	next http.RoundTripper

	contacted    atomic.Bool // a response has passed the check
	deleteMarker atomic.Bool // a delete has only added a marker
	readVersion  atomic.Bool // an object that was read had a version id
}

// foreignError is a response that does not come from an S3 server.
type foreignError struct{ status string }

func (e *foreignError) Error() string {
	return fmt.Sprintf("the response %q is not from an S3 server", e.status)
}

func (t *checkedTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	if err := checkResponse(request, response); err != nil {
		_ = response.Body.Close() // it was only read
		return nil, err
	}
	t.contacted.Store(true)
	version := response.Header.Get("X-Amz-Version-Id")
	switch {
	case request.Method == http.MethodDelete && response.Header.Get("X-Amz-Delete-Marker") == "true":
		t.deleteMarker.Store(true)
	case request.Method == http.MethodGet && version != "" && version != "null":
		t.readVersion.Store(true)
	}
	return response, nil
}

// checkResponse checks the two statuses that state a fact about the bucket, 200 and 404.
func checkResponse(request *http.Request, response *http.Response) (err error) {
	var genuine bool
	var start []byte
	switch {
	case response.StatusCode == http.StatusNotFound:
		// A response to HEAD has no document, and so never proves absence.
		start, err = peekBody(response)
		genuine = isErrorDocument(start)
	case response.StatusCode != http.StatusOK:
		genuine = true
	case request.Method == http.MethodPut:
		genuine = response.Header.Get("Etag") != "" || response.Header.Get("X-Amz-Request-Id") != ""
	case request.Method == http.MethodDelete: // S3 responds with 204
	case request.URL.Query().Has("list-type"):
		start, err = peekBody(response)
		root := rootElement(start)
		genuine = strings.HasPrefix(root, "ListBucket") || strings.HasPrefix(root, "ListObjects")
	case request.URL.Query().Has("location"): // servers name this element in various ways
		start, err = peekBody(response)
		root := rootElement(start)
		genuine = root != "" && !strings.EqualFold(root, "html")
	default: // no file of a backup is a web page
		genuine = !strings.HasPrefix(response.Header.Get("Content-Type"), "text/html")
	}
	if err == nil && !genuine {
		return &foreignError{response.Status}
	}
	return err
}

// peekBody returns the start of a response's body, and leaves the body whole.
func peekBody(response *http.Response) ([]byte, error) {
	const peekBytes = 64 << 10
	start, err := io.ReadAll(io.LimitReader(response.Body, peekBytes))
	response.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(start), response.Body), response.Body}
	return start, err
}

func isErrorDocument(body []byte) bool {
	var document minio.ErrorResponse
	return xml.Unmarshal(body, &document) == nil && document.Code != ""
}

// rootElement returns the name of a document's first element, or "".
func rootElement(body []byte) string {
	decoder := xml.NewDecoder(bytes.NewReader(body))
	for {
		token, err := decoder.Token()
		if err != nil {
			return ""
		}
		if element, ok := token.(xml.StartElement); ok {
			return element.Name.Local
		}
	}
}
