package main

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/timeflag"
)

func TestRelativeTimes(t *testing.T) {
	for text, age := range map[string]time.Duration{"15m": 15 * time.Minute, "now-1d12h": 36 * time.Hour, "2 weeks ago": 14 * 24 * time.Hour} {
		earliest := time.Now().Add(-age - time.Microsecond)
		var o client.ReadOptions
		err := (&timeflag.Range{From: text}).Resolve(&o)
		at, _ := time.Parse(time.RFC3339Nano, o.From)
		if err != nil || at.Before(earliest) || at.After(time.Now().Add(-age)) {
			t.Errorf("%s ago: %s, %v", age, o.From, err)
		}
	}
	var loud bytes.Buffer
	if code := run(t.Context(), []string{"event", "export", "--from", "1y6m"}, io.Discard, &loud); code != 2 || !strings.Contains(loud.String(), "545d") {
		t.Errorf("months: exit code %d, %s", code, &loud)
	}
}
