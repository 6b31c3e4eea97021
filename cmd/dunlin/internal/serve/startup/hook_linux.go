//go:build cgo

package startup

// #include <stdlib.h>
// #include "hook_linux.h"
import "C"

import "unsafe"

// Finish is for the start of a node. It returns how many C heaps the node was allowed, or 0 if that was left
// to MALLOC_ARENA_MAX, or does not apply.
func Finish() (heaps int) { return int(C.dunlin_heaps) }

// Tests cannot call C, so they use these two.

func heapsFor(cores, memory int64) int {
	return int(C.dunlin_heaps_for(C.int64_t(cores), C.int64_t(memory)))
}

func cgroupMemory(membership, root string) int64 {
	cMembership, cRoot := C.CString(membership), C.CString(root)
	defer C.free(unsafe.Pointer(cMembership))
	defer C.free(unsafe.Pointer(cRoot))
	return int64(C.dunlin_cgroup_memory(cMembership, cRoot))
}
