package cursorfile

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func socketPair() (r, w *os.File, err error) {
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return nil, nil, err
	}
	return os.NewFile(uintptr(fds[0]), "r"), os.NewFile(uintptr(fds[1]), "w"), nil
}

func TestNothingIsSavedThatTheConsumerMayLose(t *testing.T) {
	for kind, connect := range map[string]func() (r, w *os.File, err error){"pipe": os.Pipe, "socket": socketPair} {
		t.Run(kind, func(t *testing.T) {
			consumer, out, err := connect()
			must(t, err)
			defer out.Close()
			path := filepath.Join(t.TempDir(), "cursor")
			k, err := Open(path, "all", out, time.Hour)
			must(t, err)
			expect := func(when, want string) {
				t.Helper()
				if got, err := load(path, "all"); got != want || err != nil {
					t.Fatalf("%s: the file has %q, want %q: %v", when, got, want, err)
				}
			}
			deliver := func(read int) {
				t.Helper()
				must(t, k.Printing("start"))
				_, err := out.WriteString("event\n")
				must(t, err)
				_, err = io.ReadFull(consumer, make([]byte, read))
				must(t, err)
			}

			deliver(6)
			must(t, k.Mark(t.Context(), "1"))
			must(t, k.Mark(t.Context(), "2"))
			expect("the consumer may be working on its first batch", "start")
			deliver(6)
			must(t, k.Mark(t.Context(), "3"))
			expect("it has come back for more", "2")
			k.readAt = k.readAt.Add(-time.Hour)
			must(t, k.Mark(t.Context(), "4"))
			must(t, k.Mark(t.Context(), "5"))
			expect("it has been idle", "5")

			deliver(6)
			must(t, k.Mark(t.Context(), "6"))
			deliver(5)
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
			defer cancel()
			if err := k.Mark(ctx, "7"); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("with a byte in the pipe: %v", err)
			}
			_, err = io.ReadFull(consumer, make([]byte, 1))
			must(t, errors.Join(err, consumer.Close()))
			k.readAt = k.readAt.Add(-time.Hour)
			if err := k.Mark(t.Context(), "8"); !errors.Is(err, errConsumerGone) {
				t.Errorf("after the consumer's crash: %v", err)
			}
			expect("it has read all, and crashed", "5")
		})
	}
}

func TestOtherFilesAreRefused(t *testing.T) {
	dir := t.TempDir()
	paths := []string{dir}
	for name, content := range map[string]string{"empty": "\n", "events": "{}\n{}\n"} {
		paths = append(paths, filepath.Join(dir, name))
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	for _, path := range paths {
		if _, err := Open(path, "all", io.Discard, 0); err == nil {
			t.Errorf("%s is taken for a cursor file", path)
		}
	}
}
