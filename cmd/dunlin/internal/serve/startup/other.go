//go:build !linux

package startup

// Finish does nothing, and returns 0: only Linux has these settings.
func Finish() (heaps int) { return 0 }
