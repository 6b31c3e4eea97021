//go:build unix

package objstore

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestRootLeavesFilesToTheDirectorysOwner(t *testing.T) {
	const account = 4242
	dir := t.TempDir()
	if err := os.Chown(dir, account, account); err != nil {
		t.Skip("it needs root:", err)
	}
	if err := Dir(dir).Put(t.Context(), "a/b/c", nil); err != nil {
		t.Fatal(err)
	}
	err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil && info.Sys().(*syscall.Stat_t).Uid != account {
			t.Errorf("%s has another owner", path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
