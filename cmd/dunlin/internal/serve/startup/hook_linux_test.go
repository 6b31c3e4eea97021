//go:build cgo

package startup

import (
	"math"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
)

func TestHeapsFollowCoresAndMemory(t *testing.T) {
	for _, c := range []struct {
		cores, memory int64
		want          int
	}{{64, 512 << 20, 1}, {64, 8 << 30, 1}, {4, 64 << 30, 1}, {32, 15_700 << 20, 2}, {16, 64 << 30, 4}, {32, 64 << 30, 8}, {256, 1 << 40, 8}, {-1, -1, 1}} {
		if got := heapsFor(c.cores, c.memory); got != c.want {
			t.Errorf("%d cores and %d MiB: %d heaps, want %d", c.cores, c.memory>>20, got, c.want)
		}
	}
}

func TestMemoryOfACgroup(t *testing.T) {
	for name, c := range map[string]struct {
		files map[string]string
		want  int64
	}{
		"no cgroup":   {nil, math.MaxInt64},
		"no limit":    {map[string]string{"self": "0::/a\n", "a/memory.max": "max\n"}, math.MaxInt64},
		"a container": {map[string]string{"self": "0::/\n", "memory.max": "100\n"}, 100},
		"an ancestor": {map[string]string{"self": "0::/a/b\n", "a/b/memory.max": "300\n", "a/memory.max": "200\n"}, 200},
		"version 1":   {map[string]string{"self": "5:cpu:/x\n4:memory:/docker/x\n0::/\n", "memory/memory.limit_in_bytes": "400\n"}, 400},
	} {
		root, files := t.TempDir(), fstest.MapFS{}
		for path, text := range c.files {
			files[path] = &fstest.MapFile{Data: []byte(text)}
		}
		if err := os.CopyFS(root, files); err != nil {
			t.Fatal(err)
		}
		if got := cgroupMemory(filepath.Join(root, "self"), root); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
