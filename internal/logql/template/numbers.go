package template

import (
	"cmp"
	"math"
	"math/big"
	"strconv"
	"time"

	"github.com/dunlindb/dunlin/internal/logql/quantity"
)

// numberSteps is the cost of work with the decimal digits of a float.
const numberSteps = 20

func inUnit(unit quantity.Unit) *function {
	return &function{"s", func(m *Machine, a arguments) value {
		n, ok := unit.Parse(a.text(0))
		if !ok {
			return m.fail(ErrValue)
		}
		return floatValue(n)
	}}
}

func integers(parameters string, combine func(a, b int64) int64) *function {
	return &function{parameters, func(_ *Machine, a arguments) value {
		n := a.values[0].toInt()
		for _, v := range a.values[1:] {
			n = combine(n, v.toInt())
		}
		return intValue(n)
	}}
}

func division(divide func(a, b int64) int64) *function {
	return &function{"vv", func(m *Machine, a arguments) value {
		divisor := a.values[1].toInt()
		if divisor == 0 {
			return m.fail(ErrValue)
		}
		return intValue(divide(a.values[0].toInt(), divisor))
	}}
}

func floats(combine func(a, b float64) float64) *function {
	return &function{"v*", func(_ *Machine, a arguments) value {
		f := a.values[0].toFloat()
		for _, v := range a.values[1:] {
			f = combine(f, v.toFloat())
		}
		return floatValue(f)
	}}
}

// decimals is arithmetic on numbers as they are written: mulf 1.005 1000 is 1005, and not 1004.9999999999999.
func decimals(operator byte) *function {
	return &function{"v*", func(m *Machine, a arguments) value {
		f := a.values[0].toFloat()
		for _, v := range a.values[1:] {
			operand := v.toFloat()
			if operator == '/' && operand == 0 {
				return m.fail(ErrValue)
			}
			f = m.calculate(f, operator, operand)
		}
		return floatValue(f)
	}}
}

// calculate returns the float that is nearest to the exact result. All floats of a run are finite.
func (m *Machine) calculate(a float64, operator byte, b float64) float64 {
	if isExactInteger(a) && isExactInteger(b) {
		return cmp.Or(calculateFloats(a, operator, b), 0) // -0 becomes 0
	}
	if !m.spend(numberSteps, 0) {
		return 0
	}
	x, y := asWritten(a), asWritten(b)
	switch operator {
	case '+':
		x.Add(x, y)
	case '-':
		x.Sub(x, y)
	case '*':
		x.Mul(x, y)
	default:
		x.Quo(x, y)
	}
	result, _ := x.Float64()
	if math.IsInf(result, 0) {
		m.fail(ErrValue)
		return 0
	}
	return result
}

func isExactInteger(f float64) bool { return f == math.Trunc(f) && math.Abs(f) < 1<<53 }

func calculateFloats(a float64, operator byte, b float64) float64 {
	switch operator {
	case '+':
		return a + b
	case '-':
		return a - b
	case '*':
		return a * b
	}
	return a / b
}

// asWritten returns the shortest decimal number that a finite float stands for.
func asWritten(f float64) *big.Rat {
	exact, _ := new(big.Rat).SetString(strconv.FormatFloat(f, 'g', -1, 64))
	return exact
}

// round rounds to a number of digits after the point. It rounds away from zero if the dropped
// fraction is at least the third argument, or else 0.5.
func round(m *Machine, a arguments) value {
	const maxDigits = 22 // larger powers of ten are not exact
	f, digits, threshold := a.values[0].toFloat(), a.int(1), 0.5
	if len(a.values) > 2 {
		threshold = a.values[2].toFloat()
	}
	if digits < -maxDigits || digits > maxDigits {
		return m.fail(ErrValue)
	}
	scale := math.Pow10(int(digits))
	whole, fraction := math.Modf(m.calculate(math.Abs(f), '*', scale))
	if fraction > 0 && fraction >= threshold {
		whole++
	}
	return floatValue(m.calculate(math.Copysign(whole, f), '/', scale))
}

// formatDate takes a time, or Unix seconds as an integer.
func formatDate(m *Machine, a arguments) value {
	v := a.values[1]
	if v.kind != timeKind && v.kind != intKind {
		return m.fail(ErrValue)
	}
	return m.made(v.time().AppendFormat(m.texts, string(a.text(0))))
}

// parseDate returns the start of the year 1 for a text that does not have the layout.
func parseDate(_ *Machine, a arguments) value {
	t, _ := time.ParseInLocation(string(a.text(0)), string(a.text(1)), time.UTC)
	return timeValue(t)
}

// unixToTime tells the unit by the number of digits.
func unixToTime(m *Machine, a arguments) value {
	n, err := strconv.ParseInt(string(a.text(0)), 10, 64)
	if err != nil {
		return m.fail(ErrValue)
	}
	switch len(a.text(0)) {
	case 5:
		return timeValue(time.Unix(n*24*60*60, 0))
	case 10:
		return timeValue(time.Unix(n, 0))
	case 13:
		return timeValue(time.UnixMilli(n))
	case 16:
		return timeValue(time.UnixMicro(n))
	case 19:
		return timeValue(time.Unix(0, n))
	}
	return m.fail(ErrValue)
}

func epoch(count func(time.Time) int64) *function {
	return &function{"t", func(m *Machine, a arguments) value {
		return m.made(strconv.AppendInt(m.texts, count(a.values[0].time()), 10))
	}}
}
