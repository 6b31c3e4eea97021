package deployment

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// measureReads compares the reads of two builds, of unsealed events and of sealed events.
func measureReads(ctx context.Context, o *options) error {
	if o.baseline == "" {
		fmt.Println("\nThe part reads needs -baseline, and is left out.")
		return nil
	}
	for budget := range strings.SplitSeq(o.budgets, ",") {
		sides := [2]side{{"baseline at " + budget, o.baseline, budget}, {"this at " + budget, o.dunlin, budget}}
		err := measurePair(ctx, o, sides, func(p *pair) error { return p.readBeforeAndAfterSeals(ctx) })
		if err != nil {
			return fmt.Errorf("%s: %w", budget, err)
		}
	}
	return nil
}

func (p *pair) readBeforeAndAfterSeals(ctx context.Context) error {
	fill := func() error { return p.fill(ctx, "A batch of 100 events, with its seals") }
	err := p.trickling(ctx, func() error {
		if err := fill(); err != nil {
			return err
		}
		return p.repeatAll(ctx, "")
	})
	if err != nil {
		return err
	}
	lastWrite := time.Now()
	if err := errors.Join(p.nodes[0].AwaitSettled(ctx, lastWrite), p.nodes[1].AwaitSettled(ctx, lastWrite)); err != nil {
		return err
	}
	err = p.trickling(ctx, func() error {
		if err := p.repeatAll(ctx, ", sealed"); err != nil {
			return err
		}
		return fill()
	})
	if err != nil {
		return err
	}
	return p.crash(ctx)
}
