package objstore

import (
	"io"
	"net/http"
	"sync"
)

// endUploads is a RoundTripper that stops reading a request's body once the attempt is over.
//
// net/http may still read a body after the response has come, while minio-go rewinds the same reader
// for its next attempt. The old attempt would then take bytes from the new one.
type endUploads struct{ next http.RoundTripper }

func (t endUploads) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.Body == nil || request.Body == http.NoBody {
		return t.next.RoundTrip(request)
	}
	body := &upload{ReadCloser: request.Body}
	request = request.Clone(request.Context())
	request.Body = body
	response, err := t.next.RoundTrip(request)
	if err != nil {
		body.end()
		return nil, err
	}
	response.Body = uploadResponse{response.Body, body}
	return response, nil
}

// upload is the body of one attempt. Its reader is in memory.
type upload struct {
	io.ReadCloser

	mu    sync.Mutex // guards ended, and reads of the body
	ended bool
}

func (u *upload) Read(p []byte) (int, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.ended {
		return 0, io.EOF
	}
	return u.ReadCloser.Read(p)
}

func (u *upload) end() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.ended = true
}

// uploadResponse ends an upload when its response is closed.
type uploadResponse struct {
	io.ReadCloser
	upload *upload
}

func (r uploadResponse) Close() error {
	r.upload.end()
	return r.ReadCloser.Close()
}
