package panics

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// live is the life of a process, which ends with a trace at some time unless the trace is empty.
// It returns the crash that the process has found at its start.
func live(t *testing.T, dir, trace string, end time.Time) *Crash {
	t.Helper()
	err := RecordCrashes(dir, func(file *os.File) error {
		_, err := file.WriteString(trace)
		return errors.Join(err, os.Chtimes(file.Name(), end, end))
	})
	if err != nil {
		t.Fatal(err)
	}
	crash, err := LastCrash(dir)
	if err != nil {
		t.Fatal(err)
	}
	return crash
}

func TestACrashIsRememberedUntilTheNext(t *testing.T) {
	dir := t.TempDir()
	day := func(n int) time.Time { return time.Date(2020, 1, n, 0, 0, 0, 0, time.UTC) }
	expect := func(got *Crash, cause string, at time.Time) {
		t.Helper()
		if got == nil || got.Cause != cause || !got.Time.Equal(at) || got.File != filepath.Join(dir, "crash.log") {
			t.Fatalf("found %+v, want %q at %s", got, cause, at)
		}
	}
	for _, trace := range []string{"", "\npanic: first\n\ngoroutine 1"} {
		if crash := live(t, dir, trace, day(1)); crash != nil {
			t.Fatalf("found %+v before any crash", crash)
		}
	}
	expect(live(t, dir, "", day(2)), "panic: first", day(1))
	expect(live(t, dir, strings.Repeat("x", 2*traceBytesMax), day(3)), "panic: first", day(1))
	expect(live(t, dir, "", day(4)), strings.Repeat("x", causeBytesMax), day(3))

	files, _ := os.ReadDir(dir)
	var total int64
	for _, file := range files {
		info, err := file.Info()
		if err != nil || info.Mode().Perm() != 0o600 {
			t.Fatalf("%v, %v", info, err)
		}
		total += info.Size()
	}
	if len(files) != 2 || total != traceBytesMax {
		t.Errorf("%d files have %d bytes", len(files), total)
	}
}
