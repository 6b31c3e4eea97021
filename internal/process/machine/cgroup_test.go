package machine

import (
	"testing"
	"testing/fstest"
)

func TestMemoryIsTheLeastOfMachineAndCgroups(t *testing.T) {
	const (
		gib       = 1 << 30
		v2        = "30 25 0:26 / /cg rw,nosuid shared:4 - cgroup2 cgroup2 rw\n"
		v1        = "31 25 0:27 / /cg/cpu rw - cgroup cgroup rw,cpu\n32 25 0:28 / /cg/memory rw - cgroup cgroup rw,memory\n"
		container = "32 25 0:28 /docker/a\\040b /cg/memory ro master:9 - cgroup cgroup rw,memory\n"
		noLimit   = "9223372036854771712\n"
	)
	type files = map[string]string
	for _, c := range []struct {
		name, cgroup, mounts string
		files                files
		want                 int64
	}{
		{"no cgroups", "", "", nil, 64 * gib},
		{"v2, no limit", "0::/a\n", v2, files{"cg/a/memory.max": "max\n"}, 64 * gib},
		{"v2, above the machine", "0::/a\n", v2, files{"cg/a/memory.max": "137438953472\n"}, 64 * gib},
		{"v2, only throttled", "0::/a\n", v2, files{"cg/a/memory.max": "max\n", "cg/a/memory.high": "1073741824\n"}, gib},
		{"v2, namespace", "0::/\n", v2, files{"cg/memory.max": "1073741824\n"}, gib},
		{"v2, outside the namespace", "0::/../b\n", v2, files{"cg/memory.max": "1073741824\n"}, 64 * gib},
		{"v2, nested", "0::/a/b:c/d\n", v2, files{
			"cg/a/memory.max": "4294967296\n", "cg/a/b:c/memory.max": "2147483648\n", "cg/a/b:c/d/memory.max": "max\n", "cg/a/e/memory.max": "4096\n",
		}, 2 * gib},
		{"v1, no limit", "4:memory:/a\n", v1, files{"cg/memory/a/memory.limit_in_bytes": noLimit}, 64 * gib},
		{"v1, nested, beside v2", "5:cpu:/e\n4:blkio,memory:/a/b\n0::/\n", v1 + v2, files{
			"cg/memory/a/memory.limit_in_bytes": "1073741824\n", "cg/memory/a/b/memory.limit_in_bytes": noLimit, "cg/memory/e/memory.limit_in_bytes": "4096\n",
		}, gib},
		{"v1, container", "4:memory:/docker/a b\n", container, files{"cg/memory/memory.limit_in_bytes": "1073741824\n"}, gib},
		{"v1, hidden ancestor", "4:memory:/docker/a b\n", container, files{
			"cg/memory/memory.limit_in_bytes": noLimit, "cg/memory/memory.stat": "cache 4096\nhierarchical_memory_limit 2147483648\n",
		}, 2 * gib},
	} {
		root := fstest.MapFS{
			"proc/meminfo":        {Data: []byte("MemTotal:       67108864 kB\nMemFree:  1024 kB\n")},
			"proc/self/cgroup":    {Data: []byte(c.cgroup)},
			"proc/self/mountinfo": {Data: []byte(c.mounts)},
		}
		for name, text := range c.files {
			root[name] = &fstest.MapFile{Data: []byte(text)}
		}
		if got, err := linuxMemory(root); got != c.want || err != nil {
			t.Errorf("%s: %d, %v; want %d", c.name, got, err, c.want)
		}
	}
	if got, err := linuxMemory(fstest.MapFS{}); err == nil {
		t.Errorf("without /proc: %d", got)
	}
}

func TestCPUQuotaIsTheLeastOfTheCgroups(t *testing.T) {
	const mounts = "30 25 0:26 / /v2 rw - cgroup2 cgroup2 rw\n31 25 0:27 / /v1 rw - cgroup cgroup rw,cpu,cpuacct\n"
	type files = map[string]string
	for _, c := range []struct {
		name, cgroup string
		files        files
		want         float64
	}{
		{"no cgroups", "", nil, 0},
		{"v2, no quota", "0::/a\n", files{"v2/a/cpu.max": "max 100000\n"}, 0},
		{"v2, nested", "0::/a/b\n", files{"v2/cpu.max": "400000 100000\n", "v2/a/cpu.max": "5000 10000\n", "v2/a/b/cpu.max": "150000 100000\n"}, 0.5},
		{"v1, no quota", "3:cpu,cpuacct:/a\n", files{"v1/a/cpu.cfs_quota_us": "-1\n", "v1/a/cpu.cfs_period_us": "100000\n"}, 0},
		{"v1", "3:cpu,cpuacct:/a\n", files{"v1/a/cpu.cfs_quota_us": "150000\n", "v1/a/cpu.cfs_period_us": "100000\n"}, 1.5},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(c.cgroup)}, "proc/self/mountinfo": {Data: []byte(mounts)}}
		for name, text := range c.files {
			root[name] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := linuxCPUQuota(root); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}
