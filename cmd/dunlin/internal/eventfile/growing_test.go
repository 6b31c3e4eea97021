package eventfile

import (
	"bytes"
	"compress/gzip"
	"os"
	"path/filepath"
	"testing"
)

func TestLastLineOfAFileThatHasJustChanged(t *testing.T) {
	const line = "2026-01-02T03:04:05Z paid 1"
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	w.Write([]byte(line + "\n" + line))
	w.Close()
	for name, c := range map[string]struct {
		text, key        string
		stored, heldBack int
		refused          bool
	}{
		"half a line":             {text: line + "\n" + line, key: "line", stored: 1, heldBack: 2},
		"only half a line":        {text: line, key: "line", heldBack: 1},
		"half a line without key": {text: line + "\n" + line, refused: true},
		"CR":                      {text: line + "\r" + line + "\r", stored: 2},
		"UTF-16":                  {text: "\xff\xfea\x00\r\x00\n\x00", stored: 1},
		"NUL bytes at the end":    {text: line + "\n\x00\x00\x00\x00", stored: 1},
		"compressed":              {text: packed.String(), stored: 2},
		"empty":                   {},
	} {
		path := filepath.Join(t.TempDir(), "log")
		if err := os.WriteFile(path, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		file, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		got := drain(t, open(t, file, Options{Format: Lines, Stream: "s", Key: c.key, FindTimes: c.key != ""}))
		file.Close()
		if len(got.events) != c.stored || got.counts.HeldBack != c.heldBack || (got.err != nil) != c.refused {
			t.Errorf("%s: %q, line %d is held back, error %v", name, got.data(), got.counts.HeldBack, got.err)
		}
	}
}
