package plan

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// relation restricts a column, or several clustering columns at once.
type relation struct {
	columns []*schema.Column
	op      schema.Op
	key     term // of a map's entry
	// values are the choices of IN and NOT IN, or else one. If tuple is set, each has all columns.
	values []term
	list   term // IN ?
	tuple  *types.Type

	ofToken, filters bool
}

// notIn is the operator of NOT IN. It exists only in plans: on a clustering column it becomes spans, and as
// a filter the coordinator applies it. So replicas of any release can serve it.
const notIn schema.Op = math.MaxUint8

var operators = map[parse.Op]schema.Op{
	parse.Equal: schema.Equal, parse.In: schema.In, parse.NotIn: notIn, parse.Contains: schema.Contains, parse.ContainsKey: schema.ContainsKey,
	parse.Less: schema.Less, parse.LessOrEqual: schema.LessOrEqual, parse.Greater: schema.Greater, parse.GreaterOrEqual: schema.GreaterOrEqual,
}

func (r *relation) exact() bool  { return r.op == schema.Equal || r.op == schema.In }
func (r *relation) lower() bool  { return r.op == schema.Greater || r.op == schema.GreaterOrEqual }
func (r *relation) upper() bool  { return r.op == schema.Less || r.op == schema.LessOrEqual }
func (r *relation) bound() bool  { return r.lower() || r.upper() }
func (r *relation) slice() bool  { return r.bound() || r.op == notIn }
func (r *relation) strict() bool { return r.op == schema.Less || r.op == schema.Greater }

func (a *analysis) relation(p parse.Relation) *relation {
	op, ok := operators[p.Op]
	if !ok {
		refuse(`Unsupported "%s" relation: %s`, p.Op, p)
	}
	r := &relation{op: op}
	var to receiver
	switch left := p.Left.(type) {
	case *parse.Call:
		to = a.tokenSide(r, left, p)
	case *parse.Tuple:
		to = a.tupleSide(r, left, p)
	case *parse.Element:
		to = a.entrySide(r, left)
	default:
		r.columns = []*schema.Column{a.base(left)}
		to = columnSide(r, p)
	}
	choices := []parse.Expr{p.Right}
	listed := op == schema.In || op == notIn
	if list, written := p.Right.(*parse.Tuple); listed && written {
		choices = list.Elements
		if op == schema.In && len(choices) == 1 {
			r.op = schema.Equal
		}
	} else if listed {
		name, what := "in("+names(r.columns, ",")+")", "column "+to.name
		if r.tuple != nil {
			what = name
		}
		r.list = a.term(p.Right, receiver{name, types.ListOf(to.typ)}).needed("Invalid unset value for %s", what)
		return r
	}
	for _, e := range choices {
		r.values = append(r.values, a.choice(r, e, to))
	}
	return r
}

func (a *analysis) choice(r *relation, e parse.Expr, to receiver) term {
	tuple, written := e.(*parse.Tuple)
	switch {
	case r.tuple == nil:
		return a.term(e, to)
	case !written:
		return a.term(e, to).needed("Invalid unset value for tuple %s", to.name)
	case len(tuple.Elements) != len(r.columns):
		refuse("Expected %d elements in value tuple, but got %d: %s", len(r.columns), len(tuple.Elements), e)
	}
	parts := make([]term, len(r.columns))
	for i, c := range r.columns {
		parts[i] = a.term(tuple.Elements[i], into(c))
	}
	return join(to, parts)
}

