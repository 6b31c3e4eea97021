//go:build linux

package main

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

func TestConsumeEndsHalfALine(t *testing.T) {
	path := filepath.Join(t.TempDir(), "events")
	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	for _, lines := range []string{"1\n", "2\nhalf", "3\n"} {
		if err := new(batchOutput).write(t.Context(), file, []byte(lines)); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(path); string(got) != "1\n2\nhalf\n3\n" {
		t.Errorf("the file has %q: %v", got, err)
	}
}

func TestConsumeAbandonsABlockedOutput(t *testing.T) {
	r, w := io.Pipe()
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	var o batchOutput
	for _, lines := range []string{"1\n", "never begun\n"} {
		if err := o.write(ended, w, []byte(lines)); !errors.Is(err, errOutputBlocked) {
			t.Fatal(err)
		}
	}
	go func() { w.CloseWithError(o.write(t.Context(), w, []byte("2\n"))) }()
	if got, err := io.ReadAll(r); err != nil || string(got) != "1\n2\n" {
		t.Errorf("the output is %q: %v", got, err)
	}
}

func TestConsumeRefusesUnreadInput(t *testing.T) {
	for command, refused := range map[string]bool{"read e": true, "true": true, "cat >/dev/null; true": false} {
		for _, lines := range []int{2, 100_000} { // less and more than a pipe holds
			s := batchSink{command: command, timeout: time.Hour, out: io.Discard}
			err := s.execute(t.Context(), client.Batch{}, strings.NewReader(strings.Repeat("{}\n", lines)))
			if (err != nil) != refused || (s.fatal != nil) != refused {
				t.Errorf("%q with %d lines: %v", command, lines, err)
			}
		}
	}
}
