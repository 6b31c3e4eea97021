package plan

import (
	"bytes"
	"slices"
	"sort"

	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// selected is the value of a column in the row at hand.
func (a *analysis) selected(c *schema.Column) term {
	a.used = append(a.used, c)
	return term{typ: c.Type, eval: func(r *Run) []byte { return r.row.value(c) }}
}

func (a *analysis) field(e *parse.Field) term {
	of := a.term(e.Of, receiver{})
	at := fieldOf(e, of.typ)
	return term{typ: of.typ.Of[at], eval: func(r *Run) []byte {
		if fields := r.split(of); at < len(fields) {
			return fields[at]
		}
		return nil
	}}
}

func (r *Run) split(t term) [][]byte {
	value := t.eval(r)
	r.spend(len(value))
	return split(t.typ, value)
}

func fieldOf(e *parse.Field, t *types.Type) int {
	at := slices.Index(t.Fields, e.Name)
	switch {
	case t.Kind != types.KindUDT:
		refuse("Invalid field selection: %s of type %s is not a user type", e.Of, t)
	case at < 0:
		refuse("%s of type %s has no field %s", e.Of, t, e.Name)
	}
	return at
}

// keyed analyses a set or map of which a part is selected, and returns the receiver of its keys.
func (a *analysis) keyed(e parse.Expr, what string) (term, receiver) {
	of := a.term(e, receiver{})
	switch {
	case !of.typ.IsCollection() && what == "Slice":
		refuse("Invalid slice selection: %s of type %s is not a collection", e, of.typ)
	case !of.typ.IsCollection():
		refuse("Invalid element selection: %s is of type %s is not a collection", e, of.typ)
	case of.typ.Kind == types.KindList:
		refuse("%s selection is only allowed on sets and maps, but %s is a list", what, e)
	}
	return of, receiver{e.String(), of.typ}.part(0)
}

func (a *analysis) element(e *parse.Element) term {
	of, keys := a.keyed(e.Of, "Element")
	key, width := a.term(e.Key, keys).needed("Invalid unset value for element selection on %s", e.Of), len(of.typ.Of)
	entries := a.entries(e.Of, of)
	return term{typ: of.typ.Of[width-1], eval: func(r *Run) []byte {
		wanted := keyOf(r, key, e.Of)
		for entry := range slices.Chunk(entries(r, func() (_, _ []byte) { return wanted, wanted }), width) {
			if r.comparing(keys.typ)(entry[0], wanted) == 0 {
				return entry[width-1]
			}
		}
		return nil
	}}
}

// entries returns how to get the parts of a set or map: at least those whose keys lie between two
// bounds, which are inclusive, and nil if open. Of a column with a cell for each element it gets no
// others, so that the cost of a selector does not depend on the size of the collection. The
// bounds are not asked for if the collection is null.
func (a *analysis) entries(e parse.Expr, of term) func(r *Run, bounds func() (first, last []byte)) [][]byte {
	name, isColumn := e.(*parse.Column)
	if !isColumn || !of.typ.MultiCell() {
		return func(r *Run, _ func() (_, _ []byte)) [][]byte { return r.split(of) }
	}
	c := a.column(name.Name)
	return func(r *Run, bounds func() (first, last []byte)) [][]byte {
		if r.row.virtual != nil {
			return r.split(of)
		}
		cells := r.row.rowOf(c).CellsOf(c.ID)
		if len(cells) == 0 {
			return nil
		}
		pathOf := func(key []byte) []byte {
			if key == nil {
				return nil
			}
			r.work(len(key))
			return record.AppendPath(nil, c.Type.Of[0], key)
		}
		first, last := bounds()
		part := record.Row{Cells: cellsBetween(cells, pathOf(first), pathOf(last))}
		value := part.Value(c.ID, c.Type)
		r.spend(len(value))
		return split(c.Type, value)
	}
}

// cellsBetween returns the cells of a column from one path to another, inclusive; nil is open.
func cellsBetween(cells []record.Cell, first, last []byte) []record.Cell {
	cells = cells[sort.Search(len(cells), func(i int) bool { return bytes.Compare(cells[i].Path, first) >= 0 }):]
	if last == nil {
		return cells
	}
	return cells[:sort.Search(len(cells), func(i int) bool { return bytes.Compare(cells[i].Path, last) > 0 })]
}

func keyOf(r *Run, key term, of parse.Expr) []byte {
	value := key.eval(r)
	if value == nil {
		refuse("Invalid null value for element selection on %s", of)
	}
	return value
}

func (a *analysis) slice(e *parse.Slice) term {
	of, keys := a.keyed(e.Of, "Slice")
	from, to := a.term(e.From, keys), a.term(e.To, keys)
	entries := a.entries(e.Of, of)
	return term{typ: of.typ, eval: func(r *Run) []byte {
		all := entries(r, func() (first, last []byte) {
			if !from.absent(r) {
				first = keyOf(r, from, e.Of)
			}
			if !to.absent(r) {
				last = to.eval(r) // null is refused below, by the first entry that gets there
			}
			return first, last
		})
		var kept [][]byte
		for entry := range slices.Chunk(all, len(of.typ.Of)) {
			if (from.absent(r) || r.comparing(keys.typ)(entry[0], keyOf(r, from, e.Of)) >= 0) &&
				(to.absent(r) || r.comparing(keys.typ)(entry[0], keyOf(r, to, e.Of)) <= 0) {
				kept = append(kept, entry...)
			}
		}
		if all == nil || kept == nil && of.typ.MultiCell() {
			return nil
		}
		return of.typ.Join(kept)
	}}
}

// ofCells is writetime, maxwritetime or ttl. Of a column with a cell for each part, it is a list.
func (a *analysis) ofCells(c *parse.Call) term {
	if len(c.Args) != 1 || !a.selecting {
		refuse("%s takes one column, and is only allowed in the selection clause", c.Name)
	}
	cells, many := a.cells(c.Args[0], c.Name)
	t, of := types.Bigint, func(_ *Run, c *record.Cell) []byte { return types.FromInt64(types.Bigint, c.Timestamp) }
	switch {
	case c.Name == "ttl":
		t, of = types.Int, timeToLive
	case a.base(c.Args[0]).Type.Kind == types.KindCounter:
		of = lastIncrement
	}
	if many = many && c.Name != "maxwritetime"; many {
		t = types.ListOf(t)
	}
	fields := len(a.base(c.Args[0]).Type.Fields)
	return term{typ: t, eval: func(r *Run) []byte {
		var each [][]byte
		all := cells(r)
		for _, cell := range all {
			each = append(each, of(r, &cell))
		}
		switch r.spend(8 * (len(each) + fields)); {
		case each == nil:
			return nil
		case many && fields > 0:
			return t.Join(byField(fields, all, each))
		case many:
			return t.Join(each)
		}
		return slices.MaxFunc(each, t.Compare)
	}}
}

// byField gives each field of a user-defined type what is said of its cell, or null.
func byField(fields int, cells []record.Cell, said [][]byte) [][]byte {
	all := make([][]byte, fields)
	for i := range all {
		if len(cells) > 0 && bytes.Equal(cells[0].Path, record.AppendFieldPath(nil, i)) {
			all[i], cells, said = said[0], cells[1:], said[1:]
		}
	}
	return all
}

func timeToLive(r *Run, c *record.Cell) []byte {
	if c.TTL == 0 {
		return nil
	}
	return types.FromInt64(types.Int, max(c.Expiry-r.Now+r.Lead, 1)) // it was alive when it was read
}

// cells finds those of a column, or of a part of it.
func (a *analysis) cells(e parse.Expr, asker string) (_ func(*Run) []record.Cell, many bool) {
	c := a.base(e)
	if c.IsKey() {
		refuse("Cannot use selection function %s on PRIMARY KEY part %s", asker, c.Name)
	}
	value := a.term(e, receiver{})
	paths, many := a.paths(e, c, value)
	return func(r *Run) []record.Cell {
		all := r.row.rowOf(c).CellsOf(c.ID)
		switch {
		case paths != nil && value.eval(r) == nil:
			return nil
		case paths == nil || !c.Type.MultiCell():
			return all
		}
		first, last := paths(r)
		if last == nil {
			return nil
		}
		return cellsBetween(all, first, last)
	}, many && c.Type.MultiCell()
}

// paths finds where a part of a column lies among its cells, if its value is not null. It is nil for a whole column.
func (a *analysis) paths(e parse.Expr, c *schema.Column, value term) (_ func(*Run) (first, last []byte), many bool) {
	only := func(path []byte) (first, last []byte) { return path, path }
	of := func(key []byte) []byte { return record.AppendPath(nil, c.Type.Of[0], key) }
	switch e := e.(type) {
	case *parse.Field:
		return func(*Run) (_, _ []byte) { return only(record.AppendFieldPath(nil, fieldOf(e, c.Type))) }, false
	case *parse.Element:
		key := a.term(e.Key, into(c).part(0))
		return func(r *Run) (_, _ []byte) { return only(of(key.eval(r))) }, false
	case *parse.Slice:
		return func(r *Run) (_, _ []byte) {
			if parts := r.split(value); len(parts) > 0 {
				return of(parts[0]), of(parts[len(parts)-len(c.Type.Of)])
			}
			return nil, nil
		}, true
	}
	return nil, true
}

// base is the column that an expression is, or is a part of.
func (a *analysis) base(e parse.Expr) *schema.Column {
	of := e
	switch e := e.(type) {
	case *parse.Field:
		of = e.Of
	case *parse.Slice:
		of = e.Of
	case *parse.Element:
		of = e.Of
	}
	c, ok := of.(*parse.Column)
	if !ok {
		refuse("%s is not supported here: name a column, or one of its elements or fields", e)
	}
	return a.column(c.Name)
}
