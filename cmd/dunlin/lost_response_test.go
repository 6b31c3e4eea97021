package main

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
)

// losingNode loses its response to the first write, and tells each later one of a newer timestamp.
type losingNode struct {
	mu         sync.Mutex
	timestamps []string // of the writes
}

func (n *losingNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	n.mu.Lock()
	defer n.mu.Unlock()
	w.Header().Set("Dunlin-Clock", "1773468031000000")
	switch {
	case r.URL.Path == "/v1/erasure/begin":
		fmt.Fprint(w, `{"at":1773468046000000,"complete":false}`)
	case r.Method == http.MethodGet || r.Method == http.MethodHead:
		fmt.Fprint(w, `{"events":[],"streams":[]}`)
	default:
		n.timestamps = append(n.timestamps, r.Header.Get("Dunlin-Timestamp"))
		if len(n.timestamps) == 1 {
			panic(http.ErrAbortHandler)
		}
		w.Header().Set("Dunlin-Superseded", "1773469000000000")
		fmt.Fprintf(w, `{"timestamp":%s}`, r.Header.Get("Dunlin-Timestamp"))
	}
}

func TestRetryOfACommandUndoesNothing(t *testing.T) {
	for _, line := range []string{"kv put b k v", "kv delete b k", "stream erase s"} {
		n := new(losingNode)
		server := httptest.NewServer(n)
		var out, loud bytes.Buffer
		code := run(t.Context(), append(strings.Fields(line), "--http", server.URL), &out, &loud)
		server.Close()
		if code != 1 || !strings.Contains(loud.String(), "may have been applied") {
			t.Errorf("%s: exit code %d: %s", line, code, &loud)
		}
		if got := n.timestamps; len(got) != 2 || got[0] == "" || got[0] != got[1] {
			t.Errorf("%s: the writes have the timestamps %q", line, got)
		}
	}
}
