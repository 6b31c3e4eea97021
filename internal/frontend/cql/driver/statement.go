package driver

import (
	"context"
	"errors"
	"iter"

	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// Query is the request for a statement's text, at QUORUM. A nil value is null.
func Query(text string, values ...[]byte) *wire.Request {
	return &wire.Request{Op: wire.OpQuery, Consistency: wire.Quorum, Statement: wire.Statement{Text: []byte(text), Values: bind(values)}}
}

// Execute is the request for a prepared statement, at QUORUM.
func Execute(p *wire.Prepared, values ...[]byte) *wire.Request {
	return &wire.Request{Op: wire.OpExecute, Consistency: wire.Quorum, MetadataID: p.MetadataID, Statement: wire.Statement{ID: p.ID, Values: bind(values)}}
}

// Batch is the request for the statements of several, at QUORUM.
func Batch(kind wire.BatchKind, of ...*wire.Request) *wire.Request {
	r := &wire.Request{Op: wire.OpBatch, Consistency: wire.Quorum, BatchKind: kind}
	for _, each := range of {
		r.Batch = append(r.Batch, each.Statement)
	}
	return r
}

func bind(values [][]byte) []wire.Value {
	all := make([]wire.Value, len(values))
	for i, v := range values {
		all[i].Bytes = v
	}
	return all
}

// Prepare prepares a statement.
func (c *Conn) Prepare(ctx context.Context, text string) (*wire.Prepared, error) {
	r, err := c.Do(ctx, &wire.Request{Op: wire.OpPrepare, Statement: wire.Statement{Text: []byte(text)}})
	p, ok := r.Result.(*wire.Prepared)
	if err == nil && !ok {
		err = errors.New("the response to PREPARE is not a prepared statement")
	}
	return p, err
}

// Pages sends a request again for each further page, and yields each answer. An error is the last.
func (c *Conn) Pages(ctx context.Context, first *wire.Request) iter.Seq2[wire.Response, error] {
	return func(yield func(wire.Response, error) bool) {
		request := *first
		for {
			r, err := c.Do(ctx, &request)
			rows, ok := r.Result.(*wire.Rows)
			if !yield(r, err) || !ok || rows.PagingState == nil {
				return
			}
			request.PagingState = rows.PagingState
		}
	}
}
