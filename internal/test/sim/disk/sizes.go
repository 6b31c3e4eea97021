package disk

import "strings"

// UsedBy is the sum of the sizes of the files below a directory whose names have a suffix.
func (d *Disk) UsedBy(dir, suffix string) (bytes uint64) {
	visitFiles(d.current(), dir, func(path string, size int64) {
		if strings.HasSuffix(path, suffix) {
			bytes += uint64(size)
		}
	})
	return bytes
}
