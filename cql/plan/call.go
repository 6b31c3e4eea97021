package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/cql/function"
	"github.com/dunlindb/dunlin/cql/parse"
	"github.com/dunlindb/dunlin/cql/wire"
	"github.com/dunlindb/dunlin/token"
	"github.com/dunlindb/dunlin/types"
)

// aggregate is a call of a function over all rows of a group.
type aggregate struct {
	function *function.Function
	argument term
}

func (a *analysis) call(c *parse.Call, to receiver) term {
	switch {
	case c.Keyspace != "" && c.Keyspace != "system":
		refuse("Unknown function %s.%s called: Dunlin has no user-defined functions", c.Keyspace, c.Name)
	case c.Name == "token":
		return a.token(c)
	case c.Name == "writetime", c.Name == "maxwritetime", c.Name == "ttl":
		return a.ofCells(c)
	case c.Star:
		c = &parse.Call{Name: "count", Args: []parse.Expr{&parse.Literal{Kind: parse.Boolean, Text: "true"}}}
	case !function.Known(c.Name):
		refuse("Unknown function %s called", c.Name)
	}
	before := len(a.aggregates)
	f, args := a.resolve(c, to)
	switch {
	case f.Name == "to_json":
		return apply(f, forJSON(args[0]))
	case f.Aggregate == nil:
		return apply(f, args...)
	case !a.selecting:
		refuse("Aggregation function are not supported in the where clause")
	case len(a.aggregates) > before:
		refuse("aggregate functions cannot be used as arguments of aggregate functions")
	}
	a.aggregates = append(a.aggregates, aggregate{f, args[0]})
	return term{typ: f.Returns, eval: func(r *Run) []byte { return r.aggregates[before].Result() }}
}

// resolve finds which of the functions of a name is meant. Each argument is analysed once.
func (a *analysis) resolve(c *parse.Call, to receiver) (*function.Function, []term) {
	args, known := make([]term, len(c.Args)), make([]*types.Type, len(c.Args))
	name := func(i int) string { return fmt.Sprintf("arg%d(system.%s)", i, c.Name) }
	var all []*function.Function
	for _, looseOnes := range []bool{false, true} { // a function of any type needs to be told one
		for i, e := range c.Args {
			if loose(e) == looseOnes {
				args[i] = a.term(e, receiver{name: name(i)})
				known[i] = args[i].typ
			}
		}
		if all = function.Overloads(c.Name, known, to.typ); len(all) > 0 {
			break
		}
	}
	f := choose(c, all, known, to.typ)
	for i, e := range c.Args {
		if to := (receiver{name(i), f.Args[i]}); known[i] == nil {
			args[i] = a.term(e, to)
		} else {
			args[i] = assign(e, args[i], to)
		}
	}
	return f, args
}

func choose(c *parse.Call, all []*function.Function, known []*types.Type, want *types.Type) (best *function.Function) {
	most, tie := 0, false
	for _, f := range all {
		switch n := score(f, c.Args, known, want); {
		case n > most:
			best, most, tie = f, n, false
		case n == most:
			tie = true
		}
	}
	switch {
	case len(all) == 1 && len(all[0].Args) != len(c.Args):
		refuse("Invalid number of arguments in call to function system.%s: %d required but %d provided", c.Name, len(all[0].Args), len(c.Args))
	case len(all) == 0 && loose(c) && want == nil:
		refuse("%s() cannot be used in the selection clause of a SELECT statement", c.Name)
	case best == nil:
		refuse("Invalid call to function system.%s, none of its type signatures match %s%s", c.Name, c, signatures(all))
	case tie:
		refuse("Ambiguous call to function system.%s%s: use type casts to disambiguate", c.Name, signatures(all))
	}
	return best
}

func signatures(all []*function.Function) string {
	var each []string
	for _, f := range all {
		each = append(each, fmt.Sprintf("(%s) -> %s", strings.Join(argumentTypes(f), ", "), f.Returns))
	}
	if len(each) == 0 {
		return ""
	}
	return " (known type signatures: " + strings.Join(each, ", ") + ")"
}

func argumentTypes(f *function.Function) (all []string) {
	for _, t := range f.Args {
		all = append(all, t.String())
	}
	return all
}

