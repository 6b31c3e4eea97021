package client

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// stuckSharedReads serves each single read in a millisecond, and no shared one.
type stuckSharedReads struct{ shared atomic.Int64 }

func (s *stuckSharedReads) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodPost {
		s.shared.Add(1)
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	time.Sleep(time.Millisecond)
	body := io.NopCloser(strings.NewReader(r.URL.Query().Get("key")))
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: body, Request: r}, nil
}

func TestSlowSharedReadCostsNoDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := new(stuckSharedReads)
		c, err := New(Config{Nodes: []string{"http://node"}, HTTP: &http.Client{Transport: node}, Batching: BatchingOn})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		defer cancel()
		began := time.Now()
		if _, err := c.Get(ctx, "b", "alone", ""); err != nil || time.Since(began) != time.Millisecond {
			t.Errorf("a lone read took %s: %v", time.Since(began), err)
		}
		var callers sync.WaitGroup
		for _, key := range strings.Split("abcdefghij", "") {
			callers.Go(func() {
				if v, err := c.Get(ctx, "b", key, ""); err != nil || string(v.Data) != key {
					t.Errorf("%s is %q: %v", key, v.Data, err)
				}
			})
		}
		callers.Wait()
		if shared := node.shared.Load(); shared != 1 {
			t.Errorf("%d requests were shared", shared)
		}
	})
}
