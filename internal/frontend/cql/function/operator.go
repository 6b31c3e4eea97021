package function

import (
	"fmt"
	"math"

	"github.com/dunlindb/dunlin/internal/model/types"
)

// operatorNames are Cassandra's, with its spelling.
var operatorNames = map[byte]string{'+': "_add", '-': "_substract", '*': "_multiply", '/': "_divide", '%': "_modulo"}

// OperatorName is the name of an operator's functions.
func OperatorName(op byte) string { return operatorNames[op] }

// Doing is how an error speaks of a call that has failed.
func (f *Function) Doing() string {
	for op, name := range operatorNames {
		if name == f.Name {
			return fmt.Sprintf("the operation '%s %c %s'", f.Args[0], op, f.Args[1])
		}
	}
	return "execution of 'system." + f.Name + "'"
}

// Operator returns the function of a op b, where op is one of + - * / %, or nil if there is none.
func Operator(op byte, a, b *types.Type) *Function {
	name, args := operatorNames[op], []*types.Type{a, b}
	switch {
	case name != "" && a.IsNumber() && b.IsNumber():
		t := wider(a, b)
		return strict(args, t, func(v [][]byte) ([]byte, error) {
			x, err := widen(a, t, v[0])
			if err != nil {
				return nil, err
			}
			y, err := widen(b, t, v[1])
			if err != nil {
				return nil, err
			}
			return arithmetic(op, t, x, y)
		}).named(name)
	case (op == '+' || op == '-') && a.IsCalendar() && b.Kind == types.KindDuration:
		return strict(args, a, func(v [][]byte) ([]byte, error) { return move(op, a, v[0], types.PeriodOf(v[1])) }).named(name)
	case op == '+' && a.IsText() && b.IsText():
		if a.Kind != b.Kind {
			a = types.Text
		}
		return strict(args, a, concatenate).named(name)
	}
	return nil
}

// widen converts an operand. Unlike in a cast, a float becomes a decimal by way of a double.
func widen(from, to *types.Type, v []byte) ([]byte, error) {
	if from.Kind == types.KindFloat && isBig(to) {
		from, v = types.Double, types.FromFloat64(types.Double, types.Float64(v))
	}
	return convert(from, to, v)
}

func concatenate(v [][]byte) ([]byte, error) {
	size := len(v[0]) + len(v[1])
	if size > types.TextMax {
		return nil, types.ErrTextMax
	}
	return append(append(make([]byte, 0, size), v[0]...), v[1]...), nil
}

// wider returns a type that is as large as both, and has fractions if either has.
func wider(a, b *types.Type) *types.Type {
	t := a
	if isBig(b) || !isBig(a) && b.Size() > a.Size() {
		t = b
	}
	if t.Kind == types.KindCounter {
		t = types.Bigint
	}
	switch {
	case a.IsInteger() && b.IsInteger():
		return t
	case isBig(t):
		return types.Decimal
	case t.Size() == 8:
		return types.Double
	default:
		return types.Float
	}
}

func arithmetic(op byte, t *types.Type, a, b []byte) ([]byte, error) {
	switch {
	case t.IsFloat():
		return types.FromFloat64(t, compute(op, types.Float64(a), types.Float64(b), math.Mod)), nil
	case op == '%' && t.Kind == types.KindVarint && types.BigInt(b).Sign() == 0:
		return nil, errBigByZero
	case isBig(t):
		return bigArithmetic(op, t, decimalOf(t, a), decimalOf(t, b))
	case (op == '/' || op == '%') && types.Int64(b) == 0:
		return nil, errByZero
	default:
		return types.FromInt64(t, compute(op, types.Int64(a), types.Int64(b), func(a, b int64) int64 { return a % b })), nil
	}
}

func bigArithmetic(op byte, t *types.Type, a, b decimal) (_ []byte, err error) {
	if op == '/' && t.IsInteger() {
		a, err = a.over(b, 0, down)
	} else {
		a, err = a.apply(op, b)
	}
	if err != nil {
		return nil, err
	}
	return a.value(t)
}

func compute[N int64 | float64](op byte, a, b N, remainder func(a, b N) N) N {
	switch op {
	case '+':
		return a + b
	case '-':
		return a - b
	case '*':
		return a * b
	case '/':
		return a / b
	default:
		return remainder(a, b)
	}
}

// Negate returns the function of -t, or nil if there is none.
func Negate(t *types.Type) *Function {
	if !t.IsNumber() {
		return nil
	}
	return exact(t, func(f float64) float64 { return -f },
		func(d decimal) (decimal, error) { return d.apply('*', whole(-1)) }).named("_negate")
}
