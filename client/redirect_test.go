package client

import (
	"errors"
	"io"
	"net/http"
	"path"
	"strconv"
	"sync/atomic"
	"testing"
)

// TestWriteSucceedsOnlyIfRedirectsKeepItsMethod sends a write through chains of redirects.
func TestWriteSucceedsOnlyIfRedirectsKeepItsMethod(t *testing.T) {
	for name, c := range map[string]struct {
		chain   []int
		refusal int // 0: the write succeeds
	}{
		"307":           {chain: []int{307}},
		"308":           {chain: []int{308}},
		"307, then 308": {chain: []int{307, 308}},
		"303":           {chain: []int{303}, refusal: 303},
		"307, then 302": {chain: []int{307, 302}, refusal: 302},
		"301, then 308": {chain: []int{301, 308}, refusal: 301},
	} {
		t.Run(name, func(t *testing.T) {
			var stored atomic.Bool
			proxy := serve(t, func(w http.ResponseWriter, r *http.Request) {
				hop, _ := strconv.Atoi(path.Base(r.URL.Path))
				if hop < len(c.chain) {
					http.Redirect(w, r, "/hop/"+strconv.Itoa(hop+1), c.chain[hop])
					return
				}
				body, _ := io.ReadAll(r.Body)
				stored.Store(r.Method == http.MethodPut && string(body) == "value")
				w.WriteHeader(http.StatusNoContent)
			})
			client, err := New(Config{Nodes: []string{proxy.URL}})
			if err != nil {
				t.Fatal(err)
			}

			err = client.Put(t.Context(), "bucket", "key", Value{Data: []byte("value")}, 0, "")
			if c.refusal == 0 {
				if err != nil || !stored.Load() {
					t.Errorf("stored is %t, and the error is %v", stored.Load(), err)
				}
				return
			}
			if p, ok := errors.AsType[*Problem](err); !ok || p.Status != c.refusal {
				t.Errorf("got %v, want a problem with status %d", err, c.refusal)
			}
		})
	}
}
