package storage

import "time"

// A round costs as much CPU as dozens of rows, mostly for its sync. So where cores are short, a
// committer lets others work first: they bring more for the next round (ADR 45).
const (
	lingerItems = 2                    // in a round, at least: nobody would join a lone writer
	lingerMax   = 6 * time.Millisecond // since that round began
	lingerBytes = 128 << 10            // are worth a round
	// idleYield is how soon a yield returns if nobody wants the core.
	idleYield = 30 * time.Microsecond
)

// linger follows a round of so many items. It gives the core to others as long as they take it.
func (c *committer) linger(items int, began time.Time) {
	yield := c.engine.env.Yield
	if yield == nil || items < lingerItems {
		return
	}
	for now := time.Now(); now.Sub(began) < lingerMax && !c.worthRound(); now = time.Now() {
		yield()
		took := time.Since(now)
		if took < idleYield {
			return
		}
		c.engine.metrics.lingerSeconds.Add(took.Seconds())
	}
}

// worthRound reports whether enough is queued. Lingering must not fill the queue.
func (c *committer) worthRound() bool {
	count, bytes := c.load()
	cfg := &c.engine.cfg
	return bytes >= min(lingerBytes, cfg.QueueBytes/4) || count >= cfg.QueueItems/4
}
