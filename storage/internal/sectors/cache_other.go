//go:build !linux

package sectors

// uncache does nothing here, so a cached page may pass for a read that succeeds.
func uncache(uintptr, int64, int) {}
