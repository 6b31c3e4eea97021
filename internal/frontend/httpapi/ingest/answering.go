package ingest

import (
	"errors"
	"time"

	"github.com/dunlindb/dunlin/internal/process/diskfault"
	"github.com/dunlindb/dunlin/internal/process/panics"
)

// startAnswering answers batches from now on, while the body is read.
func (b *bulk) startAnswering() {
	if b.answered == nil {
		b.answered = make(chan error, 1)
		go func() { b.answered <- b.respond() }()
	}
}

// awaitAnswers returns the result of respond. The queue must be closed.
func (b *bulk) awaitAnswers() error {
	if b.answered == nil {
		return b.respond()
	}
	return <-b.answered
}

// respond runs answerAll, and returns an error if that panics. Then the body is not read on, and the
// batches that were sent are released without a response.
func (b *bulk) respond() error {
	err := b.g.env.Panics.Run(panics.Ingest, b.answerAll)
	if err == nil {
		return nil
	}
	b.stopReading(err)
	b.report.dropPartialLine()
	for x := range b.queue {
		b.releaseWritten(x)
	}
	return err
}

// answerAll answers batches in the order of their lines until the queue is
// closed. What has gathered is sent before it waits for anything.
func (b *bulk) answerAll() {
	r := b.report
	var ticks <-chan time.Time
	if r.form == Errors { // no other form reports progress
		ticker := time.NewTicker(reportPeriod)
		defer ticker.Stop()
		ticks = ticker.C
	}
	for {
		var x *batch
		var ok bool
		select {
		case x, ok = <-b.queue:
		default:
			b.flush()
			select {
			case x, ok = <-b.queue:
			case now := <-ticks:
				r.progress(now)
				continue
			}
		}
		if !ok {
			return
		}
		b.answer(x, ticks)
		r.progress(time.Now())
	}
}

// answer waits until a batch is written, reports its lines, and releases it.
func (b *bulk) answer(x *batch, ticks <-chan time.Time) {
	defer b.releaseWritten(x)
	b.await(x, ticks)
	x.written = true
	if n := len(x.lines); n > 0 {
		b.ids.decided.Store(int64(x.lines[n-1].number))
	}
	stored, refused, failed := b.report.take(x)
	if b.report.broken {
		b.cancel()
	}
	m := b.g.metrics
	m.stored.Add(float64(stored))
	m.refused.Add(float64(refused))
	m.failed.Add(float64(failed))
	b.note(x)
}

// await returns when a batch is written.
func (b *bulk) await(x *batch, ticks <-chan time.Time) {
	select {
	case <-x.done:
		return
	default:
	}
	b.flush()
	for {
		select {
		case <-x.done:
			return
		case now := <-ticks:
			b.report.progress(now)
			b.flush()
		}
	}
}

// flush sends what has gathered. A client that does not read it ends the request:
// nothing more is read of its body.
func (b *bulk) flush() {
	if b.report.form == Summary || len(b.report.buf) == 0 {
		return
	}
	b.report.flush()
	if b.report.broken {
		b.cancel()
	}
}

// note tells trouble how a batch ended. A summary is only good or bad: when nothing
// goes right any more, its client should hear that, not send on for hours.
func (b *bulk) note(x *batch) {
	err := x.err
	for i := 0; err == nil && i < len(x.lines); i++ {
		if x.lines[i].row != noRow {
			err = x.outcome.Row(x.lines[i].row).Err
		}
	}
	patience := 2 * pipelineDepth
	switch {
	case b.request.Form != Summary:
		patience = 0
	case errors.Is(x.err, diskfault.ErrHangs): // this node's own disk: the client must fail over, not wait
		patience = 1
	}
	b.trouble.note(b.g.metrics, err, patience)
}
