package function

import (
	"math/big"
	"strings"

	"github.com/dunlindb/dunlin/internal/model/types"
)

// decimal is n × 10^-scale. A scale can be billions, so no power of ten is computed
// before it is known to be small.
type decimal struct {
	n     *big.Int
	scale int64
}

var (
	errDigits    = fail("The result would have more than %d digits", types.DigitsMax)
	errByZero    = fail("/ by zero")
	errBigByZero = fail("BigInteger divide by zero")
)

func whole(n int64) decimal { return decimal{n: big.NewInt(n)} }

// decimalOf reads a decimal or an integer.
func decimalOf(t *types.Type, v []byte) decimal {
	if t.IsInteger() {
		return decimal{n: types.BigInt(v)}
	}
	n, scale := types.Unscaled(v)
	return decimal{n, scale}
}

// value makes a decimal or, without the fraction, an integer.
func (d decimal) value(t *types.Type) ([]byte, error) {
	if !t.IsInteger() {
		return types.FromUnscaled(d.n, d.scale)
	}
	d, err := d.rescale(0, down)
	if err != nil {
		return nil, err
	}
	v, err := types.FromBigInt(d.n)
	if err != nil || isBig(t) {
		return v, err
	}
	return types.FromInt64(t, types.Int64(v)), nil
}

// exponent is the power of ten of the first digit.
func (d decimal) exponent() int64 {
	return int64(len(strings.TrimPrefix(d.n.String(), "-"))) - 1 - d.scale
}

type rounding int

const (
	down rounding = iota // towards zero
	halfUp
	halfEven
)

func timesTen(n *big.Int, times int64) *big.Int {
	power := new(big.Int).Exp(big.NewInt(10), big.NewInt(times), nil)
	return power.Mul(power, n)
}

// over divides, to a scale.
func (d decimal) over(o decimal, scale int64, round rounding) (decimal, error) {
	a, b := d.n, o.n
	switch shift := scale - d.scale + o.scale; {
	case b.Sign() == 0:
		return decimal{}, errBigByZero
	case a.Sign() == 0 || -shift > int64(a.BitLen()):
		return decimal{new(big.Int), scale}, nil
	case shift > types.DigitsMax+int64(b.BitLen()):
		return decimal{}, errDigits
	case shift > 0:
		a = timesTen(a, shift)
	case shift < 0:
		b = timesTen(b, -shift)
	}
	q, rest := new(big.Int).QuoRem(a, b, new(big.Int))
	if half := rest.Lsh(rest, 1).CmpAbs(b); round != down && (half > 0 || half == 0 && (round == halfUp || q.Bit(0) == 1)) {
		q.Add(q, big.NewInt(int64(a.Sign()*b.Sign())))
	}
	return decimal{q, scale}, nil
}

func (d decimal) rescale(scale int64, round rounding) (decimal, error) {
	if scale == d.scale {
		return d, nil
	}
	return d.over(whole(1), scale, round)
}

// divide keeps at least 32 digits, but at most 1,000 after the point, and no zeros at the end.
func (d decimal) divide(o decimal) (decimal, error) {
	const digits, scaleMax = 32, 1000
	q, err := d.over(o, min(scaleMax, max(digits, digits-d.exponent()+o.exponent(), d.scale, o.scale)), halfUp)
	if err != nil || q.n.Sign() == 0 {
		return whole(0), err
	}
	text := q.n.String()
	return q.rescale(q.scale-int64(len(text)-len(strings.TrimRight(text, "0"))), down)
}

// apply is exact, except that it rounds a quotient.
func (d decimal) apply(op byte, o decimal) (_ decimal, err error) {
	switch op {
	case '*':
		return decimal{new(big.Int).Mul(d.n, o.n), d.scale + o.scale}, nil
	case '/':
		return d.divide(o)
	}
	if d.scale < o.scale {
		d, err = d.rescale(o.scale, down)
	} else {
		o, err = o.rescale(d.scale, down)
	}
	switch {
	case err != nil:
		return decimal{}, err
	case op == '+':
		return decimal{new(big.Int).Add(d.n, o.n), d.scale}, nil
	case op == '-':
		return decimal{new(big.Int).Sub(d.n, o.n), d.scale}, nil
	case o.n.Sign() == 0:
		return decimal{}, fail("Division by zero")
	default:
		return decimal{new(big.Int).Rem(d.n, o.n), d.scale}, nil
	}
}
