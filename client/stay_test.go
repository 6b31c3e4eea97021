package client

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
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
