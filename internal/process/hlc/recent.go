package hlc

import (
	"fmt"
	"time"
)

// behindMin is how far a peer's time may be behind however small the maximum skew is, because the time
// in a message has aged on its way.
const behindMin = time.Second

// CheckRecent checks the time from which a peer lets a TTL count: it is an error if that is further behind
// this clock than the maximum skew. A machine that was paused cannot notice that by itself.
func (c *Clock) CheckRecent(ts Timestamp) error {
	behind, most := c.Last().Time().Sub(ts.Time()), max(c.maxSkew, behindMin)
	if behind <= most {
		return nil
	}
	return fmt.Errorf("hlc: timestamp is %s behind this node's clock, but at most %s is accepted", behind, most)
}
