package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
)

// refuseAsNode sends a node's own refusal. Tails and loads retry a bare status, as a gateway's.
func refuseAsNode(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "application/problem+json")
	w.Header().Set("Dunlin-Clock", "1773471910000000")
	w.WriteHeader(http.StatusBadRequest)
	fmt.Fprint(w, `{"type":"urn:dunlin:problem:bad-input"}`)
}

// tailOnce runs a tail against a node that sends some lines, and then refuses to go on.
func tailOnce(t *testing.T, lines string, args ...string) (out, after string) {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if after != "" {
			refuseAsNode(w)
			return
		}
		after = r.FormValue("after")
		fmt.Fprintln(w, lines)
	}))
	var printed, loud bytes.Buffer
	run(t.Context(), append([]string{"event", "tail", "--http", server.URL}, args...), &printed, &loud)
	server.Close()
	return printed.String(), after
}

func TestTailResumesFromItsCursorFile(t *testing.T) {
	const event = `{"stream":"s","id":"1","time":"2026-03-14T07:05:10Z","data":1}`
	args := []string{"--after", "start", "--cursor-file", filepath.Join(t.TempDir(), "cursor")}
	for _, run := range []struct{ lines, after string }{
		{event, "start"},
		{event + "\n" + `{"after":"first"}` + "\n" + event, "start"},
		{`{"after":"second"}`, "first"},
		{event, "second"},
	} {
		if _, after := tailOnce(t, run.lines, args...); after != run.after {
			t.Errorf("the tail starts after %q, want %q", after, run.after)
		}
	}
}

func TestHalfALineSpoilsNoEventOfAResumedTail(t *testing.T) {
	const event = `{"stream":"s","id":"1","time":"2026-03-14T07:05:10Z","data":1}`
	var served atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if served.Swap(true) {
			refuseAsNode(w)
			return
		}
		fmt.Fprintln(w, event+"\n"+`{"after":"saved"}`)
	}))
	defer server.Close()
	out, err := os.Create(filepath.Join(t.TempDir(), "events"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	fmt.Fprint(out, event[:20])
	run(t.Context(), []string{"event", "tail", "--http", server.URL, "-o", "ndjson", "--cursor-file", out.Name() + ".cursor"}, out, io.Discard)
	if got, err := os.ReadFile(out.Name()); err != nil || string(got) != event[:20]+"\n"+event+"\n" {
		t.Errorf("the file has %q: %v", got, err)
	}
}

func TestTailEscapesText(t *testing.T) {
	out, _ := tailOnce(t, `{"stream":"a\u001b[31m","id":"1","time":"2026-03-14T07:05:10Z","type":"x\ny","data":"`+"\u009b"+`"}`)
	if want := `2026-03-14T07:05:10.000Z  a\x1b[31m  x\ny  "\u009b"` + "\n"; out != want {
		t.Errorf("%q", out)
	}
}

func TestCursorFileBelongsToItsSelection(t *testing.T) {
	path := filepath.Join(t.TempDir(), "cursor")
	if err := os.WriteFile(path, []byte("unlabelled\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	startsAfter := func(want string, selection ...string) {
		t.Helper()
		if _, after := tailOnce(t, `{"after":"saved"}`, append(selection, "--after", "start", "--cursor-file", path)...); after != want {
			t.Errorf("the tail of %q starts after %q, want %q", selection, after, want)
		}
	}
	startsAfter("unlabelled", "orders/*")
	for _, other := range [][]string{{"refunds/*"}, {"orders/"}, {}, {"orders/*", "--type", "paid"}, {"orders/*", "--part", "1/2"}} {
		startsAfter("", other...) // it sends no request
	}
	startsAfter("saved", "orders/*")
}

func TestTailCoversEveryDatacenterByDefault(t *testing.T) {
	var level string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		level = r.FormValue("r")
		refuseAsNode(w)
	}))
	run(t.Context(), []string{"event", "tail", "--http", server.URL}, io.Discard, io.Discard)
	server.Close()
	if level != "each_quorum" {
		t.Errorf("the tail asks for level %q", level)
	}
}
