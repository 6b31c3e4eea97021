package deployment

import (
	"context"
	"errors"
	"strings"
	"time"
)

// measureBudget compares the least budget with that of the packages on a machine of 32 GB.
func measureBudget(ctx context.Context, o *options) error {
	sides := [2]side{{"160 MiB", o.dunlin, "160MiB"}, {"8 GiB", o.dunlin, "8GiB"}}
	return measurePair(ctx, o, sides, func(p *pair) error {
		if err := p.trickling(ctx, func() error { return p.readAndJoin(ctx) }); err != nil {
			return err
		}
		return p.crash(ctx)
	})
}

func (p *pair) readAndJoin(ctx context.Context) error {
	if err := p.fill(ctx, "A batch of 100 events, with its seals"); err != nil {
		return err
	}
	if err := p.repeatAll(ctx, ""); err != nil {
		return err
	}
	if err := p.fill(ctx, "The same, after the searches"); err != nil {
		return err
	}
	err := p.once(ctx, "A join, which takes half of the events", func(n *pairNode) (time.Duration, error) {
		before := n.Usage()
		err := n.Join(ctx, strings.TrimSuffix(n.Hosts[0], "1")+"2")
		return n.Usage().Since(before).CPU, errors.Join(err, n.AwaitQuiet(ctx, time.Minute))
	})
	if err != nil {
		return err
	}
	return p.fill(ctx, "A batch of 100 events, on the two nodes")
}
