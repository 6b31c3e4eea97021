package hlc

// ObservePhysical notes a peer's physical time, for Clamp. A peer that is further ahead than the
// maximum skew is ignored.
func (c *Clock) ObservePhysical(remote Timestamp) {
	if now := FromTime(c.physical()); remote > now && c.check(remote, now) == nil {
		c.lead.Note(now, remote-now)
	}
}

// Clamp returns a client's timestamp, or the highest one that the cluster accepts now if that is
// lower. It never moves the clock.
//
// Timestamps that rise from call to call still rise afterwards, whichever of them are lowered:
// the result is the minimum of two rising sequences. Any limit below the highest accepted
// timestamp, such as the present time, would put a write behind the client's previous one.
//
// The limit counts from the fastest clock among this node and its peers, so that it rises also
// for a client that goes from node to node. Nodes underestimate that clock by the time that a
// frame travels, and a client needs longer to hear from one node and reach the next.
func (c *Clock) Clamp(ts Timestamp) Timestamp {
	now := FromTime(c.physical())
	skew := Timestamp(c.maxSkew.Microseconds())
	if ts <= now+skew {
		return ts
	}
	// One more than is accepted unchanged, so that it does not tie with such a timestamp.
	limit := int64(max(now+c.lead.Longest(now), c.Last()) + skew + 1)
	for {
		last := c.clamped.Load()
		next := max(limit, last+1)
		if next-limit > int64(skew) { // last is from a clock that was wrong, and has gone back
			next = limit
		}
		if c.clamped.CompareAndSwap(last, next) {
			return min(ts, Timestamp(next))
		}
	}
}
