package exec

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

// rowSizes estimates how large a table's rows are.
//
// A read needs several times the size of its largest row, here and on the replicas, and that size
// is known only once the memory is spent. So reads take their permits by what the table's recent
// reads and writes have seen. A table without bulk rows costs a few atomic loads.
type rowSizes struct {
	largest atomic.Int64 // of recent bulk rows; it shrinks with each statement that sees none

	// Of the first reads of a table one goes ahead, or a crowd would find out all at once.
	probing atomic.Bool
	known   atomic.Bool
	probed  chan struct{} // closed when known is set
}

func (e *Executor) rowSizesOf(t *schema.TableView) *rowSizes {
	s, ok := e.rowSizes.Load(t.Identity())
	if !ok {
		s, _ = e.rowSizes.LoadOrStore(t.Identity(), &rowSizes{probed: make(chan struct{})})
	}
	return s.(*rowSizes)
}

// note records the largest row of a write or of a replica's response.
func (s *rowSizes) note(bytes int) {
	if bytes > bulk.Threshold && int64(bytes) > s.largest.Load() {
		s.largest.Store(int64(bytes)) // of two at once, either will do
	}
	if !s.known.Load() && !s.known.Swap(true) {
		close(s.probed)
	}
}

// decay follows a read that has seen no bulk row.
func (s *rowSizes) decay() {
	if was := s.largest.Load(); was > bulk.Threshold {
		s.largest.CompareAndSwap(was, was-was/16)
	}
}

// needs is the size of the permit that a read should have.
func (s *rowSizes) needs() size {
	switch largest := s.largest.Load(); {
	case largest > 2*bulk.Threshold:
		return huge
	case largest > bulk.Threshold:
		return large
	}
	return small
}

// askReplicas runs one read of the coordinator. Where bulk rows are expected it waits for its turn.
// The turn is for this read alone, so that a long statement or a slow client does not keep it.
func askReplicas[Request, Result any](r *reading, read func(context.Context, Request) (*Result, error), request Request) (*Result, error) {
	expected := min(r.sizes.largest.Load(), r.limiters.bulkReadBytes)
	if r.bulk && expected > bulk.Threshold {
		lease := bounds.NewLease(r.session.tenant())
		defer lease.Close()
		if err := r.limiters.bulkReads.Take(r.ctx, lease, expected); err != nil {
			return nil, fmt.Errorf("timed out waiting for other reads of large rows: a higher memory.budget allows more at once: %w", err)
		}
	}
	return read(r.ctx, request)
}

// awaitProbe holds a read back until the table's first one has its first response.
func (r *reading) awaitProbe() {
	if r.sizes.known.Load() || !r.sizes.probing.Swap(true) {
		return
	}
	_ = conc.SleepOrWake(r.ctx, min(r.env.Timeout, r.session.Timeout)/2, r.sizes.probed) // the read reports an ended context
}

// noteRows looks at the sizes in a replica's response.
func (r *reading) noteRows(static *record.Row, rows []coordinator.Row) {
	largest := largestRow(static, rows)
	r.sawBulk = r.sawBulk || largest > bulk.Threshold
	r.sizes.note(largest)
}

// endRead also ends a probe that has failed.
func (r *reading) endRead() {
	r.sizes.note(0)
	if !r.sawBulk {
		r.sizes.decay()
	}
}

func largestRow(static *record.Row, rows []coordinator.Row) int {
	largest := cellBytes(static)
	for i := range rows {
		largest = max(largest, cellBytes(&rows[i].Row))
	}
	return largest
}

func cellBytes(row *record.Row) (bytes int) {
	for i := range row.Cells {
		bytes += len(row.Cells[i].Path) + len(row.Cells[i].Value)
	}
	return bytes
}
