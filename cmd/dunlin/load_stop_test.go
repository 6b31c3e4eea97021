package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
)

// pipedAppend is an "event append" that reads a pipe, and whose node can be down.
type pipedAppend struct {
	input    *os.File
	signal   context.CancelFunc
	down     atomic.Bool
	refusals chan struct{}
	ended    chan error
	out      strings.Builder
}

func startPipedAppend(t *testing.T) *pipedAppend {
	t.Helper()
	p := &pipedAppend{refusals: make(chan struct{}, 100), ended: make(chan error, 1)}
	p.down.Store(true)
	server := httptest.NewServer(p)
	t.Cleanup(server.Close)
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = w.Close(), r.Close() })
	p.input = w
	ctx, cancel := context.WithCancel(t.Context())
	p.signal = cancel
	root := newRootCommand()
	root.SetArgs([]string{"event", "append", "s", "--format", "lines", "--http", server.URL})
	root.SetIn(r)
	root.SetOut(&p.out)
	root.SetErr(io.Discard)
	go func() { p.ended <- root.ExecuteContext(ctx) }()
	return p
}

func (p *pipedAppend) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	control := http.NewResponseController(w)
	_ = control.EnableFullDuplex()
	if p.down.Load() {
		w.Header().Set("Connection", "close")
		w.WriteHeader(http.StatusServiceUnavailable)
		_ = control.Flush()
		p.refusals <- struct{}{}
		return
	}
	lines := bufio.NewScanner(r.Body)
	for n := 1; lines.Scan(); n++ {
		fmt.Fprintf(w, `{"through":%d}`+"\n", n)
		_ = control.Flush()
	}
}

func TestAppendStoresWhatAPipeHasGivenAtASignal(t *testing.T) {
	t.Parallel()
	for _, writerEnds := range []bool{false, true} {
		p := startPipedAppend(t)
		fmt.Fprint(p.input, strings.Repeat("line\n", 3000)+"half a li")
		<-p.refusals
		p.signal()
		p.down.Store(false)
		if writerEnds {
			_ = p.input.Close()
		}
		if err := <-p.ended; err == nil || !strings.Contains(err.Error(), "a signal") || !strings.HasPrefix(p.out.String(), "3000 stored") {
			t.Errorf("the writer ends: %t: %q, %v", writerEnds, &p.out, err)
		}
	}
}

func TestAppendFromAPipeWaitsOutAnOutage(t *testing.T) {
	t.Parallel()
	p := startPipedAppend(t)
	fmt.Fprint(p.input, strings.Repeat("line\n", 500))
	for range 9 { // a client's attempts, and one more
		select {
		case <-p.refusals:
		case err := <-p.ended:
			t.Fatalf("the command has given up: %v", err)
		}
	}
	_ = p.input.Close()
	p.down.Store(false)
	if err := <-p.ended; err != nil || !strings.HasPrefix(p.out.String(), "500 stored") {
		t.Errorf("%q, %v", &p.out, err)
	}
}
