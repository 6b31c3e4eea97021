package elastic

import "time"

const (
	// sliceMin is how long a step of a request may have to wait for a processor. A write has about
	// ten steps.
	sliceMin = 300 * time.Microsecond
	// Giving way costs some tens of microseconds. So while nobody takes the processor, slices double
	// up to sliceIdle.
	sliceIdle = 2400 * time.Microsecond
	// idleWait is how soon a wait ends if nobody wants the processor: another thread may have to wake.
	idleWait = 100 * time.Microsecond
	// waitMax ends a wait on a node whose processors are never idle.
	waitMax = 10 * time.Millisecond

	// shareMin is the part of the time in which a Worker without a backlog runs on such a node.
	shareMin = 0.2
	// sliceMax keeps one long wait, as of a stopped process, from buying a long time without waits.
	sliceMax = 50 * time.Millisecond
)

// nextSlice returns how long a Worker runs after a wait. The backlog is below 1.
//
// The slice pays the Worker back for the wait, so that its share of the time holds however busy the
// node is. After a wait of 8 ms, for example, a Worker without a backlog runs for 2 ms, and one with
// a backlog of 0.5 for 12 ms.
func nextSlice(last, waited time.Duration, backlog float64) time.Duration {
	if waited < idleWait {
		return min(2*last, sliceIdle)
	}
	share := shareMin + (1-shareMin)*max(backlog, 0)
	owed := min(float64(waited)*share/(1-share), float64(sliceMax))
	return max(time.Duration(owed), sliceMin)
}
