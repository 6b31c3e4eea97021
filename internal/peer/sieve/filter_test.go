package sieve

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

func TestAFilterCannotKeepAReplica(t *testing.T) {
	short, _ := types.Decimal.Parse("1")
	long, _ := types.Decimal.Parse(strings.Repeat("1", 9000))
	list := &schema.Column{ID: 1, Type: types.ListOf(types.Decimal).Freeze()}
	row := &record.Row{Cells: []record.Cell{{Column: 1, Value: list.Type.Join(append(slices.Repeat([][]byte{short}, 500), long))}}}
	contains := func(v []byte) *filter {
		return &filter{regular: []condition{{Condition: schema.Condition{Column: 1, Op: schema.Contains, Values: [][]byte{v}}, column: list}}}
	}
	allocations := testing.AllocsPerRun(1, func() {
		if ok, err := contains(long).passes(t.Context(), nil, row); !ok || err != nil {
			t.Error(ok, err)
		}
	})
	if digits := testing.AllocsPerRun(1, func() { types.Decimal.Compare(short, long) }); allocations > 250*digits {
		t.Errorf("%v allocations, and %v to compare with the long decimal once", allocations, digits)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if ok, err := contains(short).passes(ctx, nil, row); ok || err == nil {
		t.Errorf("after the request's end: %v, %v", ok, err)
	}
}

// An IN is searched if its values are sorted, and means the same if they are not.
func TestInFiltersInAnyOrder(t *testing.T) {
	view := kit.Cluster(t, kit.Members(1), 1, kit.Rows).View().Table(kit.Rows.ID)
	for values, sorted := range map[string]bool{"": true, "b": true, "bdfh": true, "bddf": true, "hbfd": false} {
		w := wire.Condition{Column: kit.Column, Op: uint8(schema.In)}
		for _, v := range []byte(values) {
			w.Values = append(w.Values, []byte{v})
		}
		c := newCondition(view, w)
		if c.sorted != sorted || c.holds(nil) {
			t.Errorf("IN %q: sorted %t, and holds of null: %t", values, c.sorted, c.holds(nil))
		}
		for _, v := range "abcdefghi" {
			if got := c.holds([]byte{byte(v)}); got != strings.ContainsRune(values, v) {
				t.Errorf("%c IN %q: %t", v, values, got)
			}
		}
	}
}

func TestASetOfSparseTuplesStaysSmall(t *testing.T) {
	tuple := types.TupleOf(slices.Repeat([]*types.Type{types.Int}, 4000)...)
	set, row := types.SetOf(tuple), new(record.Row)
	for i := range int64(2000) {
		element := tuple.Join([][]byte{types.FromInt64(types.Int, i)})
		row.Cells = append(row.Cells, record.Cell{Column: 1, Path: record.AppendPath(nil, tuple, element)})
	}
	value := row.Value(1, set)
	if elements, err := set.Split(value); len(elements) != len(row.Cells) || len(value) > 9<<20 {
		t.Errorf("%d elements in %d bytes: %v", len(elements), len(value), err)
	}
}
