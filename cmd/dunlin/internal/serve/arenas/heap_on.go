//go:build linux && cgo

package arenas

const hasCHeap = true
