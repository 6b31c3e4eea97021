package source

import (
	"bytes"
	"slices"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/backup/segment"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// pageBytes is the size of a scan's page. It is the work between two pauses, and the most that is
// read in vain beyond the end of a span.
const pageBytes = 512 << 10

// walk turns the pages of a scan into the rows of a span. It does no I/O.
type walk struct {
	span    segment.Span
	builder *segment.Builder
	next    coordinator.ScanRequest
	// reached is the key up to which the span has been read; nil once it has been read to its end.
	reached segment.Key

	key segment.Key // scratch
}

// newWalk starts at the beginning of a valid span.
func newWalk(span segment.Span, builder *segment.Builder) *walk {
	w := &walk{span: span, builder: builder}
	w.next.First, w.next.Last = span.Tokens()
	w.next.MaxBytes = pageBytes
	w.next.Encoded = true
	after, _ := span.After.Parse()
	until, _ := span.Until.Parse()
	w.resume(after.Partition, after.Suffix)
	if until.Suffix != nil && after.Partition != nil && bytes.Equal(after.Partition, until.Partition) {
		// The span lies inside one partition, which the last token does not limit.
		w.next.Spans = []record.Span{{End: append(slices.Clip(until.Suffix), 0)}}
	}
	return w
}

// resume makes the next page begin after a position. With Bare, that page has the partition's
// static row even if none of its other rows follow.
func (w *walk) resume(partition, suffix []byte) {
	w.next.After = coordinator.Position{Partition: partition, Suffix: suffix, Bare: suffix != nil}
}

// take adds a page's rows to the segment, and reports whether the span has more.
func (w *walk) take(page *coordinator.ScanResult) (more bool) {
	w.reached = nil
	end := page.End
	for i := range page.Partitions {
		p := &page.Partitions[i]
		unfinished := page.More && end.Suffix != nil && bytes.Equal(end.Partition, p.Key)
		if !w.takePartition(p, unfinished) {
			return false
		}
	}
	if !page.More {
		return false
	}
	reached := segment.AppendEndKey(nil, token.Of(end.Partition), end.Partition)
	if end.Suffix != nil {
		reached = segment.AppendRowKey(nil, token.Of(end.Partition), end.Partition, end.Suffix)
	}
	if !w.span.ExtendsBeyond(reached) {
		return false
	}
	w.reached = reached
	w.resume(end.Partition, end.Suffix)
	return true
}

// takePartition adds what a page has of a partition. It returns false at the end of the span.
func (w *walk) takePartition(p *coordinator.Partition, unfinished bool) bool {
	t := token.Of(p.Key)
	for i := range p.Encoded {
		row := &p.Encoded[i]
		w.key = segment.AppendRowKey(w.key[:0], t, p.Key, row.Suffix)
		if !w.add(row.Fragment, row.Newest) {
			return false
		}
	}
	if unfinished || p.Static.IsZero() {
		return true
	}
	w.key = segment.AppendEndKey(w.key[:0], t, p.Key)
	return w.add(p.Static.Append(nil), p.Static.Newest())
}

// add adds the row with the key w.key, unless that is beyond the span.
func (w *walk) add(fragment []byte, newest int64) bool {
	if !w.span.Includes(w.key) {
		return false
	}
	w.builder.Add(w.key, fragment, newest)
	return true
}
