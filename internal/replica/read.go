package replica

import (
	"bytes"
	"context"
	"runtime"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/elastic"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// Read answers a slice of one partition, or its digest. Head and rows come from
// one snapshot; tombstones are among the rows.
func (r *Replica) Read(ctx context.Context, from ring.NodeID, q *wire.ReadRequest) wire.ReadAnswer {
	start := time.Now()
	growStack(false)
	elastic.NoteRequest()
	var a wire.ReadAnswer
	panics.Recoverable(func() { a.Verdict = r.read(ctx, from, q, &a) })
	if q.Digest {
		r.metrics.digest.Observe(time.Since(start).Seconds())
	} else {
		r.metrics.read.Observe(time.Since(start).Seconds())
	}
	if a.Verdict.Code != wire.OK {
		r.metrics.refusedReads.WithLabelValues(a.Verdict.Code.String()).Inc()
		return wire.ReadAnswer{Verdict: a.Verdict}
	}
	r.metrics.readRows.Add(float64(a.Live))
	return a
}

func (r *Replica) read(ctx context.Context, from ring.NodeID, q *wire.ReadRequest, a *wire.ReadAnswer) wire.Verdict {
	tok := token.Of(q.Partition)
	t, verdict := r.admit(ctx, from, q.Version, q.Table, tok.Range())
	if verdict.Code != wire.OK {
		return verdict
	}
	if ctx.Err() != nil {
		return wire.Verdict{Code: wire.Expired}
	}
	b := r.takeBuffer()
	s, request := &b.slice, &b.request
	*request = r.sliceRequest(t, tok, q, b)
	err := r.reads.withGaps(&request.Gaps, func() error { return r.engine.Slice(ctx, request, s) })
	*request = storage.SliceRequest{} // a kept buffer must not keep the client's request
	r.metrics.lookedRows.Add(float64(s.Looked))
	a.Live, a.More = s.Live, s.More
	if err != nil {
		return r.reads.failure("read", t.ID, tok.Range(), err)
	}
	r.fillAnswer(from, b, q.Digest, a)
	// The range may have moved away, or the table was dropped, and the data with it, during
	// the read.
	_, verdict = tableOf(r.views.adopted.Load(), t.ID, tok.Range(), q.Version)
	return verdict
}

// sliceRequest is a read in the terms of storage. A digest goes into the buffer's digester.
func (r *Replica) sliceRequest(t *schema.TableView, tok token.Token, q *wire.ReadRequest, b *sliceBuffer) storage.SliceRequest {
	leaves := &r.Leaves.ranges[tok.Range()]
	request := storage.SliceRequest{
		Shape: &t.Shape, Token: tok, Partition: q.Partition, Start: q.Start, End: q.End, Spans: q.Spans, Reverse: q.Reverse,
		MaxRows: wire.AtMost(q.MaxRows, r.cfg.MaxRows), MaxBytes: wire.AtMost(q.MaxBytes, r.cfg.MaxBytes),
		MaxLooked: r.cfg.MaxLooked, Now: q.Now, Floor: t.Floor, Windows: &leaves.windows, Heads: &leaves.heads, Dropped: t.Dropped,
		Tombstones: q.Tombstones, Index: r.Directory,
	}
	if q.Digest {
		request.Digest = &b.digester
	}
	return request
}

// growStack makes room on the stack for a read. Its goroutine is often new, and there is
// little to copy yet; later the stack would be doubled and copied three times.
// Only the size of the frame matters. Callers pass false, since clearing the room is slow.
//
//go:noinline
func growStack(use bool) {
	if use {
		var room [10 << 10]byte
		runtime.KeepAlive(&room)
	}
}

// sliceBuffer is where slices are read to. This node's own answers are in it until they are
// freed; others are copies, made to measure.
type sliceBuffer struct {
	request  storage.SliceRequest
	slice    storage.Slice
	digester record.Digester
	many     wire.ReadManyAnswer
}

func (r *Replica) takeBuffer() *sliceBuffer {
	if b, ok := r.slices.Get().(*sliceBuffer); ok {
		return b
	}
	return new(sliceBuffer)
}

// fillAnswer puts what was read into an answer.
func (r *Replica) fillAnswer(from ring.NodeID, b *sliceBuffer, digest bool, a *wire.ReadAnswer) {
	switch {
	case digest:
		a.Digest = b.digester.Sum()
	case from == r.env.Self:
		a.Head, a.Rows, a.Free = b.slice.Head, b.slice.Rows, func() { r.keepBuffer(b) }
		return
	default: // who sends it to another node does not tell when that is done
		a.Head, a.Rows = bytes.Clone(b.slice.Head), bytes.Clone(b.slice.Rows)
	}
	r.keepBuffer(b)
}

// sliceBufferMax is how much memory a buffer may have that is kept for the next read.
const sliceBufferMax = 256 << 10

func (r *Replica) keepBuffer(b *sliceBuffer) {
	if cap(b.slice.Head)+cap(b.slice.Rows)+cap(b.many) <= sliceBufferMax {
		r.slices.Put(b)
	}
}
