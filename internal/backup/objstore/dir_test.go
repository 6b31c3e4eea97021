package objstore

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyTheLocationIsCreated(t *testing.T) {
	mount := t.TempDir()
	for _, location := range []string{"/backup/dunlin", "/backup/dunlin/", "/backup/./dunlin/."} {
		err := Dir(mount+location).Put(t.Context(), "a/b/c", nil)
		wantError(t, err, filepath.Join(mount, "backup")+" does not exist")
		if files, _ := os.ReadDir(mount); len(files) > 0 || errors.Is(err, ErrNotExist) {
			t.Fatalf("%s: the error %#v has left %v", location, err, files)
		}
	}
	t.Chdir(mount)
	for _, location := range []string{".", "relative", "slash/", mount + "/absolute"} {
		if err := Dir(location).Put(t.Context(), "a/b/c", nil); err != nil {
			t.Error(err)
		}
	}
}

func TestPatchChangesOnlyItsBytes(t *testing.T) {
	d, ctx := Dir(t.TempDir()), t.Context()
	err := errors.Join(d.Put(ctx, "a/old", []byte("harbour")), d.Patch(ctx, "a/old", 1, []byte("AR")), d.Patch(ctx, "b/new", 2, []byte("x")))
	old, _ := d.Get(ctx, "a/old")
	made, _ := d.Get(ctx, "b/new")
	if err != nil || string(old) != "hARbour" || string(made) != "\x00\x00x" {
		t.Errorf("got %q and %q (%v)", old, made, err)
	}
	outside := filepath.Join(t.TempDir(), "file")
	if err := os.Symlink(outside, d.path("a/link")); err != nil {
		t.Fatal(err)
	}
	err = d.Patch(ctx, "a/link", 0, []byte("x"))
	if _, statErr := os.Stat(outside); err == nil || statErr == nil {
		t.Errorf("a patch has followed a link out of the location (%v)", err)
	}
}
