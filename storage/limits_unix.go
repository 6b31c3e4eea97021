//go:build unix

package storage

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// fileLimit is how many files the process may have open.
func fileLimit() int {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return 2000
	}
	return int(min(uint64(limit.Cur), 1<<30))
}

// isLock recognises a file lock that another process holds.
func isLock(err error) bool {
	return errors.Is(err, syscall.EAGAIN)
}

// makePrivate closes a directory to other accounts if it belongs to this one.
func makePrivate(dir string) error {
	info, err := os.Stat(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // the stores are in memory
	}
	if err != nil {
		return err
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if !ok || int(owner.Uid) != os.Geteuid() || info.Mode()&0o077 == 0 {
		return nil
	}
	return os.Chmod(dir, info.Mode()&^0o077)
}
