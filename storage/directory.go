package storage

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/storage/internal/stopmark"
)

// makeDir makes a directory that survives a crash: its parent is synced.
func makeDir(fs FS, dir string) error {
	if err := fs.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return stopmark.SyncDir(fs, filepath.Dir(filepath.Clean(dir)))
}

// keepPrivate closes the stores to other accounts, and the data directory too unless it
// holds something else: then it may be anything, such as /tmp.
func (e *Engine) keepPrivate() error {
	if e.env.Simulated {
		return nil
	}
	names, err := e.env.FS.List(e.cfg.Dir)
	if err != nil {
		return fmt.Errorf("storage: list the data directory: %w", err)
	}
	dirs := []string{metaDir, rowsDir, hintsDir}
	ours := append(slices.Clone(dirs), complete, "lost+found")
	if !slices.ContainsFunc(names, func(n string) bool { return !slices.Contains(ours, strings.TrimSuffix(n, "/")) }) {
		dirs = append(dirs, "")
	}
	for _, dir := range dirs {
		if err := makePrivate(filepath.Join(e.cfg.Dir, dir)); err != nil {
			return fmt.Errorf("storage: restrict the permissions of the data directory: %w", err)
		}
	}
	return nil
}

// explainPermission adds the remedy to an error of access. A container's volume often belongs to root.
func explainPermission(err error, dir string) error {
	uid, gid := os.Getuid(), os.Getgid()
	if !errors.Is(err, os.ErrPermission) || uid < 0 {
		return err
	}
	return fmt.Errorf("%w. This process runs as uid %d: give it the data directory, as root with \"mkdir -p %[3]s && chown -R %[2]d:%[4]d %[3]s\", "+
		"or in Kubernetes with \"fsGroup: %[4]d\"", err, uid, dir, gid)
}
