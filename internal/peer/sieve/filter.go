package sieve

import (
	"cmp"
	"context"
	"math/bits"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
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
	sorted bool // it is an IN whose values can be searched
}

func newCondition(t *schema.TableView, w wire.Condition) condition {
	c := condition{Condition: schema.Condition{Column: w.Column, Op: schema.Op(w.Op), Key: w.Key, Values: w.Values}, column: t.Column(w.Column)}
	null := func(v []byte) bool { return v == nil }
	if c.column != nil && c.Op == schema.In && !slices.ContainsFunc(c.Values, null) {
		c.sorted = slices.IsSortedFunc(c.Values, c.column.Type.Compare) // CQL sends them so
	}
	return c
}

// comparisons is how many operands a value is compared with.
func (c *condition) comparisons() int {
	if c.sorted {
		return bits.Len(uint(len(c.Values)))
	}
	return len(c.Values)
}

func (c *condition) holds(value []byte) bool {
	t := c.column.Type
	if !c.sorted {
		return c.Holds(t, value)
	}
	stored := t.Against(value)
	return c.Narrow(value, func(operand, _ []byte) int { return stored.Order(operand) }).Holds(t, value)
}

func newFilter(t *schema.TableView, all []wire.Condition) filter {
	f := filter{shape: &t.Shape}
	for _, w := range all {
		c := newCondition(t, w)
		f.operands += c.comparisons()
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
		if ctx.Err() != nil || c.column.Position >= len(values) || !c.holds(values[c.column.Position]) {
			return false
		}
	}
	return true
}

func holdOfCells(ctx context.Context, all []condition, row *record.Row) bool {
	for _, c := range all {
		if ctx.Err() != nil || !c.holds(row.Value(c.Column, c.column.Type)) {
			return false
		}
	}
	return true
}
