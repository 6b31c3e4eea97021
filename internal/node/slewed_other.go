//go:build !linux

package node

import "time"

// slewed is not measured here. On macOS and Windows, NTP does not move the clock that Go uses as monotonic.
func slewed() time.Duration { return 0 }
