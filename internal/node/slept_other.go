//go:build !linux && !darwin

package node

import "time"

// slept is not known here: peers confirm the clock of a machine that was suspended.
func slept() time.Duration { return 0 }
