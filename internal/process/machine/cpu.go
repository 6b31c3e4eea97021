package machine

import (
	"fmt"
	"io/fs"
	"os"
)

// CPUQuota returns how many cores this process may use on average, such as 0.5. It is 0 if no cgroup
// has a quota.
func CPUQuota() float64 { return linuxCPUQuota(os.DirFS("/")) }

func linuxCPUQuota(root fs.FS) (least float64) {
	for _, dir := range cgroupDirs(root, "cpu") {
		// A directory has the files of one version. Without a quota, version 2 says "max", and version 1 says -1.
		text := read(root, dir+"/cpu.max") + read(root, dir+"/cpu.cfs_quota_us") + read(root, dir+"/cpu.cfs_period_us")
		var quota, period float64
		if _, err := fmt.Sscan(text, &quota, &period); err != nil || quota <= 0 || period <= 0 {
			continue
		}
		if least == 0 || quota/period < least {
			least = quota / period
		}
	}
	return least
}
