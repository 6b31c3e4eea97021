package late

import "time"

// pauseMax is the longest pause after a failure.
const pauseMax = time.Minute

// backoffs has the groups of byReplicas whose last attempt has failed. A rewrite that fails, or whose
// note cannot be deleted, may still reach a replica, and so every consumer.
type backoffs map[[2]uint32]backoff

type backoff struct {
	pause time.Duration
	until time.Time
}

func (b backoffs) isDue(group [2]uint32, now time.Time) bool { return !now.Before(b[group].until) }

// record doubles a group's pause after a failure, and ends it otherwise.
func (b backoffs) record(group [2]uint32, failed bool, now time.Time) {
	if !failed {
		delete(b, group)
		return
	}
	pause := min(2*max(b[group].pause, Every), pauseMax)
	b[group] = backoff{pause, now.Add(pause)}
}
