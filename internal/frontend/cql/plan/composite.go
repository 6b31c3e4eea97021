package plan

import (
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// composite analyses the literal of a collection, a tuple or a user-defined type.
func (a *analysis) composite(e parse.Expr, to receiver) term {
	kind, parts := a.partsOf(e, to)
	switch {
	case kind == types.KindTuple && len(parts) == 1 && !to.is(kind):
		return a.term(parts[0], to) // parentheses
	case to.typ == nil:
		return a.inferred(e, kind, parts, to.name)
	case !to.is(kind) && kind == types.KindList:
		refuse("Unexpected receiver type '%s'; only list and vector are expected: %s takes no list", to.typ, to.name)
	case !to.is(kind) && kind == types.KindTuple:
		refuse("Invalid tuple type literal for %s of type %s", to.name, to.typ)
	case !to.is(kind):
		refuse("Invalid %s literal for %s of type %s", kindName(kind), to.name, to.typ)
	case kind == types.KindTuple && len(parts) > len(to.typ.Of):
		refuse("Invalid tuple literal for %s: too many elements. Type %s expects %d but got %d", to.name, to.typ, len(to.typ.Of), len(parts))
	}
	terms := make([]term, len(parts))
	for i, part := range parts {
		if loose(part) && !fits(part, to.typ.Part(i)) {
			refuse("Invalid %s literal for %s: %s is not of type %s", kindName(kind), to.name, partName(to.typ, i, part), to.typ.Part(i))
		}
		switch terms[i] = a.term(part, to.part(i)); {
		case kind == types.KindTuple:
			terms[i] = terms[i].needed("Invalid unset value for tuple field number %d", i)
		case kind == types.KindUDT && to.typ.MultiCell():
			terms[i] = terms[i].ifUnset(func() {})
		case kind == types.KindUDT:
			terms[i] = terms[i].needed("Invalid unset value for field '%s' of user defined type %s", to.typ.Fields[i], to.typ.Name)
		}
	}
	return join(to, terms)
}

func kindName(kind types.Kind) string {
	if kind == types.KindUDT {
		return "user type"
	}
	return kind.String()
}

func partName(t *types.Type, i int, e parse.Expr) string {
	switch {
	case t.Kind == types.KindUDT:
		return "field " + t.Fields[i]
	case t.Kind == types.KindTuple:
		return fmt.Sprint("component ", i)
	case t.Kind == types.KindMap && i%2 == 0:
		return "key " + e.String()
	}
	return "value " + e.String()
}

// partsOf takes a literal apart, in the order of types.Type.Join.
func (a *analysis) partsOf(e parse.Expr, to receiver) (_ types.Kind, parts []parse.Expr) {
	switch e := e.(type) {
	case *parse.List:
		return types.KindList, e.Elements
	case *parse.Tuple:
		if to.is(types.KindUDT) && len(e.Elements) > 1 && len(e.Elements) <= len(to.typ.Of) {
			return types.KindUDT, e.Elements
		}
		return types.KindTuple, e.Elements
	case *parse.Braces:
		if e.Values == nil && (len(e.Keys) > 0 || !to.is(types.KindMap)) {
			return types.KindSet, e.Keys
		}
		for i, key := range e.Keys {
			parts = append(parts, key, e.Values[i])
		}
	case *parse.UDT:
		if to.is(types.KindUDT) {
			return types.KindUDT, fieldsOf(e, to.typ)
		}
		if !a.selecting {
			return types.KindUDT, nil
		}
		for i, name := range e.Fields {
			parts = append(parts, &parse.Column{Name: name}, e.Values[i])
		}
	}
	return types.KindMap, parts
}

func fieldsOf(e *parse.UDT, t *types.Type) []parse.Expr {
	var missing parse.Expr = &parse.Null{}
	parts := slices.Repeat([]parse.Expr{missing}, len(t.Fields))
	for i, name := range e.Fields {
		at := slices.Index(t.Fields, name)
		if at < 0 {
			refuse("Unknown field '%s' in value of user defined type %s", name, t.Name)
		}
		if parts[at] != missing {
			refuse("Duplicate field '%s' in value of user defined type %s", name, t.Name)
		}
		parts[at] = e.Values[i]
	}
	return parts
}

// inferred is composite where nothing says which type is wanted: the first parts do.
func (a *analysis) inferred(e parse.Expr, kind types.Kind, parts []parse.Expr, name string) term {
	if len(parts) == 0 {
		receiver{}.known(e)
	}
	distinct := map[types.Kind]int{types.KindList: 1, types.KindSet: 1, types.KindMap: 2, types.KindTuple: len(parts)}[kind]
	t := &types.Type{Kind: kind, Frozen: true, Of: make([]*types.Type, distinct)}
	terms := make([]term, len(parts))
	for _, looseOnes := range []bool{false, true} {
		for i, part := range parts {
			if loose(part) == looseOnes {
				terms[i] = a.term(part, receiver{name, t.Part(i)})
				t.Of[i%distinct] = terms[i].typ.Freeze()
			}
		}
	}
	return join(receiver{name, valid(t, t.Validate())}, terms)
}

func join(to receiver, terms []term) term {
	return term{typ: to.typ, eval: func(r *Run) []byte {
		parts := evalAll(r, terms)
		if to.typ.IsCollection() && slices.ContainsFunc(parts, isNull) {
			refuse("null is not supported inside collections")
		}
		return to.take(to.typ.Join(parts))
	}}
}

func isNull(value []byte) bool { return value == nil }

func evalAll(r *Run, terms []term) [][]byte {
	values := make([][]byte, len(terms))
	for i := range terms {
		values[i] = terms[i].eval(r)
		r.spend(len(values[i]))
	}
	return values
}

// split takes a value apart; null has no parts.
func split(t *types.Type, value []byte) [][]byte {
	if len(value) == 0 {
		return nil
	}
	return valid(t.Split(value))
}
