package plan

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// operation is what a statement does to one column.
type operation func(*edit)

// with is an operation on a value, which does nothing if that is unset.
func with(value term, do func(e *edit, value []byte)) operation {
	return func(e *edit) {
		if !value.absent(e.Run) {
			do(e, value.eval(e.Run))
		}
	}
}

func (a *analysis) assignments(w *Write, all []parse.Assignment) {
	replaced, fields := map[*schema.Column]bool{}, map[[2]string]bool{}
	for _, s := range all {
		c := a.base(s.Target)
		if c.IsKey() {
			refuse("PRIMARY KEY part %s found in SET part", c.Name)
		}
		op, whole := a.assignment(w, c, s)
		before, twice := replaced[c]
		if f, ok := s.Target.(*parse.Field); ok {
			field := [2]string{c.Name, f.Name}
			before, fields[field] = before || fields[field], true
		}
		if twice && (before || whole) {
			check(wire.Syntaxf("Multiple incompatible setting of column %s", c.Name))
		}
		replaced[c] = whole
		w.add(c, op)
	}
}

// assignment also reports whether the column is replaced whole.
func (a *analysis) assignment(w *Write, c *schema.Column, s parse.Assignment) (_ operation, whole bool) {
	what := fmt.Sprintf("operation (%s)", s)
	if !isColumn(s.Target) {
		if _, element := s.Target.(*parse.Element); element && c.Type.Kind == types.KindSet && c.Type.MultiCell() {
			refuse("Invalid %s for set column %s", what, c.Name)
		}
		path, _, to := a.path(w, c, s.Target, what)
		return with(a.term(s.Value, to), func(e *edit, value []byte) { e.put(c, path(e), value) }), false
	}
	b, _ := s.Value.(*parse.Binary)
	switch {
	case w.Counters && (b == nil || !isColumn(b.Right)):
		return a.increment(c, s), false
	case b == nil || !isColumn(b.Left) && !isColumn(b.Right):
		return set(c, a.term(s.Value, into(c))), true
	case isColumn(b.Right) && c.Type.Kind != types.KindList:
		refuse("Invalid %s for non list column %s", what, c.Name)
	case c.Type.Kind == types.KindTuple || c.Type.Kind == types.KindUDT:
		refuse("Invalid %s for tuple column %s", what, c.Name)
	case !c.Type.IsCollection():
		refuse("Invalid %s for non counter column %s", what, c.Name)
	case !c.Type.MultiCell():
		refuse("Invalid %s for frozen collection column %s", what, c.Name)
	case isColumn(b.Right):
		a.plan.Unrepeatable = true
		return with(a.term(b.Left, into(c)), func(e *edit, value []byte) { e.putParts(c, value, prepended) }), false
	case b.Op == '+':
		if c.Type.Kind == types.KindList {
			a.plan.Unrepeatable = true
		}
		return with(a.term(b.Right, into(c)), func(e *edit, value []byte) { e.putParts(c, value, appended) }), false
	}
	return a.subtraction(w, c, b.Right), false
}

func isColumn(e parse.Expr) bool {
	_, ok := e.(*parse.Column)
	return ok
}

// set replaces a column. What a collection had is deleted a microsecond before.
func set(c *schema.Column, value term) operation {
	if !c.Type.MultiCell() {
		return with(value, func(e *edit, value []byte) { e.put(c, nil, value) })
	}
	return with(value, func(e *edit, value []byte) {
		e.put(c, nil, nil)
		e.cells[len(e.cells)-1].Timestamp--
		e.putParts(c, value, assigned)
	})
}

// section is where in a list new elements go.
type section byte

const (
	prepended section = iota + 1
	assigned
	appended
)

// putParts adds a cell for each element or field of a value.
func (e *edit) putParts(c *schema.Column, value []byte, where section) {
	switch parts := split(c.Type, value); c.Type.Kind {
	case types.KindList:
		prefix := slices.Clip(e.listPath(value, where))
		for i, element := range parts {
			e.put(c, binary.BigEndian.AppendUint32(prefix, uint32(i)), element)
		}
	case types.KindSet:
		for _, element := range parts {
			e.put(c, record.AppendPath(nil, c.Type.Of[0], element), []byte{})
		}
	case types.KindMap:
		for entry := range slices.Chunk(parts, 2) {
			e.put(c, record.AppendPath(nil, c.Type.Of[0], entry[0]), entry[1])
		}
	default:
		for i, field := range parts {
			if field != nil {
				e.put(c, record.AppendFieldPath(nil, i), field)
			}
		}
	}
}

// listPath is what the paths of a list's new elements begin with: their section, a time, and what
// tells two writes of that time apart. Those of an assignment follow from the request alone,
// so a driver that sends it again doubles nothing. A conditional write has a new timestamp anyway.
func (e *edit) listPath(value []byte, where section) []byte {
	at, unique := e.timestamp, crc32.ChecksumIEEE(value)
	if where != assigned || e.snapshot != nil {
		at, unique = e.nextListPosition()
	}
	if where == prepended {
		at, unique = ^at, ^unique
	}
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64([]byte{byte(where)}, uint64(at)), unique)
}

