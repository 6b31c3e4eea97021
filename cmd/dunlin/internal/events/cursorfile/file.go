package cursorfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"unicode"

	"github.com/dunlindb/dunlin/internal/input/textfile"
)

// sizeMax is far above the cursors of all workers together.
const sizeMax = 1 << 20

// selectionLabel begins a file's second line. A file without that line suits any tail, until that saves.
const selectionLabel = "\nselection: "

// load returns the cursor in a file; empty: the file does not exist. A file that holds anything
// else is refused: starting over would skip events, and saving would destroy that file. So is the
// file of another selection, whose tail has passed this one's events.
func load(path, selection string) (string, error) {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", nil
	case err != nil:
		return "", err
	case !info.Mode().IsRegular():
		return "", fmt.Errorf("%s is not a regular file", path)
	case info.Size() > sizeMax:
		return "", fmt.Errorf("%s is too large to hold a cursor", path)
	}
	content, err := textfile.ReadFile(path)
	if err != nil {
		return "", err
	}
	cursor, recorded, hasSelection := strings.Cut(strings.TrimSpace(string(content)), selectionLabel)
	cursor = strings.TrimSpace(cursor)
	if cursor == "" || strings.ContainsFunc(cursor+recorded, unicode.IsControl) {
		return "", fmt.Errorf("%s does not hold one cursor: write a time or a watermark into the file, or remove the file to start at --after", path)
	}
	if hasSelection && recorded != selection {
		return "", fmt.Errorf("%s belongs to a tail of %s, and would make this tail of %s skip events: give each tail its own file", path, recorded, selection)
	}
	return cursor, nil
}

// store replaces the file, and keeps its permissions. After a crash or a power cut the file has the
// old cursor or the new one.
func store(path, cursor, selection string, sync func(*os.File) error) error {
	dir := filepath.Dir(path)
	next, err := os.CreateTemp(dir, "."+filepath.Base(path)+".")
	if err != nil {
		return err
	}
	_, err = next.WriteString(cursor + selectionLabel + selection + "\n")
	err = errors.Join(err, copyMode(path, next), sync(next), next.Close())
	if err == nil {
		err = os.Rename(next.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(next.Name()))
	}
	folder, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(sync(folder), folder.Close())
}

// copyMode gives the next cursor file the permissions of the present one, if there is one.
func copyMode(path string, next *os.File) error {
	present, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	created, err := next.Stat()
	if err != nil || created.Mode() == present.Mode() { // a file system with fixed modes may refuse any chmod
		return err
	}
	return next.Chmod(present.Mode().Perm())
}
