package cursorfile

import (
	"os"
	"path/filepath"
	"testing"
)

func TestFileSavedByAnEditor(t *testing.T) {
	for _, content := range []string{"\ufeff17\nselection: s\n", "17\r\nselection: s\r\n", "\xff\xfe1\x007\x00\r\x00\n\x00"} {
		path := filepath.Join(t.TempDir(), "cursor")
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if cursor, err := load(path, "s"); cursor != "17" || err != nil {
			t.Errorf("%q gives the cursor %q, and the error %v", content, cursor, err)
		}
	}
}
