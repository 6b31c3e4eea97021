package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/dunlindb/dunlin/internal/frontend/cql/define"
	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// term is an expression with a type, ready to be evaluated. The zero term is one that was left out.
type term struct {
	typ    *types.Type
	eval   func(*Run) []byte
	unset  func(*Run) bool // nil: it cannot be. If it is, eval refuses.
	marker *parse.Marker   // if it is no more than that
}

// absent reports whether the statement or the request has left the term out.
func (t *term) absent(r *Run) bool { return t.eval == nil || t.unset != nil && t.unset(r) }

// needed is the term with other words for that it is unset.
func (t term) needed(format string, args ...any) term {
	return t.ifUnset(func() { refuse(format, args...) })
}

// ifUnset is the term that calls a function when it is unset, and then is null.
func (t term) ifUnset(do func()) term {
	if eval, unset := t.eval, t.unset; unset != nil {
		t.eval = func(r *Run) []byte {
			if unset(r) {
				do()
				return nil
			}
			return eval(r)
		}
	}
	return t
}

func constant(t *types.Type, value []byte) term {
	return term{typ: t, eval: func(*Run) []byte { return value }}
}

// receiver is what a value is for: it names markers, and is named in errors. Without a type it takes any.
type receiver struct {
	name string
	typ  *types.Type
}

func into(c *schema.Column) receiver { return receiver{c.Name, c.Type} }

// part is the receiver of the i-th of the parts that types.Type.Split returns.
func (to receiver) part(i int) receiver {
	switch t := to.typ; {
	case t.Kind == types.KindUDT:
		return receiver{to.name + "." + t.Fields[i], t.Of[i]}
	case t.Kind == types.KindTuple:
		return receiver{fmt.Sprintf("%s[%d]", to.name, i), t.Of[i]}
	case t.Kind == types.KindMap && i%2 == 0:
		return receiver{"key(" + to.name + ")", t.Of[0]}
	}
	return receiver{"value(" + to.name + ")", to.typ.Part(i)}
}

func (to receiver) is(kind types.Kind) bool { return to.typ != nil && to.typ.Kind == kind }

// term analyses an expression. Its values are valid ones of the receiver's type.
func (a *analysis) term(e parse.Expr, to receiver) term {
	a.step(len(to.name))
	switch e := e.(type) {
	case nil:
		return term{}
	case *parse.Null:
		return constant(to.known(e), nil)
	case *parse.Marker:
		return a.marker(e, to)
	case *parse.Literal:
		return literal(e, to)
	case *parse.List, *parse.Braces, *parse.Tuple, *parse.UDT:
		return a.composite(e, to)
	}
	return assign(e, a.typed(e, to), to)
}

// typed analyses the expressions that have a type of their own. The receiver only helps to choose.
func (a *analysis) typed(e parse.Expr, to receiver) term {
	switch e := e.(type) {
	case *parse.Column:
		return a.selected(a.column(e.Name))
	case *parse.Field:
		return a.field(e)
	case *parse.Element:
		return a.element(e)
	case *parse.Slice:
		return a.slice(e)
	case *parse.Hint:
		return a.hinted(e, receiver{to.name, a.written(e.Type)})
	case *parse.Cast:
		return a.cast(e)
	case *parse.Binary:
		return a.binary(e, to)
	case *parse.Negation:
		return a.negation(e, to)
	}
	return a.call(e.(*parse.Call), to)
}

func (a *analysis) hinted(e *parse.Hint, to receiver) term {
	c, _ := e.Expr.(*parse.Column)
	l, _ := e.Expr.(*parse.Literal)
	switch wrong := c != nil && !to.typ.Accepts(a.column(c.Name).Type) || l != nil && !fits(l, to.typ); {
	case wrong && a.selecting:
		refuse("Cannot assign value %[1]s to %[1]s of type %s", e, to.typ)
	case wrong:
		refuse("Cannot cast value %s to type %s", e.Expr, to.typ)
	}
	return a.term(e.Expr, to)
}

// written is a type that the statement spells out.
func (a *analysis) written(w *parse.Type) *types.Type {
	t := must(define.Type(w, a.table.Keyspace, a.view))
	a.step(sizeOf(t))
	return t
}

func (to receiver) known(e parse.Expr) *types.Type {
	if to.typ == nil {
		refuse("Cannot infer type for term %s in selection clause (try using a cast to force a type)", e)
	}
	return to.typ
}

