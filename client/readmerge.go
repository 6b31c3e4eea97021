package client

import (
	"context"
	"fmt"
	"net/http/httptrace"
	"time"
)

// mergedReadsMax is how many concurrent reads share a request. More would save the nodes little,
// and a client with hundreds of callers would use only one node at a time.
const mergedReadsMax = 64

// readPoint reads an event or a value. While the permit of its level is taken, it shares a request.
//
// That request is sent after all its calls have begun, with the session's clock of that moment. So each
// call sees at least what a request of its own would have seen.
func (c *Client) readPoint(ctx context.Context, r *pointRead, level string) error {
	if c.cfg.Batching == BatchingOff || httptrace.ContextClientTrace(ctx) != nil || wantsOwnRequest(ctx) || !c.mayShare(ctx, r) {
		return c.readAlone(ctx, r, level, nil)
	}
	shared := *r // the batch may outlast this call's interest in it
	m := &member{ctx: ctx, line: r.item, read: &shared}
	release, b := c.readBatcher.join(level, m)
	if b == nil {
		defer release()
		return c.readAlone(ctx, r, level, nil)
	}
	// The response waits for its slowest item, which must not cost this call its whole deadline.
	var halfway <-chan time.Time
	if deadline, ok := ctx.Deadline(); ok {
		timer := time.NewTimer(time.Until(deadline) / 2)
		defer timer.Stop()
		halfway = timer.C
	}
	select {
	case <-b.done:
		*r = shared
	case <-halfway:
		c.readBatcher.leave(b, context.DeadlineExceeded)
		return c.readAlone(ctx, r, level, nil)
	case <-ctx.Done():
		c.readBatcher.leave(b, ctx.Err())
		return fmt.Errorf("client: %w", ctx.Err())
	}
	switch {
	case m.result.outcome == attemptFailed:
		return c.readAlone(ctx, r, level, m.result.err)
	case !r.isDecided():
		return c.readAlone(ctx, r, level, nil)
	case r.err != nil:
		return r.err
	}
	return nil
}

// sendReads makes one attempt for the reads of a batch, and completes the batch.
func (c *Client) sendReads(b *batch) {
	defer close(b.done)
	defer b.cancel(nil)
	reads := make([]*pointRead, len(b.members))
	for i, m := range b.members {
		reads[i] = m.read
	}
	response, err := c.once(b.ctx, readsRequest(reads, b.lane.level))
	if err != nil {
		if !c.noteRefusedReads(err) {
			failAll(b.members, err, attemptFailed)
		}
		return
	}
	takeResults(response, reads)
}
