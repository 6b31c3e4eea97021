package cursorfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"unicode"
)

// sizeMax is far above the cursors of all workers together.
const sizeMax = 1 << 20

// load returns the cursor in a file; empty: the file does not exist. A file that holds anything
// else is refused: starting over would skip events, and saving would destroy that file.
func load(path string) (string, error) {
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
	content, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	cursor := strings.TrimSpace(string(content))
	if cursor == "" || strings.ContainsFunc(cursor, unicode.IsControl) {
		return "", fmt.Errorf("%s does not hold one cursor: write a time or a watermark into the file, or remove the file to start at --after", path)
	}
	return cursor, nil
}

// store replaces the file. After a crash or a power cut it has the old cursor or the new one.
func store(path, cursor string) error {
	dir := filepath.Dir(path)
	next, err := os.CreateTemp(dir, "."+filepath.Base(path)+".")
	if err != nil {
		return err
	}
	_, err = next.WriteString(cursor + "\n")
	err = errors.Join(err, next.Sync(), next.Close())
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
	return errors.Join(folder.Sync(), folder.Close())
}
