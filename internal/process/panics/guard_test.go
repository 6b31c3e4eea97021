package panics

import (
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/process/hlc"
)

func TestDoRecoversAndLogs(t *testing.T) {
	var log strings.Builder
	g := New(slog.New(slog.NewTextHandler(&log, nil)))
	if err := g.Do(HTTP, func() error { return io.EOF }); err != io.EOF || log.Len() > 0 {
		t.Errorf("without a panic: %v, %q", err, &log)
	}
	var none []int
	if err := g.Run(Tail, func() { none[0]++ }); !errors.Is(err, ErrRecovered) {
		t.Errorf("with a panic: %v", err)
	}
	last, count := g.Last()
	if count != 1 || !strings.HasPrefix(last.Place, "internal/process/panics/guard_test.go:") || !strings.Contains(last.Cause, "index out of range") {
		t.Errorf("%d panics, the last: %+v", count, last)
	}
	for _, want := range []string{LogMessage, "kind=tail", "index out of range", "TestDoRecoversAndLogs"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log lacks %q: %s", want, &log)
		}
	}
}

func TestAnAbortedHandlerIsNoFault(t *testing.T) {
	g := New(slog.New(slog.DiscardHandler))
	defer func() {
		value := recover()
		if _, count := g.Last(); value != http.ErrAbortHandler || count != 0 {
			t.Errorf("net/http gets %v, and %d panics are counted", value, count)
		}
	}()
	_ = g.Run(Admin, func() { _ = g.Run(HTTP, func() { panic(http.ErrAbortHandler) }) })
}

// inSharedCode has the clock, which is shared, call a function.
func inSharedCode(f func()) {
	armed := false
	clock := hlc.New(func() time.Time {
		if armed {
			f()
		}
		return time.Now()
	}, 0, time.Second)
	armed = true
	_, _ = clock.Now()
}

func TestSharedCodeMayGuardItsCallbacks(t *testing.T) {
	g := New(slog.New(slog.DiscardHandler))
	var inner error
	outer := g.Run(HTTP, func() {
		inSharedCode(func() { inner = g.Run(Catalog, func() { panic("planted") }) })
	})
	if !errors.Is(inner, ErrRecovered) || outer != nil {
		t.Errorf("the inner guard returns %v, and the outer %v", inner, outer)
	}
}

// TestAPanicInSharedCodeEndsTheProcess, although net/http recovers the panics of its handlers.
func TestAPanicInSharedCodeEndsTheProcess(t *testing.T) {
	const inChild = "DUNLIN_TEST_PANIC"
	works := map[string]func(){ // by culprit
		"internal/process/hlc.": func() { inSharedCode(func() { panicBelow(300) }) },
		"a critical section": func() {
			var mu Mutex
			mu.Lock()
			defer mu.Unlock()
			panicBelow(1)
		},
	}
	if work := works[os.Getenv(inChild)]; work != nil {
		g := New(slog.New(slog.DiscardHandler))
		server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			_ = g.Run(HTTP, func() { Recoverable(work) })
		}))
		_, _ = server.Client().Get(server.URL)
		return
	}
	for culprit := range works {
		child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), inChild+"="+culprit)
		output, err := child.CombinedOutput()
		if err == nil || !strings.Contains(string(output), "panic: planted [not recovered: "+culprit) || !strings.Contains(string(output), "panicBelow") {
			t.Errorf("after a panic in %s, the process ends with %v: %s", culprit, err, output)
		}
	}
}

func TestTheCleanupAfterAPanicMayLock(t *testing.T) {
	var mu Mutex
	cleanups := 0
	err := New(slog.New(slog.DiscardHandler)).Run(HTTP, func() {
		defer func() {
			mu.Lock()
			cleanups++
			mu.Unlock()
		}()
		defer func() {
			mu.Lock()
			defer mu.Unlock()
			cleanups++
		}()
		panic("planted")
	})
	if !errors.Is(err, ErrRecovered) || cleanups != 2 {
		t.Errorf("%d cleanups, and the error is %v", cleanups, err)
	}
}

// panicBelow panics with so many frames on top of its caller's.
func panicBelow(frames int) {
	if frames == 0 {
		panic("planted")
	}
	panicBelow(frames - 1)
}
