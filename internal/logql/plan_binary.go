package logql

import (
	"slices"

	"github.com/dunlindb/dunlin/internal/logql/syntax"
)

// chain is the operations of an expression that are not planned yet.
type chain struct {
	*planner
	rest []*syntax.Operation
}

func (pl *planner) expression(e *syntax.Expression) (node, error) {
	c := chain{planner: pl, rest: e.Rest}
	return c.climb(e.First, precedenceOr)
}

// climb plans an operand and the operations after it, up to an operator that binds less than lowest.
func (c *chain) climb(first *syntax.Operand, lowest precedence) (node, error) {
	left, err := c.operand(first)
	if err != nil {
		return nil, err
	}
	for len(c.rest) > 0 {
		operation := c.rest[0]
		own := operators[operation.Operator.Value].precedence
		if own < lowest {
			break
		}
		c.rest = c.rest[1:]
		c.operators++
		if c.operators > maxOperators {
			return nil, syntax.Errorf(operation.Operator.Pos, "the query has more than %d operators: simplify it", maxOperators)
		}
		// The right operand takes only operators that bind more, except that 2 ^ 3 ^ 2 is 2 ^ (3 ^ 2).
		right, err := c.climb(operation.Operand, min(own+1, precedencePower))
		if err != nil {
			return nil, err
		}
		left, err = combine(left, operation, right)
		if err != nil {
			return nil, err
		}
	}
	return left, nil
}

// combine returns the node of one operation, and computes an operation on two numbers at once.
func combine(left node, o *syntax.Operation, right node) (node, error) {
	a, leftIsNumber := left.(scalarNode)
	b, rightIsNumber := right.(scalarNode)
	if err := checkOperation(o, leftIsNumber || rightIsNumber); err != nil {
		return nil, err
	}
	op := operators[o.Operator.Value]
	op.filters = op.precedence == precedenceComparison && o.Bool == nil
	switch {
	case leftIsNumber && rightIsNumber:
		return scalarNode(op.apply(float64(a), float64(b))), nil
	case leftIsNumber:
		return &numberNode{operator: op, input: right, number: float64(a), numberFirst: true}, nil
	case rightIsNumber:
		return &numberNode{operator: op, input: left, number: float64(b)}, nil
	}
	both := sides{left: left, right: right, matching: matchingOf(o.Matching)}
	if op.isSet() {
		return &setNode{sides: both, operator: o.Operator.Value}, nil
	}
	n := &pairNode{sides: both, operator: op, symbol: o.Operator.Value}
	if o.Matching != nil && o.Matching.Many != nil {
		many := o.Matching.Many
		n.manyLeft = many.Keyword.Value == "group_left"
		n.manyRight = !n.manyLeft
		n.copied = slices.Sorted(slices.Values(many.Names))
	}
	return n, nil
}

// checkOperation refuses the modifiers that mean nothing for the operator or its operands.
func checkOperation(o *syntax.Operation, hasNumber bool) error {
	name, m := o.Operator.Value, o.Matching
	op := operators[name]
	switch {
	case o.Bool != nil && op.precedence != precedenceComparison:
		return syntax.Errorf(o.Bool.Pos, "bool may follow only a comparison, and %s is none: remove bool", name)
	case hasNumber && op.isSet():
		return syntax.Errorf(o.Operator.Pos, "%s needs series on both sides, not a number: write vector(n)", name)
	case m == nil:
		return nil
	case hasNumber:
		return syntax.Errorf(m.Keyword.Pos, "%s() needs series on both sides, not a number: remove it, or write vector(n)", m.Keyword.Value)
	case m.Many == nil:
		return nil
	case op.isSet():
		return syntax.Errorf(m.Many.Keyword.Pos, "%s already matches many series with many: remove %s", name, m.Many.Keyword.Value)
	}
	for _, label := range m.Many.Names {
		if m.Keyword.Value == "on" && slices.Contains(m.Names, label) {
			return syntax.Errorf(m.Many.Keyword.Pos, "the label %s is in both on() and %s(): remove it from %[2]s()", syntax.Show(label), m.Many.Keyword.Value)
		}
	}
	return nil
}

// matchingOf returns the labels that two series must share. Without a clause, they share all.
func matchingOf(m *syntax.Matching) grouping {
	if m == nil {
		return grouping{without: true}
	}
	return grouping{without: m.Keyword.Value == "ignoring", names: slices.Sorted(slices.Values(m.Names))}
}
