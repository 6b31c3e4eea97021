package coordinator

import (
	"context"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
)

// What follows copies rows between tables, for which visible rows and new ingest times are not enough.

// ReadStored returns a partition's header and its rows in some spans as they are stored, with
// tombstones and expired cells. The spans are sorted and disjoint, and limit the size of the result.
// Rows that the header shadows may be missing. Errors: those of Read.
func (c *Coordinator) ReadStored(ctx context.Context, t *schema.TableView, partition []byte, spans []record.Span, options ReadOptions) (head record.Head, rows []Row, _ error) {
	req := &ReadRequest{Table: t, Partition: partition, Start: []byte{0}, End: []byte{0}, Options: options, stored: true}
	for more := true; more; {
		if len(spans) > 0 {
			req.Start, req.End, req.Spans = spans[0].Start, spans[len(spans)-1].End, spans
		}
		result, err := c.Read(ctx, req) // not released: the caller keeps its memory
		if err != nil {
			return record.Head{}, nil, err
		}
		record.MergeHead(&head, result.page.Head())
		rows = append(rows, result.Rows...)
		if result.More {
			next := successor(result.End)
			spans = slices.Clone(record.SpansFrom(spans, next))
			if len(spans) > 0 {
				spans[0] = spans[0].Both(record.Span{Start: next})
			}
		}
		more = result.More && len(spans) > 0
	}
	return head, rows, nil
}

// AddIngested is Add for a row that keeps the ingest times that it has. A tail that has passed
// them does not return it.
func (w *Write) AddIngested(t *schema.TableView, tok token.Token, key, value []byte) (int, error) {
	number, err := w.Add(t, tok, key, value)
	if err == nil {
		w.rows[number].appends = false
	}
	return number, err
}
