//go:build unix

package cli

import (
	"os"
	"syscall"
)

// foreign reports whether a path is not this account's.
func foreign(path string) bool {
	info, err := os.Lstat(path)
	return err != nil || int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid()
}
