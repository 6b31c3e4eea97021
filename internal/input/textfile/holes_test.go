package textfile

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestHolesAreSkippedAndCounted(t *testing.T) {
	zeros := func(n int) string { return strings.Repeat("\x00", n) }
	const line = "a line of a log\n"
	for name, c := range map[string]struct {
		in, want string
		skipped  int64
	}{
		"copytruncate":           {zeros(3_000_001) + line, line, 3_000_001},
		"a short run":            {zeros(3) + "a\n", "a\n", 3},
		"a power cut":            {line + zeros(4000) + line, line + line, 4000},
		"a cut inside a line":    {line + "a li" + zeros(500) + line, line + "a li\n" + line, 500},
		"a cut at the end":       {line + "a li" + zeros(500), line + "a li", 500},
		"zeros that are content": {line + "ls\x00-l\x00\n", line + "ls\x00-l\x00\n", 0},
		"UTF-16":                 {zeros(4096) + "\xff\xfea\x00\n\x00", "a\n", 4096},
	} {
		for _, source := range []io.Reader{strings.NewReader(c.in), iotest.HalfReader(strings.NewReader(c.in))} {
			r := NewReader(source, nil)
			r.HolesEndLines = true
			got, err := io.ReadAll(iotest.OneByteReader(r))
			if string(got) != c.want || r.Zeros() != c.skipped || err != nil {
				t.Errorf("%s: %.80q without %d zeros, %v", name, got, r.Zeros(), err)
			}
		}
	}
}

func TestNamedUTF16IsReadAfterAHole(t *testing.T) {
	for name, text := range map[string]string{"utf-16le": "a\x00b\x00c\x00d\x00\n\x00", "utf-16be": "\x00a\x00b\x00c\x00d\x00\n"} {
		enc, _ := Encoding(name)
		text = strings.Repeat(text, 10)
		for _, hole := range []int{0, 4096, 4098} {
			got, err := io.ReadAll(NewReader(strings.NewReader(strings.Repeat("\x00", hole)+text), enc))
			if string(got) != strings.Repeat("abcd\n", 10) || err != nil {
				t.Errorf("%.10q after %d zeros: %q, %v", text, hole, got, err)
			}
		}
	}
}
