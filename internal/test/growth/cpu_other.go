//go:build !unix

package growth

import "time"

var started = time.Now()

// cpuTime is elapsed time where there is no getrusage.
func cpuTime() time.Duration { return time.Since(started) }
