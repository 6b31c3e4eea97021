package events

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/eventread"
)

// closedPipe is an output that takes a single piece.
type closedPipe struct{ pieces int }

func (p *closedPipe) Write(b []byte) (int, error) {
	if p.pieces++; p.pieces > 1 {
		return 0, errors.New("nobody reads any more")
	}
	return len(b), nil
}

// TestWhereToGoOn is after the last events that were printed, and not after those that were lost.
func TestWhereToGoOn(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		for i := range 2 {
			fmt.Fprintf(w, `{"stream":"s","id":"%d","time":"2026-03-14T07:05:10Z","data":1}`+"\n"+`{"after":"mark %[1]d"}`+"\n", i+1)
		}
	}))
	defer server.Close()
	cfg := client.DefaultConfig()
	cfg.Nodes, cfg.Rand = []string{server.URL}, rand.New(rand.NewPCG(1, 2))
	c, err := client.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	var said bytes.Buffer
	f := &follower{out: bufio.NewWriter(&closedPipe{}), loud: &said}
	if err := f.follow(t.Context(), c, client.TailOptions{}); err == nil || !strings.Contains(said.String(), "--after mark 1\n") {
		t.Errorf("%v, %s", err, said.String())
	}
}

func TestTailWarnsOnceOfWritesThatItCanMiss(t *testing.T) {
	var said bytes.Buffer
	var notices eventread.TailNotices
	uncovered := &client.Uncovered{Levels: []string{"quorum", "local_quorum"}, Datacenters: []string{"dc1", "dc3"}}
	for _, u := range []*client.Uncovered{nil, uncovered, uncovered, nil} {
		notices.Print(&said, &client.Mark{Uncovered: u})
	}
	const want = "WARNING: this tail can miss events that are written at quorum, or at local_quorum in dc1, dc3. --r each_quorum covers them.\n"
	if said.String() != want {
		t.Errorf("%q, want %q", said.String(), want)
	}
}
