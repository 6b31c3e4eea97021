package sizelimit

import (
	"errors"
	"io/fs"

	"github.com/dunlindb/dunlin/internal/process/machine"
	"github.com/dunlindb/dunlin/storage"
)

// storeBytes adds up the disk space of the stores' files in a data directory. The stores' own statistics
// are off by a log or two, which can be more than a drop frees.
func storeBytes(disk storage.FS, dataDir string) (total uint64, err error) {
	for _, store := range []string{"rows", "hints", "meta"} {
		dir := disk.PathJoin(dataDir, store)
		names, err := disk.List(dir)
		if err != nil {
			return 0, err
		}
		for _, name := range names {
			info, err := disk.Stat(disk.PathJoin(dir, name))
			if errors.Is(err, fs.ErrNotExist) {
				continue // deleted meanwhile
			}
			if err != nil {
				return 0, err
			}
			total += uint64(machine.Allocated(info))
		}
	}
	return total, nil
}