func columnSide(r *relation, p parse.Relation) receiver {
	switch c := r.columns[0]; {
	case r.op == schema.ContainsKey && c.Type.Kind != types.KindMap:
		refuse("Cannot use CONTAINS KEY on non-map column %s", c.Name)
	case r.op == schema.ContainsKey:
		return into(c).part(0)
	case r.op == schema.Contains && !c.Type.IsCollection():
		refuse("Cannot use CONTAINS on non-collection column %s", c.Name)
	case r.op == schema.Contains:
		return into(c).part(1)
	case c.Type.MultiCell() && c.Type.IsCollection():
		refuse("Collection column '%s' (%s) cannot be restricted by a '%s' relation", c.Name, c.Type, p.Op)
	case c.Type.MultiCell():
		refuse("Non-frozen UDT column '%s' (%s) cannot be restricted by any relation", c.Name, c.Type)
	case r.bound() && c.Type.Kind == types.KindDuration:
		refuse("Slice restrictions are not supported on duration columns")
	case r.bound() && c.Type.Has(types.KindDuration):
		what := map[types.Kind]string{types.KindTuple: "tuples", types.KindUDT: "UDTs"}[c.Type.Kind]
		refuse("Slice restrictions are not supported on %s containing durations", cmp.Or(what, "collections"))
	}
	return into(r.columns[0])
}

func (a *analysis) entrySide(r *relation, left *parse.Element) receiver {
	c := a.base(left)
	switch {
	case c.Type.Kind == types.KindList:
		refuse("Indexes on list entries (%s[index] = value) are not currently supported.", c.Name)
	case c.Type.Kind != types.KindMap:
		refuse("Column %s cannot be used as a map", c.Name)
	case !c.Type.MultiCell():
		refuse("Map-entry equality predicates on frozen map column %s are not supported", c.Name)
	case r.op != schema.Equal:
		refuse("Only EQ relations are supported on map entries")
	}
	r.columns, r.op, r.key = []*schema.Column{c}, schema.Entry, a.term(left.Key, into(c).part(0))
	return into(c).part(1)
}

func (a *analysis) tupleSide(r *relation, left *parse.Tuple, p parse.Relation) receiver {
	var of []*types.Type
	for i, e := range left.Elements {
		c := a.base(e)
		switch {
		case c.Role != schema.Clustering:
			refuse("Multi-column relations can only be applied to clustering columns but was applied to: %s", c.Name)
		case slices.Contains(r.columns, c):
			refuse(`Column "%s" appeared twice in a relation: %s`, c.Name, p)
		case i > 0 && c.Position != r.columns[i-1].Position+1:
			refuse("Clustering columns must appear in the PRIMARY KEY order in multi-column relations: %s", p)
		case !r.exact() && !r.slice():
			refuse("%s cannot be used for multi-column relations", p.Op)
		}
		r.columns, of = append(r.columns, c), append(of, c.Type)
	}
	r.tuple = types.TupleOf(of...)
	return receiver{"(" + names(r.columns, ",") + ")", r.tuple}
}

func (a *analysis) tokenSide(r *relation, left *parse.Call, p parse.Relation) receiver {
	for _, e := range left.Args {
		r.columns = append(r.columns, a.base(e))
	}
	switch {
	case slices.ContainsFunc(a.partition, func(c *schema.Column) bool { return !slices.Contains(r.columns, c) }):
		refuse("The token() function must be applied to all partition key components or none of them")
	case slices.ContainsFunc(r.columns, func(c *schema.Column) bool { return c.Role != schema.Partition }):
		refuse("The token() function must contains only partition key components")
	case len(r.columns) > len(a.partition):
		refuse("The token() function contains duplicate partition key components")
	case !slices.Equal(r.columns, a.partition):
		refuse("The token function arguments must be in the partition key order: %s", names(a.partition, ", "))
	case r.op != schema.Equal && !r.bound():
		refuse("%s cannot be used with the token function", p.Op)
	}
	r.ofToken = true
	return receiver{"partition key token", types.Bigint}
}

