package servers

import (
	"context"
	"fmt"
	"time"
)

// AwaitSealed waits until all events are in sealed runs, and no merge is due.
func (d *Dunlin) AwaitSealed(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	return d.Until(ctx, time.Second, func(ctx context.Context) error {
		metrics, err := d.Metrics(ctx)
		pending := metrics["dunlin_storage_unsealed_bytes"] + metrics["dunlin_storage_seal_pending_bytes"]
		if pending > 0 {
			return fmt.Errorf("%.0f bytes wait for a seal or a merge", pending)
		}
		return err
	})
}