// nextListPosition is after those of earlier writes. Conditional ones are ordered by their
// timestamps, not by their coordinators' clocks, and within one by a count.
func (e *edit) nextListPosition() (at int64, unique uint32) {
	if e.snapshot != nil {
		e.snapshot.listChanges++
		return e.timestamp, e.snapshot.listChanges
	}
	random := e.Functions.UUID()
	return must(e.store.Tick()), binary.BigEndian.Uint32(random[:])
}

func (a *analysis) subtraction(w *Write, c *schema.Column, what parse.Expr) operation {
	t := c.Type.Of[0]
	if c.Type.Kind == types.KindMap && !fits(what, types.SetOf(t)) {
		refuse("Value for a map substraction has to be a set, but was: '%s'", what) // the spelling is Cassandra's
	}
	if c.Type.Kind != types.KindList {
		keys := a.term(what, receiver{c.Name, types.SetOf(t)})
		return with(keys, func(e *edit, value []byte) {
			for _, key := range split(keys.typ, value) {
				e.put(c, record.AppendPath(nil, t, key), nil)
			}
		})
	}
	w.Reads = true
	return with(a.term(what, into(c)), func(e *edit, value []byte) {
		gone := split(c.Type, value)
		compare := e.comparing(t)
		slices.SortFunc(gone, compare)
		for _, cell := range e.elements(c) {
			e.spend(1)
			if _, found := slices.BinarySearchFunc(gone, cell.Value, compare); found {
				e.put(c, slices.Clone(cell.Path), nil)
			}
		}
	})
}

// removal is a column, element or field after DELETE.
func (a *analysis) removal(w *Write, target parse.Expr) {
	c := a.base(target)
	if c.IsKey() {
		refuse("Invalid identifier %s for deletion (should not be a PRIMARY KEY part)", c.Name)
	}
	a.step(0)
	switch _, field := target.(*parse.Field); {
	case isColumn(target):
		w.add(c, func(e *edit) { e.put(c, nil, nil) })
		return
	case field && c.Type.Kind != types.KindUDT:
		refuse("Invalid field deletion operation for non-UDT column %s", c.Name)
	case field && !c.Type.MultiCell():
		refuse("Frozen UDT column %s does not support field deletions", c.Name)
	}
	path, key, _ := a.path(w, c, target, "deletion operation")
	optional := c.Type.Kind == types.KindList || c.Type.Kind == types.KindSet
	w.add(c, func(e *edit) {
		if !optional || !key.absent(e.Run) {
			e.put(c, path(e), nil)
		}
	})
}

// path finds the cell of an element or field, the element's key, and the receiver of its value.
func (a *analysis) path(w *Write, c *schema.Column, target parse.Expr, what string) (func(*edit) []byte, term, receiver) {
	element, ok := target.(*parse.Element)
	switch {
	case !ok:
		path, to := fieldPath(c, target.(*parse.Field).Name, what)
		return path, term{}, to
	case !c.Type.IsCollection():
		refuse("Invalid %s for non collection column %s", what, c.Name)
	case !c.Type.MultiCell():
		refuse("Invalid %s for frozen collection column %s", what, c.Name)
	case c.Type.Kind == types.KindList:
		w.Reads = true
		a.plan.Unrepeatable = true
		index := a.term(element.Key, receiver{"idx(" + c.Name + ")", types.Int}).needed("Invalid unset value for list index")
		return func(e *edit) []byte { return e.pathAt(c, index.eval(e.Run)) }, index, into(c).part(1)
	}
	key := a.term(element.Key, into(c).part(0)).needed("Invalid unset map key")
	return func(e *edit) []byte {
		value := key.eval(e.Run)
		switch {
		case value == nil && c.Type.Kind == types.KindSet:
			refuse("Invalid null set element")
		case value == nil:
			refuse("Invalid null map key")
		}
		return record.AppendPath(nil, key.typ, value)
	}, key, into(c).part(1)
}

func fieldPath(c *schema.Column, name, what string) (func(*edit) []byte, receiver) {
	at := slices.Index(c.Type.Fields, name)
	switch {
	case c.Type.Kind != types.KindUDT:
		refuse("Invalid %s for non-UDT column %s", what, c.Name)
	case !c.Type.MultiCell():
		refuse("Invalid %s for frozen UDT column %s", what, c.Name)
	case at < 0:
		refuse("UDT column %s does not have a field named %s", c.Name, name)
	}
	path := record.AppendFieldPath(nil, at)
	return func(*edit) []byte { return path }, into(c).part(at)
}

func (e *edit) pathAt(c *schema.Column, index []byte) []byte {
	if len(index) == 0 {
		refuse("Invalid null value for list index")
	}
	i, list := int(types.Int64(index)), e.elements(c)
	switch {
	case len(list) == 0 && e.write.Verb == Delete:
		refuse("Attempted to delete an element from a list which is null")
	case len(list) == 0:
		refuse("Attempted to set an element on a list which is null")
	case i < 0 || i >= len(list):
		refuse("List index %d out of bound, list has size %d", i, len(list))
	}
	return slices.Clone(list[i].Path) // or each operation would keep its own copy of the whole list alive
}
