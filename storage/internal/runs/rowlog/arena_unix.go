//go:build unix

package rowlog

import (
	"fmt"
	"syscall"
)

// newArena returns memory outside the Go heap, as Pebble takes for a memtable. Only the pages that
// are written become resident.
func newArena(size int) (arena, error) {
	memory, err := syscall.Mmap(-1, 0, size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		return nil, fmt.Errorf("allocate %d bytes for unsealed rows: %w", size, err)
	}
	return memory, nil
}

func (a arena) free() {
	_ = syscall.Munmap(a) // it fails only for memory that Mmap has not returned
}
