package machine

import (
	"errors"
	"io/fs"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
)

const unlimited = math.MaxInt64

// linuxMemory is Memory for the root file system of a Linux machine.
func linuxMemory(root fs.FS) (int64, error) {
	kib := numberAfter(root, "/proc/meminfo", "MemTotal:")
	if kib == unlimited {
		return 0, errors.New("/proc/meminfo has no MemTotal")
	}
	least := kib << 10
	for _, dir := range cgroupDirs(root, "memory") {
		least = min(least,
			numberAfter(root, dir+"/memory.max", ""),
			numberAfter(root, dir+"/memory.high", ""), // beyond it, the kernel slows the process to a crawl
			numberAfter(root, dir+"/memory.limit_in_bytes", ""),
			numberAfter(root, dir+"/memory.stat", "hierarchical_memory_limit "), // version 1: of hidden ancestors too
		)
	}
	return least, nil
}

// cgroupDirs lists the directories in which a controller may have limits for this process.
func cgroupDirs(root fs.FS, controller string) (dirs []string) {
	// A line is "hierarchy:controllers:path". Version 2 names no controllers.
	for line := range strings.Lines(read(root, "/proc/self/cgroup")) {
		fields := strings.SplitN(strings.TrimSuffix(line, "\n"), ":", 3)
		switch {
		case len(fields) < 3:
		case fields[1] == "":
			dirs = append(dirs, withAncestors(root, "cgroup2", fields[2])...)
		case slices.Contains(strings.Split(fields[1], ","), controller):
			dirs = append(dirs, withAncestors(root, "cgroup", fields[2])...)
		}
	}
	return dirs
}

// withAncestors lists the directories of a cgroup and of those ancestors that are visible. Mounts of
// other controllers need not be told apart: they have none of the files.
func withAncestors(root fs.FS, fsType, cgroup string) (dirs []string) {
	for _, m := range mounts(root, fsType) {
		// A container may have its own cgroup mounted as the top, and still be told the host's path.
		below, ok := strings.CutPrefix(cgroup+"/", strings.TrimSuffix(m.top, "/")+"/")
		if !ok || slices.Contains(strings.Split(below, "/"), "..") {
			continue
		}
		for dir := path.Clean("/" + below); ; dir = path.Dir(dir) {
			dirs = append(dirs, path.Join(m.point, dir))
			if dir == "/" {
				break
			}
		}
	}
	return dirs
}

// mount says which cgroup is mounted where.
type mount struct{ top, point string }

var unescape = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

// mounts lists the mounts of a type. The format is in proc_pid_mountinfo(5).
func mounts(root fs.FS, fsType string) (all []mount) {
	for line := range strings.Lines(read(root, "/proc/self/mountinfo")) {
		before, after, _ := strings.Cut(line, " - ")
		if fields := strings.Fields(before); len(fields) >= 5 && strings.HasPrefix(after, fsType+" ") {
			all = append(all, mount{top: unescape.Replace(fields[3]), point: unescape.Replace(fields[4])})
		}
	}
	return all
}

// numberAfter reads the number that follows a prefix at the start of a line. A missing file, and
// a word such as "max", are unlimited.
func numberAfter(root fs.FS, name, prefix string) int64 {
	for line := range strings.Lines(read(root, name)) {
		rest, ok := strings.CutPrefix(line, prefix)
		word, _, _ := strings.Cut(strings.TrimSpace(rest), " ")
		if n, err := strconv.ParseInt(word, 10, 64); ok && err == nil && n > 0 {
			return n
		}
	}
	return unlimited
}

// read returns a file's text, which is empty if the file cannot be read.
func read(root fs.FS, name string) string {
	text, _ := fs.ReadFile(root, strings.TrimPrefix(path.Clean(name), "/"))
	return string(text)
}
