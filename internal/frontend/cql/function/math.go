package function

import (
	"math"

	"github.com/dunlindb/dunlin/internal/model/types"
)

var numbers = []*types.Type{types.Tinyint, types.Smallint, types.Int, types.Bigint, types.Float, types.Double, types.Varint, types.Decimal, types.Counter}

func (r registry) addMath() {
	for _, t := range numbers {
		r.add("abs", exact(t, math.Abs, func(d decimal) (decimal, error) { return d.apply('*', whole(int64(d.n.Sign()))) }))
		r.add("round", exact(t, roundFloat, func(d decimal) (decimal, error) { return d.rescale(0, halfUp) }))
		r.add("exp", approximate(t, math.Exp))
		r.add("log", approximate(t, math.Log))
		r.add("log10", approximate(t, log10))
	}
}

// roundFloat rounds a half upwards, as Java does: -2.5 to -2.
func roundFloat(f float64) float64 {
	below := math.Floor(f)
	if f-below >= 0.5 {
		return below + 1
	}
	return below
}

// log10 is exact for powers of ten, which math.Log10 is not: as an integer, that of 1000 would be 2.
func log10(f float64) float64 {
	log := math.Log10(f)
	if n := math.Round(log); math.Abs(n) < 400 && math.Pow10(int(n)) == f {
		return n
	}
	return log
}

// exact makes a function of a number that loses no digits.
func exact(t *types.Type, ofFloat func(float64) float64, ofOthers func(decimal) (decimal, error)) *Function {
	if t.IsFloat() {
		return approximate(t, ofFloat)
	}
	return unary(t, t, func(v []byte) ([]byte, error) {
		d, err := ofOthers(decimalOf(t, v))
		if err != nil {
			return nil, err
		}
		return d.value(t)
	})
}

// approximate makes a function of a number that is computed as a double.
func approximate(t *types.Type, of func(float64) float64) *Function {
	return unary(t, t, func(v []byte) ([]byte, error) {
		v, err := convert(t, types.Double, v)
		if err != nil {
			return nil, err
		}
		return convert(types.Double, t, types.FromFloat64(types.Double, of(types.Float64(v))))
	})
}
