package objstore

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"

	"github.com/dunlindb/dunlin/internal/process/resolver"
)

// stallTimeout is how long a connection may carry no bytes. Without it, one dead connection would
// use up all the time for retries.
const stallTimeout = time.Minute

func newTransport(caBundle string) (*http.Transport, error) {
	transport := awshttp.NewBuildableClient().GetTransport()
	transport.MaxIdleConnsPerHost = S3Concurrency
	transport.DisableCompression = true
	transport.ForceAttemptHTTP2 = false // one stalled stream would hide among the others
	dial := resolver.System.Dialer(transport.DialContext)
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return watchedConn{conn, stallTimeout}, nil
	}
	if caBundle == "" {
		return transport, nil
	}
	certificates, err := os.ReadFile(caBundle)
	if err != nil {
		return nil, fmt.Errorf("AWS_CA_BUNDLE or ca_bundle: %w", err)
	}
	transport.TLSClientConfig.RootCAs = x509.NewCertPool()
	if !transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(certificates) {
		return nil, fmt.Errorf("AWS_CA_BUNDLE or ca_bundle: %s has no certificate in PEM form", caBundle)
	}
	return transport, nil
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
// The SDK reads any page with a status of success as an empty listing or a stored object.
// But an ingress without a route, or a maintenance page, says nothing about the bucket.
type checkedTransport struct {
	next    http.RoundTripper
	contact time.Duration // see patience

	region       atomic.Pointer[string] // which a refusal has named as the bucket's
	contacted    atomic.Bool            // a response has passed the check
	deleteMarker atomic.Bool            // a delete has only added a marker
	readVersion  atomic.Bool            // an object that was read had a version id
}

// foreignError is a response that does not come from an S3 server.
type foreignError struct{ status string }

func (e *foreignError) Error() string {
	return fmt.Sprintf("the response %q is not from an S3 server", e.status)
}

func (t *checkedTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.send(request)
	if err != nil {
		return nil, err
	}
	if err := checkResponse(request, response); err != nil {
		_ = response.Body.Close() // it was only read
		return nil, err
	}
	t.contacted.Store(true)
	t.noteRegion(response)
	version := response.Header.Get("X-Amz-Version-Id")
	switch {
	case request.Method == http.MethodDelete && response.Header.Get("X-Amz-Delete-Marker") == "true":
		t.deleteMarker.Store(true)
	case request.Method == http.MethodGet && version != "" && version != "null":
		t.readVersion.Store(true)
	}
	return response, nil
}

// send ends a request with errSilent if the server has never responded.
func (t *checkedTransport) send(request *http.Request) (*http.Response, error) {
	if t.contacted.Load() {
		return t.next.RoundTrip(request)
	}
	ctx, cancel := context.WithCancelCause(request.Context()) // the body needs it after this returns
	timer := time.AfterFunc(t.contact, func() {
		if !t.contacted.Load() {
			cancel(errSilent)
		}
	})
	defer timer.Stop()
	response, err := t.next.RoundTrip(request.WithContext(ctx))
	if err != nil && errors.Is(context.Cause(ctx), errSilent) {
		return nil, errSilent
	}
	return response, err
}

// noteRegion remembers where a server says that the bucket is. The SDK does not follow that, as the AWS tools do.
func (t *checkedTransport) noteRegion(response *http.Response) {
	if response.StatusCode < http.StatusMultipleChoices || response.StatusCode > http.StatusBadRequest {
		return
	}
	start, _ := peekBody(response) // the request has failed in any case
	named := errorDocument(start).Region
	if region := cmp.Or(response.Header.Get("X-Amz-Bucket-Region"), named); region != "" {
		t.region.Store(&region)
	}
}

// checkResponse checks the statuses that state a fact about the bucket: 404 and those of success.
func checkResponse(request *http.Request, response *http.Response) error {
	if response.StatusCode >= http.StatusMultipleChoices && response.StatusCode != http.StatusNotFound {
		return nil
	}
	start, err := peekBody(response)
	switch {
	case err != nil:
		return err
	case !isGenuine(request, response, start):
		return &foreignError{response.Status}
	case request.Method != http.MethodGet || response.StatusCode != http.StatusOK || !request.URL.Query().Has("versioning"):
		return nil
	}
	// The SDK reads any document as a bucket without versions. A server that does not know
	// the request lists the bucket, and has none indeed.
	if root := rootElement(start); root != "VersioningConfiguration" && root != "ListBucketResult" {
		return &RefusedError{Code: "MalformedXML", Message: "<" + root + "> is no versioning configuration"}
	}
	return nil
}

// isGenuine reports whether S3 could have sent a response, whose body begins with start.
func isGenuine(request *http.Request, response *http.Response, start []byte) bool {
	query, status := request.URL.Query(), response.StatusCode
	start = bytes.TrimSpace(start)
	hasRequestID := response.Header.Get("X-Amz-Request-Id") != ""
	isPage := strings.HasPrefix(response.Header.Get("Content-Type"), "text/html")
	switch {
	case status == http.StatusNotFound:
		// A response to HEAD has no document, and so no code that could prove absence.
		return isErrorDocument(start) || request.Method == http.MethodHead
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
	case query.Has("versioning"): // servers name this element in various ways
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

func errorDocument(body []byte) (document struct {
	XMLName      xml.Name `xml:"Error"`
	Code, Region string
}) {
	_ = xml.Unmarshal(body, &document) // what is none has no code
	return document
}

func isErrorDocument(body []byte) bool { return errorDocument(body).Code != "" }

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
