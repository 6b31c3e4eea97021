package storage

import (
	"runtime"
	"strings"
	"time"
)

// statisticsPause is how long Pebble's collector of table statistics waits after it has failed to read
// a file. Alone it tries again at once, for as long as the damaged file is in the store.
const statisticsPause = time.Second

// collectingStatistics reports whether the caller runs in that collector. Pebble reports its errors
// like those of compactions, but only the collector holds no lock then, and so may wait.
func collectingStatistics() bool { return calledBy("(*DB).collectTableStats") }

// calledBy reports whether a function, given by the end of its name, is among the nearest callers.
func calledBy(function string) bool {
	var callers [16]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:])])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		if strings.HasSuffix(frame.Function, function) {
			return true
		}
	}
	return false
}
