package node

import (
	"os"
	"time"
)

// clockFileVariable names an environment variable with the path of a file. The file has a duration, by
// which the node's machine clock is then wrong. Only the linker sets the name, for tests with real
// processes. A release has none.
var clockFileVariable string

func machineClock() func() time.Time {
	path := os.Getenv(clockFileVariable)
	if path == "" {
		return time.Now
	}
	return func() time.Time {
		text, _ := os.ReadFile(path)               // without the file, the clock is right
		off, _ := time.ParseDuration(string(text)) // likewise
		return time.Now().Round(0).Add(off)
	}
}
