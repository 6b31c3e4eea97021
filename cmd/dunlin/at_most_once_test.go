//go:build unix

package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
)

// outputsOfEachKind returns open files, by their kind.
func outputsOfEachKind(t *testing.T) map[string]*os.File {
	t.Helper()
	opened := func(file *os.File, err error) *os.File {
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = file.Close() })
		return file
	}
	r, w, err := os.Pipe()
	opened(r, err)
	sockets, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	opened(os.NewFile(uintptr(sockets[0]), "reader"), err)
	return map[string]*os.File{
		"pipe":   opened(w, nil),
		"socket": opened(os.NewFile(uintptr(sockets[1]), "writer"), nil),
		"file":   opened(os.Create(filepath.Join(t.TempDir(), "events"))),
		"device": opened(os.OpenFile(os.DevNull, os.O_WRONLY, 0)),
	}
}

func TestNoPositionIsSavedBehindAPipe(t *testing.T) {
	var requests atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		refuseAsNode(w)
	}))
	defer server.Close()
	tail := "event tail --cursor-file " + filepath.Join(t.TempDir(), "cursor")
	for line, safeForm := range map[string]string{
		"group consume g":                "dunlin group consume g -- PROGRAM",
		"group consume g --at-most-once": "",
		"group consume g --exec cat":     "",
		tail:                             ">> FILE",
		tail + " --at-most-once":         "",
		"event tail":                     "",
	} {
		for kind, out := range outputsOfEachKind(t) {
			var loud strings.Builder
			before := requests.Load()
			code := run(t.Context(), append(strings.Fields(line), "--http", server.URL), out, &loud)
			refused := code == 2 && requests.Load() == before && strings.Contains(loud.String(), safeForm)
			if want := safeForm != "" && (kind == "pipe" || kind == "socket"); refused != want {
				t.Errorf("%s, into a %s: exit code %d:\n%s", line, kind, code, &loud)
			}
		}
	}
}

func TestCursorFlagsNeedACursorFile(t *testing.T) {
	for flag, want := range map[string]string{
		"--at-most-once":   "apply only with --cursor-file",
		"--cursor-idle=1s": "apply only with --cursor-file",
		"--cursor-file=":   "--cursor-file",
	} {
		var out, loud strings.Builder
		code := run(t.Context(), []string{"event", "tail", flag}, &out, &loud)
		if code != 2 || !strings.Contains(loud.String(), want) {
			t.Errorf("%s: exit code %d:\n%s", flag, code, &loud)
		}
	}
}
