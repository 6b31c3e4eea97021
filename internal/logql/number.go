package logql

import (
	"bytes"
	"cmp"
	"math"
	"math/big"

	"github.com/dunlindb/dunlin/internal/logql/quantity"
)

func parseNumber(text []byte) (float64, bool) { return quantity.Number(text) }

// largeInteger returns the digits of an unsigned literal, if it is an integer that a float cannot
// tell from its neighbours, such as a 64-bit id or a time in nanoseconds. Otherwise it returns nil.
func largeInteger(literal string, value float64) []byte {
	if math.Abs(value) < 1<<53 {
		return nil
	}
	exact, ok := new(big.Rat).SetString(literal)
	if !ok || !exact.IsInt() {
		return nil
	}
	return exact.Num().Append(nil, 10)
}

// compareInteger orders a number and the digits of a large integer that have the same float, and
// so the same sign. A number with an exponent is only as exact as its float, and counts as equal.
func compareInteger(text, digits []byte) int {
	if bytes.ContainsAny(text, "eE") {
		return 0
	}
	whole, fraction, _ := bytes.Cut(bytes.TrimLeft(text, "+-0"), []byte("."))
	order := cmp.Or(cmp.Compare(len(whole), len(digits)), bytes.Compare(whole, digits))
	if order == 0 && len(bytes.TrimRight(fraction, "0")) > 0 {
		order = 1
	}
	if text[0] == '-' {
		return -order
	}
	return order
}
