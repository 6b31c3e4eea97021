// Package quantity reads the numbers, durations and sizes in labels and in queries, as LogQL spells them.
//
// Its functions run for each event, so they do not allocate for common values. Package units reads
// what people type in settings, and has other rules.
package quantity

import "strconv"

// Number reads a finite decimal number, with an optional sign, fraction and exponent.
// It checks the syntax itself: strconv accepts "NaN" and hexadecimal, and allocates its errors.
func Number(text []byte) (float64, bool) {
	i := skipSign(text, 0)
	var mantissa uint64
	digits, point := 0, -1
	for ; i < len(text); i++ {
		if digit := text[i] - '0'; digit <= 9 {
			mantissa, digits = mantissa*10+uint64(digit), digits+1
		} else if text[i] == '.' && point < 0 {
			point = digits
		} else {
			break
		}
	}
	if digits == 0 || i < len(text) && !isExponent(text[i:]) {
		return 0, false
	}
	if i < len(text) || digits >= len(powersOfTen) {
		n, err := strconv.ParseFloat(string(text), 64)
		return n, err == nil
	}
	// Both operands are exact, so the quotient is rounded correctly.
	n := float64(mantissa)
	if point >= 0 {
		n /= powersOfTen[digits-point]
	}
	if text[0] == '-' {
		n = -n
	}
	return n, true
}

var powersOfTen = [...]float64{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15}

func skipSign(text []byte, i int) int {
	if i < len(text) && (text[i] == '-' || text[i] == '+') {
		return i + 1
	}
	return i
}

func isExponent(text []byte) bool {
	digits := text[skipSign(text, 1):]
	for _, b := range digits {
		if b < '0' || b > '9' {
			return false
		}
	}
	return text[0]|0x20 == 'e' && len(digits) > 0
}
