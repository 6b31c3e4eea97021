//go:build !unix

package rowlog

func newArena(size int) (arena, error) { return make(arena, size), nil }

func (arena) free() {}
