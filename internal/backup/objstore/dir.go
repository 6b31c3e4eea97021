package objstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"syscall"
)

// Dir is a store in a directory, which Put creates if its parent exists. Its files are readable by
// their owner only, since a backup has all the data and the hashes of passwords.
type Dir string

// String implements Store.
func (d Dir) String() string { return string(d) }

// Concurrency implements Store. The directory may be on a network file system.
func (d Dir) Concurrency() int { return 8 }

func (d Dir) path(name string) string { return filepath.Join(string(d), filepath.FromSlash(name)) }

// Put writes a temporary file, syncs it, renames it, and syncs its directory. A crash may leave
// the temporary file, which List shows so that it can be deleted.
func (d Dir) Put(ctx context.Context, name string, data []byte) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	err := d.put(name, data)
	if err != nil {
		d.removeEmptyFolders(name)
	}
	return d.explain(err)
}

func (d Dir) put(name string, data []byte) error {
	target := d.path(name)
	folder := filepath.Dir(target)
	if err := d.makeDirs(folder); err != nil {
		return err
	}
	file, err := os.CreateTemp(folder, filepath.Base(target)+".*.tmp")
	if err != nil {
		return err
	}
	d.handOver(file, path.Dir(name))
	err = writeAndClose(file, data)
	if err == nil {
		err = os.Rename(file.Name(), target)
	}
	if err != nil {
		_ = os.Remove(file.Name()) // the first error is the one to report
		return err
	}
	return syncDir(folder)
}

func writeAndClose(file *os.File, data []byte) error {
	_, err := file.Write(data)
	if err == nil {
		err = file.Sync()
	}
	if closeErr := file.Close(); err == nil {
		return closeErr
	}
	return err
}

// makeDirs is os.MkdirAll, but the new directories survive a crash. It makes none above the store: a
// mistyped path or a missing mount would put the backup on the wrong disk.
func (d Dir) makeDirs(dir string) error {
	err := os.Mkdir(dir, 0o700)
	if errors.Is(err, fs.ErrNotExist) {
		if dir == d.path("") {
			return fmt.Errorf("the directory %s does not exist: check the path and that its disk is mounted, or create that directory", filepath.Dir(dir))
		}
		if err := d.makeDirs(filepath.Dir(dir)); err != nil {
			return err
		}
		err = os.Mkdir(dir, 0o700)
	}
	switch {
	case errors.Is(err, fs.ErrExist):
		return nil
	case err != nil:
		return err
	}
	return syncDir(filepath.Dir(dir))
}

func syncDir(dir string) error {
	file, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer file.Close()
	err = file.Sync()
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return nil // network file systems such as SMB cannot sync a directory
	}
	return err
}

// Get implements Store.
func (d Dir) Get(ctx context.Context, name string) ([]byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	data, err := os.ReadFile(d.path(name))
	return data, d.explain(err)
}

// GetRange implements Store.
func (d Dir) GetRange(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	file, err := os.Open(d.path(name))
	if err != nil {
		return nil, d.explain(err)
	}
	defer file.Close()
	data := make([]byte, length)
	_, err = file.ReadAt(data, offset)
	if errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("read %s: %w", file.Name(), ErrShort)
	}
	return data, d.explain(err)
}

// List implements Store.
func (d Dir) List(ctx context.Context, folder string) ([]Entry, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	files, err := os.ReadDir(d.path(folder))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, d.explain(err)
	}
	entries := make([]Entry, 0, len(files))
	for _, file := range files {
		info, err := os.Stat(d.path(path.Join(folder, file.Name())))
		if errors.Is(err, fs.ErrNotExist) {
			continue // it was renamed or deleted meanwhile
		}
		if err != nil {
			return nil, d.explain(err)
		}
		entry := Entry{Name: file.Name(), Folder: info.IsDir()}
		if !entry.Folder {
			entry.Size = info.Size()
		}
		entries = append(entries, entry)
	}
	return entries, nil
}

// Delete removes a file, and then the folders above it that are empty, as a bucket does.
func (d Dir) Delete(ctx context.Context, name string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	err := os.Remove(d.path(name))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return d.explain(err)
	}
	d.removeEmptyFolders(name)
	return nil
}

func (d Dir) removeEmptyFolders(name string) {
	folder := path.Dir(name)
	for folder != "." && syscall.Rmdir(d.path(folder)) == nil {
		folder = path.Dir(folder)
	}
}

// explain adds what to do about the errors that an operator can fix.
func (d Dir) explain(err error) error {
	switch {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return fmt.Errorf(`%w: free space in %s, for example with "dunlin backup prune", and run the command again`, err, d)
	case errors.Is(err, syscall.EROFS):
		return fmt.Errorf("%w: mount %s writable, or give another location", err, d)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w: run the command as a user who has access to %s", err, d)
	case errors.Is(err, syscall.ENOTDIR):
		return fmt.Errorf("%w: give the directory that holds the backups, not a file", err)
	}
	return err
}
