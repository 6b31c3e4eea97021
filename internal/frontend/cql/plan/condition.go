package plan

import (
	"cmp"
	"slices"

	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// ifClause is the IF of a statement. It has one of three forms.
type ifClause struct {
	exists, notExists bool
	regular, static   []*condition
}

func (c *ifClause) given() bool {
	return c.exists || c.notExists || c.regular != nil || c.static != nil
}

// condition compares a column, or an element or field of one. Unlike a relation of WHERE, it can
// ask for null, and compare whole collections.
type condition struct {
	column *schema.Column
	key    term        // of an element
	field  int         // of a user-defined type; wholeValue for a column or an element
	typ    *types.Type // of what is compared
	op     parse.Op

	operands []term // the choices of IN, or else one
	list     term   // IN ?
}

const (
	wholeValue      = -1
	unsetOperand    = "Invalid 'unset' value in condition"
	customTimestamp = "Cannot provide custom timestamp for conditional updates"
)

func (a *analysis) conditions(w *Write, p parse.Conditions) {
	w.ifClause.exists = p.Exists
	for _, relation := range p.Columns {
		c := a.condition(relation)
		switch c.column.Role {
		case schema.Regular:
			w.ifClause.regular = append(w.ifClause.regular, c)
		case schema.Static:
			w.ifClause.static = append(w.ifClause.static, c)
		default:
			refuse("PRIMARY KEY column '%s' cannot have IF conditions", c.column.Name)
		}
	}
}

func (a *analysis) condition(p parse.Relation) *condition {
	c := &condition{column: a.base(p.Left), field: wholeValue, op: p.Op}
	if c.column.Type.Kind == types.KindCounter {
		refuse("Conditions on counters are not supported")
	}
	left := into(c.column)
	switch part := p.Left.(type) {
	case *parse.Element:
		left = a.comparedElement(c, part)
	case *parse.Field:
		left = comparedField(c, part)
	}
	c.typ = left.typ
	to := operandOf(left, p.Op)

	operands := []parse.Expr{p.Right}
	if p.Op == parse.In || p.Op == parse.NotIn {
		choices, written := p.Right.(*parse.Tuple)
		if !written {
			c.list = a.term(p.Right, receiver{"in(" + to.name + ")", types.ListOf(to.typ)}).needed(unsetOperand)
			return c
		}
		operands = choices.Elements
	}
	for _, e := range operands {
		c.operands = append(c.operands, a.term(e, to).needed(unsetOperand))
	}
	return c
}

func (a *analysis) comparedElement(c *condition, e *parse.Element) receiver {
	column := into(c.column)
	switch column.typ.Kind {
	case types.KindList:
		c.key = a.term(e.Key, receiver{"idx(" + column.name + ")", types.Int})
	case types.KindMap:
		c.key = a.term(e.Key, column.part(0))
	case types.KindSet:
		refuse("Invalid element access syntax for set column %s", column.name)
	default:
		refuse("Invalid element access syntax for non-collection column %s", column.name)
	}
	c.key = c.key.needed(unsetOperand)
	return column.part(1)
}

func comparedField(c *condition, e *parse.Field) receiver {
	c.field = slices.Index(c.column.Type.Fields, e.Name)
	if c.field < 0 {
		refuse("Unknown field %s for column %s", e.Name, c.column.Name)
	}
	return into(c.column).part(c.field)
}

// operandOf returns the receiver of what an operator compares a value with.
func operandOf(left receiver, op parse.Op) receiver {
	switch t := left.typ; {
	case op == parse.ContainsKey && t.Kind != types.KindMap:
		refuse("Cannot use CONTAINS KEY on non-map column %s", left.name)
	case op == parse.ContainsKey:
		return left.part(0)
	case op == parse.Contains && !t.IsCollection():
		refuse("Cannot use CONTAINS on non-collection column %s", left.name)
	case op == parse.Contains:
		return left.part(1)
	case testsEquality(op):
	case t.Kind == types.KindDuration:
		refuse("Slice conditions ( %s ) are not supported on durations", op)
	case t.Has(types.KindDuration):
		what := map[types.Kind]string{types.KindTuple: "tuples", types.KindUDT: "UDTs"}[t.Kind]
		refuse("Slice conditions are not supported on %s containing durations", cmp.Or(what, "collections"))
	}
	return left
}

func testsEquality(op parse.Op) bool {
	return op == parse.Equal || op == parse.NotEqual || op == parse.In || op == parse.NotIn
}

// checkConditional refuses what does not go with an IF clause.
func (a *analysis) checkConditional(w *Write) {
	a.plan.Conditional = true
	switch {
	case w.Counters:
		refuse("Conditional updates are not supported on counter tables")
	case w.timestamp.eval != nil:
		refuse(customTimestamp)
	case w.rows || w.Verb != Delete:
	case w.regular != nil || w.static == nil:
		refuse("DELETE statements must restrict all PRIMARY KEY columns with equality relations in order to delete non static columns")
	case w.ifClause.regular != nil:
		refuse("DELETE statements must restrict all PRIMARY KEY columns with equality relations in order to use IF condition on non static columns")
	}
}

func (a *analysis) checkConditionalBatch(b *parse.Batch) {
	if b.Using.Timestamp != nil {
		refuse("Cannot provide custom timestamp for conditional BATCH")
	}
	for _, w := range a.plan.Writes {
		checkSameTable(a.plan.Writes[0].Table, w.Table)
	}
}

func checkSameTable(a, b *schema.TableView) {
	if a.Identity() != b.Identity() {
		refuse("Batch with conditions cannot span multiple tables")
	}
}

// comparison is a condition with the values of a request.
type comparison struct {
	*condition
	key      []byte
	operands [][]byte // nil is null
}

// bind refuses bad operands at once, whatever is stored, so that they cost no round of Paxos.
func (c *condition) bind(r *Run) comparison {
	b := comparison{condition: c, operands: evalAll(r, c.operands)}
	if c.key.eval != nil {
		b.key = c.key.eval(r)
		checkElementKey(c.column.Type, b.key)
	}
	if c.list.eval != nil {
		list := c.list.eval(r)
		if list == nil {
			refuse("Invalid null list in IN condition")
		}
		b.operands = split(c.list.typ, list)
	}
	for i, operand := range b.operands {
		if operand == nil && !testsEquality(c.op) {
			refuse(`Invalid comparison with null for operator "%s"`, c.op)
		}
		if operand == nil || !c.comparesElementCells() || len(split(c.typ, operand)) > 0 {
			continue
		}
		if !testsEquality(c.op) {
			refuse(`Invalid comparison with an empty %s for operator "%s"`, c.typ.Kind, c.op)
		}
		b.operands[i] = nil // an empty collection has no cells, and so is null
	}
	return b
}

// comparesElementCells reports whether the operands stand for a whole collection that is not frozen.
func (c *condition) comparesElementCells() bool {
	whole := c.key.eval == nil && c.op != parse.Contains && c.op != parse.ContainsKey
	return whole && c.column.Type.IsCollection() && c.column.Type.MultiCell()
}

func checkElementKey(collection *types.Type, key []byte) {
	isList := collection.Kind == types.KindList
	switch {
	case key == nil, isList && len(key) == 0:
		refuse("Invalid null value for %s element access", collection.Kind)
	case isList && types.Int64(key) < 0:
		refuse("Invalid negative list index %d", types.Int64(key))
	}
}

// holds reports whether a row meets the condition. All columns of a missing row are null.
func (c *comparison) holds(r *Run, row *source) bool {
	stored := c.stored(r, row)
	equals := func(operand []byte) bool {
		if stored == nil || operand == nil {
			return stored == nil && operand == nil
		}
		return r.comparing(c.typ)(stored, operand) == 0
	}
	switch c.op {
	case parse.Equal, parse.In:
		return slices.ContainsFunc(c.operands, equals)
	case parse.NotEqual, parse.NotIn:
		return !slices.ContainsFunc(c.operands, equals)
	}
	r.work(len(stored))
	return schema.Condition{Op: operators[c.op], Values: c.operands}.Holds(c.typ, stored)
}

// stored returns what the condition compares in a row.
func (c *comparison) stored(r *Run, row *source) []byte {
	value := row.value(c.column)
	r.work(len(value))
	if c.key == nil && c.field == wholeValue {
		return value
	}
	t := c.column.Type
	parts := split(t, value)
	at := c.field
	switch t.Kind {
	case types.KindList:
		at = int(types.Int64(c.key))
	case types.KindMap:
		compare := r.comparing(t.Of[0])
		for entry := range slices.Chunk(parts, 2) {
			if compare(entry[0], c.key) == 0 {
				return entry[1]
			}
		}
		return nil
	}
	if at >= len(parts) {
		return nil
	}
	return parts[at]
}
