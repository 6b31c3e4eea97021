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
	transport.MaxIdleConnsPerHost = S3Concurrency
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
// minio-go reads any 404 as NoSuchKey, and any page with a status of success as an empty listing or
// a stored object. But an ingress without a route, or a maintenance page, says nothing about the bucket.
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

// checkResponse checks the statuses that state a fact about the bucket: 404 and those of success.
func checkResponse(request *http.Request, response *http.Response) error {
	if response.StatusCode >= http.StatusMultipleChoices && response.StatusCode != http.StatusNotFound {
		return nil
	}
	start, err := peekBody(response)
	if err == nil && !isGenuine(request, response, start) {
		return &foreignError{response.Status}
	}
	return err
}

// isGenuine reports whether S3 could have sent a response, whose body begins with start.
func isGenuine(request *http.Request, response *http.Response, start []byte) bool {
	query, status := request.URL.Query(), response.StatusCode
	start = bytes.TrimSpace(start)
	hasRequestID := response.Header.Get("X-Amz-Request-Id") != ""
	isPage := strings.HasPrefix(response.Header.Get("Content-Type"), "text/html")
	switch {
	case status == http.StatusNotFound:
		// A response to HEAD has no document, and so never proves absence.
		return isErrorDocument(start)
	case request.Method == http.MethodDelete:
		return status == http.StatusNoContent
	case request.Header.Get("Range") != "":
		return !isPage && coversRange(request, response)
	case status != http.StatusOK:
		return false
	case request.Method == http.MethodPut: // a static page has an ETag too, but also a body
		return len(start) == 0 && (response.Header.Get("Etag") != "" || hasRequestID)
	case query.Has("list-type"):
		root := rootElement(start)
		return strings.HasPrefix(root, "ListBucket") || strings.HasPrefix(root, "ListObjects")
	case query.Has("versions"):
		return strings.HasPrefix(rootElement(start), "List")
	case query.Has("location"), query.Has("versioning"): // servers name these elements in various ways
		root := rootElement(start)
		return root != "" && root != "Error" && !strings.EqualFold(root, "html")
	}
	// No file of a backup is a web page or XML. If S3 itself serves such a file, the file is damaged.
	return !isPage && (hasRequestID || !bytes.HasPrefix(start, []byte("<")))
}

// coversRange reports whether a response is for the range that was asked for. Some servers
// respond with 200 if that range is the whole object.
func coversRange(request *http.Request, response *http.Response) bool {
	if response.StatusCode != http.StatusOK {
		return response.StatusCode == http.StatusPartialContent
	}
	whole := fmt.Sprintf("bytes=0-%d", response.ContentLength-1)
	return response.Header.Get("Content-Range") != "" || request.Header.Get("Range") == whole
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
