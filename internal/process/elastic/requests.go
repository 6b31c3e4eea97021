package elastic

import (
	"sync/atomic"
	"time"
)

const (
	// idleAfter is how long after the last request Workers go on giving way.
	idleAfter = time.Second
	// noteEvery keeps the cores that serve requests from all writing to one cache line.
	noteEvery = 10 * time.Millisecond
)

// These variables belong to the process, as Go's scheduler does.
var (
	origin      = time.Now().Add(-idleAfter) // so that a new process is idle
	lastRequest atomic.Int64                 // a duration since origin
)

// NoteRequest says that a request has arrived which long work should not delay.
func NoteRequest() {
	now := time.Since(origin)
	if now-time.Duration(lastRequest.Load()) >= noteEvery {
		lastRequest.Store(int64(now))
	}
}

func requestsArrive() bool {
	return time.Since(origin)-time.Duration(lastRequest.Load()) < idleAfter
}
