package eventfile

import (
	"bytes"
	"compress/gzip"
	"os"
	"path/filepath"
	"strings"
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
		"an object":               {text: line + "\n" + `{"paid":1}`, stored: 2},
		"an object with a key":    {text: `{"time":"2026-01-02T03:04:05Z"} `, key: "line", stored: 1},
		"an array":                {text: line + "\n" + `["paid", 1]`, stored: 2},
		"half an object":          {text: `{"paid":{"EUR":1}`, refused: true},
		"text after an object":    {text: `{"id":1} paid 1`, refused: true},
		"a number":                {text: "15", refused: true},
		"a number in brackets":    {text: "[ 12.345]", refused: true},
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

func TestGrowingLeavesOutOnlyHalfAnEvent(t *testing.T) {
	for text, want := range map[string]struct{ stored, heldBack int }{
		`{"data":1}`:                            {1, 0},
		`[{"data":1},{"data":2}]`:               {2, 0},
		"[\n  {\"data\":1},\n  {\"data\":2}\n]": {2, 0},
		"{\n  \"data\": 1\n}":                   {1, 0},
		`[{"data":1},{"data":[{"a":2}]`:         {1, 1},
		"{\"data\":1}\n{\"data\":2":             {1, 2},
	} {
		got := drain(t, open(t, strings.NewReader(text), Options{Stream: "s", Ending: Growing}))
		if len(got.events) != want.stored || got.counts.HeldBack != want.heldBack || got.err != nil {
			t.Errorf("%s: %q, line %d is held back, error %v", text, got.data(), got.counts.HeldBack, got.err)
		}
	}
}
