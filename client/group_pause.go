package client

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"time"
)

// PauseGroup stops a group's deliveries for some time, or with 0 until UnpauseGroup. It replaces an earlier
// pause. Within seconds, the workers finish their batches and stand by; UnownedParts then equals Parts.
func (c *Client) PauseGroup(ctx context.Context, name string, duration time.Duration) (Group, error) {
	if duration < 0 {
		return Group{}, fmt.Errorf("client: the duration of a pause is %s: give a positive one, or 0 for a pause without an end", duration)
	}
	body := map[string]int64{"seconds": int64(math.Ceil(duration.Seconds()))}
	return parsed[Group](c.doGroup(ctx, &request{method: http.MethodPost, path: "/pause"}, name, body))
}

// UnpauseGroup ends a group's pause. If there is none, the result has a warning, as it has for a retry
// whose first response was lost.
func (c *Client) UnpauseGroup(ctx context.Context, name string) (Group, error) {
	return parsed[Group](c.doGroup(ctx, &request{method: http.MethodPost, path: "/unpause"}, name, struct{}{}))
}
