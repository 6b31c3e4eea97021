package sieve

import (
	"cmp"
	"context"

	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/schema"
	"github.com/dunlindb/dunlin/wire"
)

// filter is the conditions of a scan, by what they look at.
type filter struct {
	shape     *record.Shape
	composite bool // the partition key has several columns
	never     bool // a column was dropped: it is null
	operands  int

	partition, static, clustering, regular []condition
}

type condition struct {
	schema.Condition
	column *schema.Column
}

func newFilter(t *schema.TableView, all []wire.Condition) filter {
	f := filter{shape: &t.Shape}
	for _, w := range all {
		c := condition{schema.Condition{Column: w.Column, Op: schema.Op(w.Op), Key: w.Key, Values: w.Values}, t.Column(w.Column)}
		f.operands += len(c.Values)
		switch {
		case c.column == nil:
			f.never = true
		case c.column.Role == schema.Partition:
			f.partition = append(f.partition, c)
		case c.column.Role == schema.Static:
			f.static = append(f.static, c)
		case c.column.Role == schema.Clustering:
			f.clustering = append(f.clustering, c)
		default:
			f.regular = append(f.regular, c)
		}
	}
	f.composite = f.partition != nil && len(t.ColumnsOf(schema.Partition)) > 1
	return f
}

// ofRows reports whether the filter asks for anything that a static row alone cannot have.
func (f *filter) ofRows() bool { return f.clustering != nil || f.regular != nil }

// admits reports whether rows of a partition can pass, given its visible static row.
func (f *filter) admits(ctx context.Context, key []byte, static *record.Row) (ok bool, err error) {
	values := [][]byte{key}
	if f.composite {
		values, err = record.DecodeCompositeKey(key)
	}
	return !f.never && holdOfKey(ctx, f.partition, values) && holdOfCells(ctx, f.static, static), cmp.Or(err, ctx.Err())
}

// passes reports whether a visible row of such a partition does.
func (f *filter) passes(ctx context.Context, suffix []byte, row *record.Row) (ok bool, err error) {
	var values [][]byte
	if f.clustering != nil {
		values, err = f.shape.DecodeSuffix(suffix)
	}
	return holdOfKey(ctx, f.clustering, values) && holdOfCells(ctx, f.regular, row), cmp.Or(err, ctx.Err())
}

// holdOfKey and holdOfCells give up when ctx ends: thousands of conditions may each walk a large collection.
func holdOfKey(ctx context.Context, all []condition, values [][]byte) bool {
	for _, c := range all {
		if ctx.Err() != nil || c.column.Position >= len(values) || !c.Holds(c.column.Type, values[c.column.Position]) {
			return false
		}
	}
	return true
}

func holdOfCells(ctx context.Context, all []condition, row *record.Row) bool {
	for _, c := range all {
		if ctx.Err() != nil || !c.Holds(c.column.Type, row.Value(c.Column, c.column.Type)) {
			return false
		}
	}
	return true
}
