package soak

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

const (
	// One event of every seventh batch is read back at once, unless all readers are busy.
	sampleEvery   = 7
	sampleReaders = 8

	pageEvents = 2000
)

// due is when the batch of an event should be sent.
func (r *run) due(n int64) time.Time { return r.origin.Add(r.plan.offset(n - n%r.plan.Batch)) }

// appendEvents runs the writers until they have appended all batches, or their time is over.
func (r *run) appendEvents(ctx context.Context, samples chan<- int64) error {
	writing, cancel := context.WithDeadline(ctx, r.origin.Add(r.plan.Duration+lastBatchGrace))
	defer cancel()
	err := inParallel(writing, r.plan.Clients, r.plan.Clients, func(ctx context.Context, writer int64) error {
		return r.appendBatches(ctx, writer, samples)
	})
	if writing.Err() != nil {
		return ctx.Err()
	}
	return err
}

// appendBatches sends a writer's next batch only after the previous batch was acknowledged.
func (r *run) appendBatches(ctx context.Context, writer int64, samples chan<- int64) error {
	p := &r.plan
	events := make([]client.Event, p.Batch)
	next := view(r, func(l *ledger) int64 { return l.Next[writer] })
	for batch := next; batch < p.batches(); batch += p.Clients {
		first := batch * p.Batch
		bytes := 0
		for i := range p.Batch {
			events[i] = p.event(first + i)
			bytes += len(events[i].Data)
		}
		if err := conc.Sleep(ctx, time.Until(r.due(first))); err != nil {
			return err
		}
		if err := r.guard.Admit(len(events), bytes); err != nil {
			return err
		}
		err := r.operate(ctx, appends, r.due(first), func() error {
			_, err := r.client.AppendBatch(ctx, events, p.WriteLevel)
			return err
		})
		if err != nil {
			return err
		}
		r.update(func(l *ledger) { l.Next[writer] = batch + p.Clients })
		if batch%sampleEvery == 0 {
			select {
			case samples <- first + batch%p.Batch:
			default:
			}
		}
	}
	return nil
}

func (r *run) readSamples(ctx context.Context, samples <-chan int64) error {
	return inParallel(ctx, sampleReaders, sampleReaders, func(ctx context.Context, _ int64) error {
		for {
			select {
			case <-ctx.Done():
				return ctx.Err()
			case n := <-samples:
				if err := r.readBack(ctx, n); err != nil {
					return err
				}
			}
		}
	})
}

// readBack reads an event that was just acknowledged, before repair can make up for a broken quorum.
func (r *run) readBack(ctx context.Context, n int64) error {
	want := r.plan.event(n)
	d := intact
	err := r.operate(ctx, reads, time.Now(), func() error {
		got, err := r.client.Event(ctx, want.Stream, want.ID, r.plan.ReadLevel)
		if isNotFound(err) {
			d = missing
			return nil
		}
		got.Stream = want.Stream
		_, d = r.plan.identify(&got)
		if got.ID != want.ID {
			d = altered
		}
		return err
	})
	if err == nil && d == missing && r.promises.covers(checkLiveEvents) {
		err = r.refresh(ctx, forever)
	}
	stream, _ := r.plan.locate(n)
	expired := view(r, func(l *ledger) bool { return n < l.Cutoffs[stream] })
	if err != nil || expired {
		return err
	}
	r.countChecked(checkLiveEvents, 1)
	if d != intact {
		r.foundEvent(checkLiveEvents, d, &want)
	}
	return nil
}

// findAcknowledged recovers the acknowledgements that a killed command had not saved. A stored
// batch proves that all earlier batches of its writer were acknowledged. Those batches must be
// checked, and must not be written again, which would hide their loss.
func (r *run) findAcknowledged(ctx context.Context, level string) error {
	p := &r.plan
	if r.ledger.acknowledged() == p.events() {
		return nil
	}
	return inParallel(ctx, p.streams(), checkers, func(ctx context.Context, stream int64) error {
		page, err := r.readPage(ctx, stream, client.ReadOptions{Desc: true, Level: level}, 1, "")
		if err != nil || len(page.Events) == 0 {
			return err
		}
		if n, d := p.identify(&page.Events[0]); d != unexpected {
			writer := stream % p.Clients
			r.update(func(l *ledger) { l.Next[writer] = max(l.Next[writer], n/p.Batch) })
		}
		return nil
	})
}

func (r *run) readPage(ctx context.Context, stream int64, o client.ReadOptions, limit int, cursor string) (page client.Page, err error) {
	name := r.plan.streamName(stream)
	err = r.patiently(ctx, func() (err error) {
		page, err = r.client.Page(ctx, name, o, limit, cursor)
		return err
	})
	for i := range page.Events {
		page.Events[i].Stream = name
	}
	return page, err
}

// verifyEvents reads all streams. If a stream cannot be read, it still judges those that were read.
func (r *run) verifyEvents(ctx context.Context, done *atomic.Int64) error {
	seen := make([]*positions, r.plan.streams())
	unread := inParallel(ctx, r.plan.streams(), checkers, func(ctx context.Context, stream int64) (err error) {
		seen[stream], err = r.readStream(ctx, stream, done)
		return err
	})
	if err := r.refresh(ctx, r.cfg.Patience); err != nil {
		return errors.Join(unread, err)
	}
	for stream := range r.plan.streams() {
		if seen[stream] != nil {
			r.judgeStream(checkEvents, stream, seen[stream])
		}
	}
	return unread
}

func (r *run) readStream(ctx context.Context, stream int64, done *atomic.Int64) (*positions, error) {
	seen := &positions{}
	for cursor := new(string); cursor != nil; {
		page, err := r.readPage(ctx, stream, client.ReadOptions{Level: r.promises.finalLevel}, pageEvents, *cursor)
		if err != nil {
			return nil, err
		}
		for i := range page.Events {
			n, d := r.plan.identify(&page.Events[i])
			_, position := r.plan.locate(n)
			if d != unexpected && !seen.add(position) {
				d = doubled
			}
			if d != intact {
				r.foundEvent(checkEvents, d, &page.Events[i])
			}
		}
		done.Add(int64(len(page.Events)))
		cursor = page.Next
	}
	return seen, nil
}
