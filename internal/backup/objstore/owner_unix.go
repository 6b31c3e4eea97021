//go:build unix

package objstore

import (
	"os"
	"path"
	"syscall"
)

// handOver gives a file that root has made, and the folders above it, to the owner of the store's
// directory. Otherwise one run under sudo would lock the account of the scheduled backups out.
// Errors are ignored: a network file system may refuse, and the backup is good all the same.
func (d Dir) handOver(file *os.File, folder string) {
	if os.Geteuid() != 0 {
		return
	}
	root, err := os.OpenRoot(string(d)) // the owner's symbolic links must not lead elsewhere
	if err != nil {
		return
	}
	defer root.Close()
	info, err := root.Stat(".")
	if err != nil {
		return
	}
	owner := info.Sys().(*syscall.Stat_t)
	if owner.Uid == 0 {
		return
	}
	_ = file.Chown(int(owner.Uid), int(owner.Gid))
	for ; folder != "."; folder = path.Dir(folder) {
		_ = root.Lchown(folder, int(owner.Uid), int(owner.Gid))
	}
}
