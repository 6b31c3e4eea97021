package client

import (
	"context"
	"fmt"
	"net/http/httptrace"
	"slices"
)

// mergedItemBytes is the longest item that concurrent calls share a request for: about memberBytes in base64.
const mergedItemBytes = memberBytes * 3 / 2

// write puts or deletes a value. While the permit of its level is taken, it shares a request, as Append does.
func (c *Client) write(ctx context.Context, w *Write, level string) error {
	m := &member{ctx: ctx, name: w.name()}
	if c.cfg.Batching != BatchingOff && httptrace.ContextClientTrace(ctx) == nil && !wantsOwnRequest(ctx) && c.mayShareWrites() {
		m.line = w.item(mergedItemBytes)
	}
	if m.line == nil {
		return c.finishWrite(ctx, w, level, result{}, "")
	}
	release, b := c.writeBatcher.join(level, m)
	if b == nil {
		defer release()
		return c.finishWrite(ctx, w, level, result{}, "")
	}
	select {
	case <-b.done:
		return c.finishWrite(ctx, w, level, m.result, b.timestamp)
	case <-ctx.Done():
		c.writeBatcher.leave(b, ctx.Err())
		return fmt.Errorf("client: %w", ctx.Err())
	}
}

// finishWrite does by requests of the write's own what a shared request with a timestamp has left to do.
// After the zero result, that is everything.
func (c *Client) finishWrite(ctx context.Context, w *Write, level string, shared result, timestamp string) error {
	if shared.outcome == decided {
		return shared.err
	}
	r, err := w.request()
	if err != nil {
		return err
	}
	r.stamped = true
	setLevel(r.query, "w", level)
	switch shared.outcome {
	case attemptFailed:
		r.resume(timestamp, shared.err)
	case superseded:
		r.rewriteAbove(shared.newer)
	}
	_, err = withReceipt(ctx, r, c.do)
	return err
}

// sendWrites makes one attempt for the writes of a batch, and completes the batch.
func (c *Client) sendWrites(b *batch) {
	defer close(b.done)
	defer b.cancel(nil)
	r := c.writesRequest(b.lane.level, b.bytes)
	// As in sendBatch, the timestamp is taken after all calls have begun, and before any that is sent has ended.
	if err := c.stamp(b.ctx, r); err != nil {
		failAll(b.members, err, decided)
		return
	}
	b.timestamp = r.header["Dunlin-Timestamp"]
	hasLeft := func(m *member) bool { return m.ctx.Err() != nil }
	sent := slices.DeleteFunc(slices.Clone(b.members), hasLeft)
	if len(sent) == 0 {
		return
	}
	r.body = writesBody(sent)
	response, err := c.once(b.ctx, r)
	switch {
	case err == nil:
		takeWriteResults(response, sent)
	case !c.noteRefusedWrites(err):
		failAll(sent, err, attemptFailed)
	}
}
