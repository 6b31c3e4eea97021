package query

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/batchsink"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/eventread"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/queryprint"
	"github.com/dunlindb/dunlin/internal/logql/causes"
)

// matchPrinter prints the matches of a log query, and counts those that a stage could not process.
type matchPrinter struct {
	out      *bufio.Writer
	table    *queryprint.EventTable // nil: NDJSON
	failures causes.Failures
}

func (r *queryRun) newPrinter(out *bufio.Writer) *matchPrinter {
	p := &matchPrinter{out: out, failures: r.failures}
	switch {
	case r.table && r.onLabels:
		p.table = queryprint.NewLabelTable(out)
	case r.table:
		p.table = queryprint.NewEventTable(out)
	}
	return p
}

// Add prints a match by the next flush.
func (p *matchPrinter) Add(m client.Match) error {
	p.failures.Add(m.Error)
	if p.table != nil {
		return p.table.Add(m)
	}
	return eventread.WriteMatch(p.out, m)
}

func (p *matchPrinter) flush() error {
	if p.table != nil {
		if err := p.table.Flush(); err != nil {
			return err
		}
	}
	return p.out.Flush()
}

// flushGrace is how long an interrupted query may take to print the events that have arrived.
const flushGrace = 2 * time.Second

// interruptibleWriter abandons a blocked write, so that a full pipe does not make a command ignore signals.
type interruptibleWriter func([]byte) error

// newInterruptibleWriter returns a writer that fails from flushGrace after the end of ctx.
func newInterruptibleWriter(ctx context.Context, out io.Writer) (w interruptibleWriter, release func()) {
	grace, abandon := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(flushGrace, abandon) })
	output := batchsink.NewOutput(out)
	// An abandoned write outlives the caller's buffer, and so needs a copy.
	w = func(p []byte) error { return output.WriteBatch(grace, bytes.Clone(p)) }
	return w, func() {
		stop()
		abandon()
	}
}

func (w interruptibleWriter) Write(p []byte) (int, error) {
	if err := w(p); err != nil {
		return 0, err
	}
	return len(p), nil
}
