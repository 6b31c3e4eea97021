package client

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// TestBatchesStayWithOneNode of a large cluster, until it has had its share or fails.
func TestBatchesStayWithOneNode(t *testing.T) {
	for _, c := range []struct {
		name        string
		nodes, size int
		pause       time.Duration
		firstFails  bool
		want        int // how many nodes are asked in turn for six batches
	}{
		{"a small cluster", stayNodes, 1, 0, false, 6},
		{"a large cluster", stayNodes + 1, 1, 0, false, 1},
		{"large batches", stayNodes + 1, stayBytes / 2, 0, false, 3},
		{"pauses", stayNodes + 1, 1, stayFor * 2 / 3, false, 3},
		{"a node that fails", stayNodes + 1, 1, 0, true, 3}, // it, the node of the retry, and the next
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var asked []string
				cfg := Config{HTTP: &http.Client{Transport: telling(func(r *http.Request) (*http.Response, error) {
					asked = append(asked, r.URL.Host)
					if c.firstFails && r.URL.Host == asked[0] {
						return nil, io.ErrUnexpectedEOF
					}
					return reply(200, `{"accepted":1}`), nil
				})}}
				for i := range c.nodes {
					cfg.Nodes = append(cfg.Nodes, fmt.Sprint("http://n", i))
				}
				client, err := New(cfg)
				if err != nil {
					t.Fatal(err)
				}
				data := []byte(`"` + strings.Repeat("x", c.size) + `"`)
				for range 6 {
					if _, err := client.AppendBatch(t.Context(), []Event{{Stream: "s", Data: data}}, ""); err != nil {
						t.Fatal(err)
					}
					time.Sleep(c.pause)
				}
				if turns := slices.Compact(slices.Clone(asked)); len(turns) != c.want {
					t.Errorf("the batches went to %v, want %d turns", asked, c.want)
				}
			})
		})
	}
}

// TestASickNodeGetsFewBatches, whether it is sick before its turn or falls sick during it.
func TestASickNodeGetsFewBatches(t *testing.T) {
	for _, c := range []struct {
		name          string
		hangs, onTurn bool
		most          int32
	}{
		{"it hangs before its turn", true, false, 1},
		{"it refuses before its turn", false, false, 1},
		{"it hangs during its turn", true, true, int32(staySilence/steadyPause) + 3},
		{"it refuses during its turn", false, true, int32(staySilence/steadyPause) + 3},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sick, from := "n3", time.Now()
				if c.onTurn {
					sick, from = "n1", from.Add(stayFor/10)
				}
				var caught atomic.Int32
				client := clientOfThirty(t, func(r *http.Request) (*http.Response, error) {
					if r.URL.Host != sick || time.Now().Before(from) {
						return reply(200, `{"accepted":1}`), nil
					}
					caught.Add(1)
					if !c.hangs {
						return reply(503, `{}`), nil
					}
					<-r.Context().Done()
					return nil, r.Context().Err()
				})
				var batches sync.WaitGroup
				appendSteadily(t, client, &batches, 5*stayFor)
				got := caught.Load()
				batches.Wait()
				if got == 0 || got > c.most {
					t.Errorf("the sick node got %d batches, want 1 to %d", got, c.most)
				}
			})
		})
	}
}

// TestBatchesStayWithASlowNode, since a cluster under load gains most from that.
func TestBatchesStayWithASlowNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked sync.Map
		client := clientOfThirty(t, func(r *http.Request) (*http.Response, error) {
			asked.Store(r.URL.Host, nil)
			time.Sleep(3 * staySilence)
			return reply(200, `{"accepted":1}`), nil
		})
		var batches sync.WaitGroup
		appendSteadily(t, client, &batches, stayFor) // until the first node has responded, they go round
		asked.Clear()
		appendSteadily(t, client, &batches, 4*stayFor)
		batches.Wait()
		nodes := 0
		for range asked.Range {
			nodes++
		}
		if nodes > 5 {
			t.Errorf("%d nodes were asked in four turns", nodes)
		}
	})
}

// clientOfThirty begins its round with the node n1.
func clientOfThirty(t *testing.T, respond func(*http.Request) (*http.Response, error)) *Client {
	cfg := Config{HTTP: &http.Client{Transport: telling(respond)}}
	for i := range 30 {
		cfg.Nodes = append(cfg.Nodes, fmt.Sprint("http://n", i))
	}
	client, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	client.next.Store(0)
	return client
}

const steadyPause = 10 * time.Millisecond

// appendSteadily starts a batch after each steadyPause, for some time.
func appendSteadily(t *testing.T, client *Client, batches *sync.WaitGroup, d time.Duration) {
	for range d / steadyPause {
		batches.Go(func() {
			if _, err := client.AppendBatch(t.Context(), []Event{{Stream: "s", Data: []byte("1")}}, ""); err != nil {
				t.Error(err)
			}
		})
		time.Sleep(steadyPause)
	}
}
