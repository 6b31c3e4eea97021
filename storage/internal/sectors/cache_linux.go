package sectors

import "golang.org/x/sys/unix"

// folioMax is the size of the largest unit of the page cache. The kernel evicts only whole units.
const folioMax = 2 << 20

// uncache asks the kernel to evict part of a file from the page cache.
func uncache(fd uintptr, offset int64, length int) {
	_ = unix.Fadvise(int(fd), offset-offset%folioMax, int64(length)+2*folioMax, unix.FADV_DONTNEED) // it is only advice
}
