package replica

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/elastic"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// readManyBytesMax is the most that a wire.ReadManyRequest gets, beside its last read.
const readManyBytesMax = 1 << 20

// ReadMany serves many reads with one iterator. It leaves out each read that needs more than that: a
// newer catalog on either side, a cached head, or a refusal that explains a gap. The coordinator then
// sends that read to Read.
func (r *Replica) ReadMany(ctx context.Context, _ ring.NodeID, q *wire.ReadManyRequest) (wire.ReadManyAnswer, error) {
	start := time.Now()
	growStack(false)
	elastic.NoteRequest()
	m := manyReads{r: r, request: q, buffer: r.takeBuffer()}
	m.admit()
	var gaps storage.Gaps
	err := r.reads.withGaps(&gaps, func() error { return m.read(ctx, gaps) })
	r.metrics.read.Observe(time.Since(start).Seconds())
	r.metrics.lookedRows.Add(float64(m.looked))
	if err != nil {
		failed := &m.slices[m.last]
		verdict := r.reads.failure("read", failed.Shape.Table, failed.Token.Range(), err)
		r.metrics.refusedReads.WithLabelValues(verdict.Code.String()).Inc()
		return nil, verdict.Err()
	}
	r.metrics.readRows.Add(float64(m.live))
	answer := append(wire.ReadManyAnswer(nil), m.buffer.many...)
	r.keepBuffer(m.buffer)
	return answer, nil
}

// manyReads is one call of ReadMany.
type manyReads struct {
	r       *Replica
	request *wire.ReadManyRequest
	buffer  *sliceBuffer

	slices  []storage.SliceRequest // of the admitted reads
	numbers []int                  // of those reads in the request

	last         int // of slices: the one that has ended the reading
	items        int // in the response
	bytes        int
	live, looked int // rows
}

// admit checks the range of each read before the iterator is made. An iterator from before a range
// was complete here would report its rows as missing.
func (m *manyReads) admit() {
	view := m.r.views.adopted.Load()
	m.slices = make([]storage.SliceRequest, 0, len(m.request.Reads))
	m.numbers = make([]int, 0, len(m.request.Reads))
	for i := range m.request.Reads {
		q := &m.request.Reads[i]
		tok := token.Of(q.Partition)
		if t := servedTable(view, q, tok); t != nil {
			m.slices = append(m.slices, m.r.sliceRequest(t, tok, q, m.buffer))
			m.numbers = append(m.numbers, i)
		}
	}
}

// servedTable returns the table of a read, or nil unless the view and the sender agree on its last change.
func servedTable(view *schema.View, q *wire.ReadRequest, tok token.Token) *schema.TableView {
	if view == nil || q.Version > view.Version.Number {
		return nil
	}
	t, _ := tableOf(view, q.Table, tok.Range(), q.Version)
	return t
}

// read makes the whole response. It runs again if the gaps have changed meanwhile.
func (m *manyReads) read(ctx context.Context, gaps storage.Gaps) (err error) {
	m.buffer.many = m.buffer.many[:0]
	m.items, m.bytes, m.live = 0, 0, 0
	if len(m.slices) == 0 {
		return nil
	}
	for i := range m.slices {
		m.slices[i].Gaps = gaps
	}
	m.last, err = m.r.engine.SliceMany(ctx, m.slices, &m.buffer.slice, m.add)
	return err
}

// add puts the slice that was just read into the response, and reports whether there is room for another.
func (m *manyReads) add(i int) bool {
	b, s := m.buffer, &m.buffer.slice
	q := &m.request.Reads[m.numbers[i]]
	m.looked += s.Looked
	// The range may have moved away, or the table was dropped, and the data with it, during the read.
	if servedTable(m.r.views.adopted.Load(), q, m.slices[i].Token) == nil {
		return true
	}
	for ; m.items < m.numbers[i]; m.items++ {
		b.many = b.many.Add(nil)
	}
	a := wire.ReadAnswer{Live: s.Live, More: s.More}
	if q.Digest {
		a.Digest = b.digester.Sum()
	} else {
		a.Head, a.Rows = s.Head, s.Rows
	}
	b.many = b.many.Add(&a)
	m.items++
	m.live += s.Live
	m.bytes += len(s.Head) + s.Bytes
	return m.bytes < wire.AtMost(m.request.MaxBytes, readManyBytesMax)
}