// checkBeside refuses two relations on one column that do not go together.
func (r *relation) checkBeside(o *relation) {
	var both []*schema.Column
	for _, c := range r.columns {
		if slices.Contains(o.columns, c) {
			both = append(both, c)
		}
	}
	if both == nil {
		return
	}
	switch name := names(both, " ,"); { // the spacing is Cassandra's
	case r.op == schema.Equal:
		refuse("%s cannot be restricted by more than one relation if it includes an Equal", name)
	case r.op == schema.In:
		refuse("%s cannot be restricted by more than one relation if it includes a IN", name)
	case r.ofToken && !o.bound():
		refuse(`Columns "%s" cannot be restricted by both an equality and an inequality relation`, name)
	case r.slice() && !o.slice():
		refuse(`Column "%s" cannot be restricted by both an equality and an inequality relation`, name)
	case r.slice() && r.columns[0] != o.columns[0]:
		refuse(`Column "%s" cannot be restricted by two inequalities not starting with the same column`, name)
	case r.lower() && o.lower():
		refuse("More than one restriction was found for the start bound on %s", name)
	case r.upper() && o.upper():
		refuse("More than one restriction was found for the end bound on %s", name)
	case !r.slice() && (o.exact() || o.slice()):
		refuse("Collection column %s can only be restricted by CONTAINS, CONTAINS KEY, or map-entry equality", name)
	}
}

// choices returns the relation's values in order, each once. None is null.
func (r *relation) choices(run *Run) [][]byte {
	values, t := evalAll(run, r.values), cmp.Or(r.tuple, r.columns[0].Type)
	if r.list.eval != nil {
		switch list := r.list.eval(run); {
		case list != nil:
			values = split(r.list.typ, list)
		case r.tuple != nil:
			refuse("Invalid null value for IN restriction")
		default:
			refuse("Invalid null value for column %s", r.columns[0].Name)
		}
	}
	checkChoices(len(values))
	for _, v := range values {
		if v == nil && r.filters {
			refuse("Unsupported null value for column %s", r.columns[0].Name)
		}
		notNull(v, r.columns[0])
	}
	compare := run.comparing(t)
	slices.SortFunc(values, func(a, b []byte) int { return cmp.Or(compare(a, b), bytes.Compare(a, b)) }) // 1.0 and 1.00 are two partitions
	return slices.CompactFunc(values, bytes.Equal)
}

// parts takes a choice apart: a value for each column.
func (r *relation) parts(choice []byte) [][]byte {
	if r.tuple == nil {
		return [][]byte{choice}
	}
	parts := make([][]byte, len(r.columns))
	copy(parts, split(r.tuple, choice))
	for i, c := range r.columns {
		if parts[i] == nil && r.op == schema.Equal {
			refuse("Invalid null value for column %s", c.Name)
		}
		notNull(parts[i], c)
	}
	return parts
}

func notNull(value []byte, c *schema.Column) []byte {
	if value == nil {
		refuse("Invalid null value in condition for column %s", c.Name)
	}
	return value
}

// asFilter gives the relation a filter's words for null and unset.
func (r *relation) asFilter() *relation {
	const unset = "Unsupported unset %s for column %s"
	what := "value"
	if r.filters = true; r.op == schema.Entry {
		what, r.key = "map value", r.key.needed(unset, "map key", r.columns[0].Name)
	}
	for i, v := range r.values {
		r.values[i] = v.needed(unset, what, r.columns[0].Name)
	}
	return r
}

// conditions returns the relation as a filter.
func (r *relation) conditions(run *Run) (all []schema.Condition) {
	if r.op == schema.Entry {
		key, value := r.key.eval(run), r.values[0].eval(run)
		switch {
		case key == nil:
			refuse("Unsupported null map key for column %s", r.columns[0].Name)
		case value == nil:
			refuse("Unsupported null map value for column %s", r.columns[0].Name)
		}
		return []schema.Condition{{Column: r.columns[0].ID, Op: r.op, Key: slices.Clone(key), Values: [][]byte{slices.Clone(value)}}}
	}
	c := schema.Condition{Column: r.columns[0].ID, Op: r.op, Values: r.choices(run)}
	for i, v := range c.Values {
		c.Values[i] = slices.Clone(v) // a slow replica may be asked after the request has gone
	}
	if r.tuple == nil {
		return []schema.Condition{c}
	}
	for i, part := range r.parts(c.Values[0]) {
		all = append(all, schema.Condition{Column: r.columns[i].ID, Op: r.op, Values: [][]byte{part}})
	}
	return all
}
