package textfile

import (
	"strings"
	"testing"
)

func TestALongZstdWindowIsNotCalledDamage(t *testing.T) {
	// A frame is the magic number, flags, the window, and one stored block with a line.
	frame := func(window string) string { return "\x28\xb5\x2f\xfd\x00" + window + "\x11\x00\x00a\n" }
	short, long := frame("\x00"), frame("\xa8") // 1 KiB and 2 GiB
	if text, err := NewReader(strings.NewReader(short), nil).All(); err != nil || string(text) != "a\n" {
		t.Fatalf("a short window: %q, %v", text, err)
	}
	for input, want := range map[string]string{
		long:         "the window of the zstd data is too large, more than 512 MiB: pipe it through zstd -dc --long=31",
		short + long: "the zstd data after line 1 has a window that is too large, or is damaged: pipe it through zstd -dc --long=31",
	} {
		if _, err := NewReader(strings.NewReader(input), nil).All(); err == nil || err.Error() != want {
			t.Errorf("%v, want %s", err, want)
		}
	}
}
