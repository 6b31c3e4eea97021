package ingest

import (
	"sync"
	"time"
)

// refusedBytes is what a node adds to RefusedStream for one user in a day.
const refusedBytes = 100 << 20

// rooms counts what each user has added to RefusedStream today, or is about to add. The senders of an
// open cluster have no user, and share one room.
type rooms struct {
	mu   sync.Mutex // guards the fields below
	day  int64
	used map[string]int
}

// claim is what one request has taken of its user's room.
type claim struct {
	user  string
	day   int64
	bytes int
}

// take adds so many bytes to a claim, if its user has room for them.
func (r *rooms) take(c *claim, now time.Time, bytes int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	today := now.Unix() / (24 * 60 * 60)
	if today != r.day || r.used == nil {
		r.day = today
		r.used = map[string]int{}
	}
	if c.day != today {
		c.day = today
		c.bytes = 0
	}
	if r.used[c.user]+bytes > refusedBytes {
		return false
	}
	r.used[c.user] += bytes
	c.bytes += bytes
	return true
}

// giveBack ends a claim whose records were not added after all.
func (r *rooms) giveBack(c *claim) {
	if c.bytes == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.day == r.day {
		r.used[c.user] = max(0, r.used[c.user]-c.bytes) // a clock may have left the day, and returned
	}
	c.bytes = 0
}
