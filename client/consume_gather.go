package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"
)

const (
	consumeBytesMax = 4 << 20
	// waitingMax is how long a reader stays at a node that cannot reach enough replicas. That node
	// may be the one that is cut off, while the worker renews its lease through the others.
	waitingMax = 10 * time.Second
	// heldMin is a pause in reading after which a node may have closed the connection for it.
	heldMin = time.Second
)

// piece is consecutive events of a tail, and the cursor after them.
type piece struct {
	events []Event
	bytes  int // of their data
	after  string
}

// gatherer reads one connection ahead of the handler, and joins what arrives while the handler is busy.
// A tail sends a watermark four times a second. If each ended a batch, a command that needs a second to
// start would fall behind a trickle of events.
//
// It holds two pieces, of up to consumeBytesMax each.
type gatherer struct {
	w    *worker
	step int // of the connection: the most events between two watermarks

	// ready has room for one piece. It is closed when the connection has ended, after err is set.
	ready chan piece
	err   error

	open  piece     // is being read
	held  bool      // the handler has held up the reading
	whole time.Time // when the node last had all ranges of the part
}

func newGatherer(w *worker, step int) *gatherer {
	return &gatherer{w: w, step: step, ready: make(chan piece, 1), whole: time.Now()}
}

// read follows one node until ctx ends or the connection fails.
func (g *gatherer) read(ctx context.Context, o TailOptions) {
	defer close(g.ready)
	o.Batch = g.step
	t := tail{c: g.w.c, o: o, yield: func(x Tailed, _ error) bool { return g.add(ctx, x) }}
	err := t.once(ctx)
	g.w.c.forgetClock(err)
	// A node closes a connection that is not read. For a slow handler in a backlog, that is no failure.
	closedForUs := g.held && errors.Is(err, io.ErrUnexpectedEOF)
	if ctx.Err() == nil && !errors.Is(err, errEnough) && !closedForUs {
		g.err = err
	}
}

// add takes a line, and reports whether to read on.
func (g *gatherer) add(ctx context.Context, x Tailed) bool {
	if x.Mark != nil {
		g.open.after = x.Mark.After
		return g.pass(ctx) && g.stays(x.Mark)
	}
	if g.w.skips(&x.Event) {
		return true
	}
	g.open.events = append(g.open.events, x.Event)
	g.open.bytes += len(x.Data)
	return true // only a watermark ends a piece: a node sends one after each step, and after each page
}

// pass makes the open piece ready, as one with the piece that still waits there if both fit into a batch.
func (g *gatherer) pass(ctx context.Context) bool {
	next := g.open
	g.open = piece{}
	select {
	case waiting := <-g.ready:
		if g.fit(&waiting, &next) {
			next = piece{events: append(waiting.events, next.events...), bytes: waiting.bytes + next.bytes, after: next.after}
		} else {
			g.ready <- waiting // only this goroutine sends, so there is room
		}
	default:
	}
	began := time.Now()
	select {
	case g.ready <- next:
		g.held = g.held || time.Since(began) >= heldMin
		return true
	case <-ctx.Done():
		return false
	}
}

func (g *gatherer) fit(first, second *piece) bool {
	return len(first.events)+len(second.events) <= g.step && first.bytes+second.bytes <= consumeBytesMax
}

// stays reports whether the node is still worth reading from.
func (g *gatherer) stays(m *Mark) bool {
	switch {
	case m.Waiting == nil:
		g.whole = time.Now()
	case time.Since(g.whole) < waitingMax:
	case len(m.Waiting.Nodes) == 0:
		g.err = fmt.Errorf("events of %d ranges are delayed, because the node cannot read them", m.Waiting.Ranges)
	default:
		g.err = fmt.Errorf("events of %d ranges are delayed by unreachable nodes %v", m.Waiting.Ranges, m.Waiting.Nodes)
	}
	return g.err == nil
}