func assign(e parse.Expr, t term, to receiver) term {
	if to.typ == nil || to.typ.Equal(t.typ) {
		return t
	}
	if !to.typ.Accepts(t.typ) {
		if call, ok := e.(*parse.Call); ok {
			refuse("Type error: cannot assign result of function system.%s (type %s) to %s (type %s)", call.Name, t.typ, to.name, to.typ)
		}
		refuse("Cannot assign value %s to %s of type %s", e, to.name, to.typ)
	}
	return term{typ: to.typ, unset: t.unset, eval: func(r *Run) []byte {
		value := t.eval(r)
		r.work(len(value))
		return to.take(value)
	}}
}

// take checks a value, and puts sets and maps in order.
func (to receiver) take(value []byte) []byte {
	if value == nil {
		return nil
	}
	value, err := to.typ.Normalize(value)
	if err != nil {
		refuse("Invalid value for %s of type %s: %v", to.name, to.typ, err)
	}
	return value
}

func (a *analysis) marker(m *parse.Marker, to receiver) term {
	a.plan.Markers[m.Index] = a.describe(cmp.Or(m.Name, to.name), to.known(m))
	unset := func(r *Run) bool { return r.Values[m.Index].Unset }
	return term{typ: to.typ, marker: m, unset: unset, eval: func(r *Run) []byte {
		if unset(r) {
			refuse("Invalid unset value for column %s", to.name)
		}
		r.reserve(len(r.Values[m.Index].Bytes))
		return to.take(r.Values[m.Index].Bytes)
	}}
}

func literal(l *parse.Literal, to receiver) term {
	t := to.typ
	if t == nil {
		t = natural(l)
	}
	if !spells(l.Kind, t) {
		refuse(`Invalid %s constant (%s) for "%s" of type %s`, l.Kind, l.Text, to.name, t)
	}
	if t.Kind == types.KindTimestamp && strings.EqualFold(l.Text, "now") {
		return term{typ: t, eval: func(r *Run) []byte { return types.FromInt64(t, r.Functions.Now().UnixMilli()) }}
	}
	return constant(t, valid(t.Parse(l.Text)))
}

// spells reports whether values of a type may be written as a kind of literal.
func spells(kind parse.Kind, t *types.Type) bool {
	ofTime := t.IsCalendar() || t.Kind == types.KindTime || t.Kind == types.KindDuration
	switch kind {
	case parse.String:
		return t.IsText() || t.Kind == types.KindInet || ofTime
	case parse.Integer:
		return t.IsNumber() || ofTime
	case parse.Float:
		return t.IsNumber() && !t.IsInteger()
	case parse.Boolean:
		return t.Kind == types.KindBoolean
	case parse.UUID:
		return t.Kind == types.KindUUID || t.Kind == types.KindTimeUUID
	case parse.Hex:
		return t.Kind == types.KindBlob
	}
	return t.Kind == types.KindDuration
}

// natural is the type of a literal for which nothing asks another.
func natural(l *parse.Literal) *types.Type {
	if l.Kind == parse.Integer {
		switch n, err := strconv.ParseInt(l.Text, 10, 64); {
		case err != nil:
			return types.Varint
		case n != int64(int32(n)):
			return types.Bigint
		}
	}
	all := []*types.Type{types.Text, types.Int, types.Double, types.Boolean, types.UUID, types.Blob, types.Duration}
	return all[slices.IndexFunc(all, func(t *types.Type) bool { return spells(l.Kind, t) })]
}

// loose reports whether an expression takes its type from where it stands.
func loose(e parse.Expr) bool {
	switch e := e.(type) {
	case *parse.Literal, *parse.Null, *parse.Marker, *parse.List, *parse.Braces, *parse.UDT:
		return true
	case *parse.Tuple:
		return len(e.Elements) != 1 || loose(e.Elements[0])
	case *parse.Negation:
		return loose(e.Expr)
	case *parse.Binary:
		return loose(e.Right) && loose(e.Left)
	case *parse.Call:
		return e.Name == "from_json" || e.Name == "fromjson"
	}
	return false
}

// fits reports whether a loose expression may have a type, at a glance.
func fits(e parse.Expr, t *types.Type) bool {
	switch e := e.(type) {
	case *parse.Literal:
		return spells(e.Kind, t)
	case *parse.List:
		return t.Kind == types.KindList
	case *parse.Braces:
		return t.Kind == types.KindSet && e.Values == nil || t.Kind == types.KindMap && len(e.Values) == len(e.Keys)
	case *parse.UDT:
		return t.Kind == types.KindUDT
	case *parse.Tuple:
		return t.Kind == types.KindTuple || len(e.Elements) == 1 && fits(e.Elements[0], t)
	case *parse.Negation:
		return t.IsNumber() && fits(e.Expr, t)
	case *parse.Binary:
		return fits(e.Left, t) && (t.IsCalendar() || fits(e.Right, t))
	}
	return true
}
