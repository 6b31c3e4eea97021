package main

import (
	"bytes"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

func TestAnEndlessValueIsRefused(t *testing.T) {
	endless := rand.NewChaCha8([32]byte{})
	if value, err := readValue(io.LimitReader(endless, valueBytesMax)); err != nil || len(value) != valueBytesMax {
		t.Errorf("the largest value: %d bytes, %v", len(value), err)
	}
	if _, err := readValue(endless); err == nil || !strings.Contains(err.Error(), "larger than 16 MiB") {
		t.Error(err)
	}
}

func TestRelativeTimes(t *testing.T) {
	var flags timeFlags
	for text, age := range map[string]time.Duration{"15m": 15 * time.Minute, "now-1d12h": 36 * time.Hour, "2 weeks ago": 14 * 24 * time.Hour} {
		earliest := time.Now().Add(-age - time.Microsecond)
		err := flags.resolve("--from", &text)
		at, _ := time.Parse(time.RFC3339Nano, text)
		if err != nil || at.Before(earliest) || at.After(time.Now().Add(-age)) {
			t.Errorf("%s ago: %s, %v", age, text, err)
		}
	}
	var loud bytes.Buffer
	if code := run(t.Context(), []string{"event", "export", "--from", "1y6m"}, io.Discard, &loud); code != 2 || !strings.Contains(loud.String(), "545d") {
		t.Errorf("months: exit code %d, %s", code, &loud)
	}
}
