//go:build unix

package storage

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// lockShared takes a read lock on a store's lock file, which needs no permission to write. It
// conflicts with the lock of a running node, and not with other readers. The error may be ErrInUse.
func lockShared(name string) (unlock func() error, err error) {
	f, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return func() error { return nil }, nil // a copy may lack it; a running node's directory does not
	}
	if err != nil {
		return nil, err
	}
	// Any other error is of a file system without locks, on which no node can run.
	err = syscall.FcntlFlock(f.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_RDLCK})
	if errors.Is(err, syscall.EAGAIN) || errors.Is(err, syscall.EACCES) {
		return nil, errors.Join(ErrInUse, f.Close())
	}
	return f.Close, nil
}
