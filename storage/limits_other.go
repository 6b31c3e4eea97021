//go:build !unix

package storage

// fileLimit gives the stores Pebble's own default where no limit can be asked for.
func fileLimit() int { return 2000 }

// isLock recognises a file lock that another process holds.
func isLock(error) bool { return false }

// makePrivate does nothing: who may read a file is not in its mode.
func makePrivate(string) error { return nil }
