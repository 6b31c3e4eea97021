package rebalance

import (
	"context"
	"fmt"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// cleaning is how far what is not held any more was removed, by a ring. Versions that are
// about tables have that of the one before.
type cleaning struct {
	ring    *ring.Ring
	next    token.RangeID
	removed int
}

// CleanedUp reports whether this node has removed all ranges that it does not hold in a view.
func (d *Driver) CleanedUp(v *schema.View) bool { return d.cleaned.Load() == v.Ring }

// cleanUp removes one range that this node does not hold any more.
func (d *Driver) cleanUp(ctx context.Context, v *schema.View) (idle bool, err error) {
	c := &d.clean
	if c.ring != v.Ring {
		*c = cleaning{ring: v.Ring}
	}
	if c.next >= token.Ranges {
		d.cleaned.Store(v.Ring)
		return true, nil
	}
	next, removed, err := d.env.CleanUp(ctx, c.next)
	if err != nil {
		return true, fmt.Errorf("rebalance: remove a range that moved away: %w", err)
	}
	if c.next = next; removed {
		c.removed++
		d.metrics.cleaned.Inc()
		return false, nil
	}
	if c.removed > 0 {
		d.env.Logger.Info("deleted the ranges that moved to other nodes", "ranges", c.removed)
	}
	return true, nil
}
