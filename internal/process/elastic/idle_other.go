//go:build !linux

package elastic

import "runtime"

// awaitIdle lets the goroutines run that are ready. Unlike Linux's, it does not make the scheduler
// look for new requests.
func awaitIdle() { runtime.Gosched() }
