package objstore

import (
	"context"
	"io"
	"os"
	"path"
	"path/filepath"
)

// Patcher is a Store that does not check its own bytes, and in which damaged ones can be replaced.
type Patcher interface {
	// Patch writes a part of an object, which it creates if it is missing. It changes no other byte.
	Patch(ctx context.Context, name string, offset int64, data []byte) error
}

// Patch writes in place. A new file would get its other bytes from a read of this one, which may be wrong too.
func (d Dir) Patch(ctx context.Context, name string, offset int64, data []byte) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return d.explain(d.patch(name, offset, data))
}

func (d Dir) patch(name string, offset int64, data []byte) error {
	folder := filepath.Dir(d.path(name))
	if err := d.makeDirs(folder); err != nil {
		return err
	}
	root, err := os.OpenRoot(string(d)) // a symbolic link must not lead the write elsewhere
	if err != nil {
		return err
	}
	defer root.Close()
	file, err := root.OpenFile(filepath.FromSlash(name), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	d.handOver(file, path.Dir(name))
	if _, err := file.Seek(offset, io.SeekStart); err != nil {
		_ = file.Close() // nothing was written
		return err
	}
	if err := writeAndClose(file, data); err != nil {
		return err
	}
	return syncDir(folder)
}
