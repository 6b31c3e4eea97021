//go:build !linux

package node

import "runtime"

// yield lets goroutines run that wait for a core.
func yield() { runtime.Gosched() }
