// Package nodehttp has the rules for one HTTP request to one node: which address and CAs it uses, how
// it logs in, how large its response may be, and how a refusal is read. Package client and the
// commands use it.
//
// The caller chooses the node and decides on retries. The only goroutines are those of package resolver.
package nodehttp

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
)

// Login has the fields of client.Login, which converts to it.
type Login struct {
	User, Password string
	CA             []byte
	Insecure       bool
	CASource       string
}

// NeedsTLS reports whether there is a password that must not go to a host in the clear.
func (l Login) NeedsTLS(host string) bool {
	return l.User != "" && !l.Insecure && host != "localhost" && !net.ParseIP(host).IsLoopback()
}

// Check refuses a URL by which the password would cross the network in the clear.
func (l Login) Check(u *url.URL) error {
	if u.Scheme == "http" && l.NeedsTLS(u.Hostname()) {
		return fmt.Errorf("the password would be sent to %[1]s without TLS: use https://%[1]s, or set DUNLIN_INSECURE=true to allow it", u.Host)
	}
	return nil
}

// NewRequest makes a request that logs in with the node's admin key, or else with the password.
func (l Login) NewRequest(ctx context.Context, key, method, target string, body io.Reader) (*http.Request, error) {
	req, err := http.NewRequestWithContext(ctx, method, target, body)
	if err != nil {
		return nil, err
	}
	switch {
	case key != "":
		req.Header.Set("Authorization", "Bearer "+key)
	case l.User != "":
		if err := l.Check(req.URL); err != nil {
			return nil, err
		}
		req.SetBasicAuth(l.User, l.Password)
	}
	return req, nil
}

// ReadBody reads a whole response. A body over the limit is an error, so that no caller takes a
// part for the whole.
func ReadBody(resp *http.Response, limit int64) ([]byte, error) {
	var body bytes.Buffer
	if resp.ContentLength > 0 && resp.ContentLength <= limit {
		body.Grow(int(resp.ContentLength) + bytes.MinRead) // growing step by step would copy a large body several times
	}
	n, err := body.ReadFrom(io.LimitReader(resp.Body, limit+1))
	if err == nil && n > limit {
		err = fmt.Errorf("the body is longer than %d bytes", limit)
	}
	return body.Bytes(), err
}

// excerptMax limits how much of a proxy's error page appears in an error.
const excerptMax = 500

// DecodeProblem decodes a node's refusal (RFC 9457) into a *client.Problem. For any other body, such
// as a proxy's, it returns false and the start of the text.
func DecodeProblem(h http.Header, body []byte, into any) (excerpt string, ok bool) {
	if strings.HasPrefix(h.Get("Content-Type"), "application/problem+json") && json.Unmarshal(body, into) == nil {
		return "", true
	}
	return strings.TrimSpace(strings.ToValidUTF8(string(body[:min(len(body), excerptMax)]), "\uFFFD")), false
}

// Decode reads the JSON response of a call, unless the call has failed.
func Decode[T any](body json.RawMessage, failed error) (v T, err error) {
	if failed != nil {
		return v, failed
	}
	if err := json.Unmarshal(body, &v); err != nil {
		return v, fmt.Errorf("read the response: %w", err)
	}
	return v, nil
}
