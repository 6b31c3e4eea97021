package kv

import (
	"io"
	"math/rand/v2"
	"strings"
	"testing"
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
