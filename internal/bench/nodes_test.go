package bench

import (
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/dunlindb/dunlin/client"
)

// TestWritesShareRequestsOnlyOnDemand: the server responds only once it has a shared request, or a
// request for each event.
func TestWritesShareRequestsOnlyOnDemand(t *testing.T) {
	const clients = 32
	for _, share := range []bool{false, true} {
		var singles atomic.Int64
		decided := make(chan struct{})
		decide := sync.OnceFunc(func() { close(decided) })
		var shared atomic.Bool
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Dunlin-Clock", "1")
			switch {
			case r.Method == http.MethodHead:
				return
			case r.URL.Query().Has("ack"):
				shared.Store(true)
				decide()
			case singles.Add(1) == clients:
				decide()
			}
			<-decided
			_, _ = io.WriteString(w, "{}")
		}))
		nodes := &Nodes{ShareRequests: share}
		if err := nodes.Connect([]string{server.URL}, clients, 1, rand.New(rand.NewPCG(1, 2))); err != nil {
			t.Fatal(err)
		}
		var writers sync.WaitGroup
		for range clients {
			writers.Go(func() { _, _ = nodes.Append(t.Context(), "s", [][]byte{[]byte("1")}) }) // only the requests matter
		}
		writers.Wait()
		server.Close()
		if shared.Load() != share {
			t.Errorf("ShareRequests is %v, and %d of %d events were sent alone", share, singles.Load(), clients)
		}
	}
}

func TestAnInvalidRequestKeepsItsExplanation(t *testing.T) {
	const detail = "level 5 asks for more replicas than the keyspace has"
	if kind := new(Nodes).Kind(&client.Problem{Status: http.StatusBadRequest, Detail: detail}); !strings.Contains(kind, detail) {
		t.Errorf("the report says only %q", kind)
	}
}