// score says how well a function suits a call; 0: not at all.
func score(f *function.Function, args []parse.Expr, known []*types.Type, want *types.Type) int {
	const possible, timestamp, literal, wanted, exact = 1, 1, 4, 16, 32 // each outweighs those before
	if len(f.Args) != len(args) {
		return 0
	}
	n := possible
	if want != nil && want.Kind == f.Returns.Kind {
		n += wanted
	}
	for i, t := range f.Args {
		switch l, _ := args[i].(*parse.Literal); {
		case known[i] != nil && !t.Accepts(known[i]), known[i] == nil && !fits(args[i], t):
			return 0
		case known[i] != nil && known[i].Kind == t.Kind:
			n += exact
		case l != nil && natural(l).Kind == t.Kind:
			n += literal
		case t.Kind == types.KindTimestamp:
			n += timestamp
		}
	}
	return n
}

func apply(f *function.Function, args ...term) term {
	return term{typ: f.Returns, eval: func(r *Run) []byte {
		value, err := f.Call(r.Functions, evalAll(r, args))
		checkCall(f, err)
		return value
	}}
}

func checkCall(f *function.Function, err error) {
	if _, told := err.(*wire.Error); err != nil && !told {
		failure := wire.Errorf(wire.CodeFunctionFailure, "execution of 'system.%s' failed: %v", f.Name, err)
		failure.Keyspace, failure.Function, failure.Arguments = "system", f.Name, argumentTypes(f)
		err = failure
	}
	check(err)
}

func (a *analysis) token(c *parse.Call) term {
	if len(c.Args) != len(a.partition) {
		refuse("Invalid number of arguments in call to function system.token: %d required but %d provided", len(a.partition), len(c.Args))
	}
	args := make([]term, len(c.Args))
	for i, e := range c.Args {
		args[i] = a.term(e, receiver{fmt.Sprintf("arg%d(system.token)", i), a.partition[i].Type})
	}
	return term{typ: types.Bigint, eval: func(r *Run) []byte {
		parts := evalAll(r, args)
		if slices.ContainsFunc(parts, isNull) {
			return nil
		}
		return types.FromInt64(types.Bigint, int64(token.Of(appendPartition(nil, parts))))
	}}
}

func (a *analysis) cast(e *parse.Cast) term {
	from, to := a.term(e.Expr, receiver{}), a.written(e.Type)
	if from.typ.Equal(to) {
		return from
	}
	f := function.Cast(from.typ, to)
	if f == nil {
		refuse("%s cannot be cast to %s", e.Expr, to)
	}
	return apply(f, from)
}

func (a *analysis) negation(e *parse.Negation, to receiver) term {
	of := a.operand(e.Expr, to, nil)
	f := function.Negate(of.typ)
	if f == nil {
		refuse("the '-' operation is not supported for %s of type %s", e.Expr, of.typ)
	}
	return apply(f, of)
}

func (a *analysis) binary(e *parse.Binary, to receiver) term {
	var left, right term
	if loose(e.Left) && (!loose(e.Right) || to.typ == nil && !isMarker(e.Right)) {
		right = a.operand(e.Right, to, nil)
		left = a.operand(e.Left, to, right.typ)
	} else {
		left = a.operand(e.Left, to, nil)
		right = a.operand(e.Right, to, left.typ)
	}
	f := function.Operator(e.Op, left.typ, right.typ)
	if f == nil {
		refuse("the '%c' operation is not supported between %s and %s", e.Op, e.Left, e.Right)
	}
	return apply(f, left, right)
}

func isMarker(e parse.Expr) bool {
	_, ok := e.(*parse.Marker)
	return ok
}

// operand analyses one side of arithmetic, given the type of the other if that is known.
func (a *analysis) operand(e parse.Expr, to receiver, other *types.Type) term {
	switch {
	case other == nil:
	case other.IsCalendar():
		to.typ = types.Duration
	case other.Kind == types.KindDuration:
		to.typ = cmp.Or(to.typ, types.Timestamp)
	case isMarker(e) || other.Kind == types.KindDecimal || to.typ != nil && to.typ.IsCalendar():
		to.typ = other
	}
	if to.typ != nil && (!loose(e) || !fits(e, to.typ)) {
		to.typ = nil
	}
	return a.term(e, to)
}
