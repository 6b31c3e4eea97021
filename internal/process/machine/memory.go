// Package machine finds out how much memory, CPU and disk space this process may use.
//
// Memory is the machine's memory or, on Linux, the lowest limit of the process's cgroup and its
// ancestors, whichever is less. Both versions of cgroups are understood, also where a container
// sees only its own part of the hierarchy.
package machine

import "fmt"

// Memory returns how many bytes of memory this process may use.
func Memory() (int64, error) {
	bytes, err := systemMemory()
	if err != nil {
		return 0, fmt.Errorf("find the machine's memory: %w", err)
	}
	return bytes, nil
}
