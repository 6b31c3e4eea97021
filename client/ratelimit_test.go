package client

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// limitedAndDead is a cluster of a dead node, and a node whose limit refuses requests until a time.
type limitedAndDead struct{ until time.Time }

func (l limitedAndDead) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Hostname() == "dead.invalid" {
		return nil, errors.New("connection refused")
	}
	if time.Now().After(l.until) {
		return &http.Response{StatusCode: http.StatusNoContent, Body: http.NoBody}, nil
	}
	const refusal = `{"type":"urn:dunlin:problem:overloaded","title":"Overloaded","status":429,"rate_limited":true}`
	return &http.Response{
		StatusCode:    http.StatusTooManyRequests,
		Header:        http.Header{"Content-Type": {"application/problem+json"}, "Retry-After": {"1"}},
		ContentLength: int64(len(refusal)),
		Body:          io.NopCloser(strings.NewReader(refusal)),
	}, nil
}

func TestADeadNodeDoesNotEndTheWaitForALimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, err := New(Config{
			Nodes:    []string{"http://dead.invalid", "http://limited.invalid"},
			HTTP:     &http.Client{Transport: limitedAndDead{until: time.Now().Add(10 * time.Minute)}},
			Attempts: 3,
		})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.do(t.Context(), &request{method: http.MethodPut, path: "/v1/kv/b/k"}); err != nil {
			t.Error(err)
		}
	})
}
