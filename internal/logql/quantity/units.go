package quantity

import (
	"bytes"
	"math"
	"strings"
	"time"
)

// Unit says how a text is read.
type Unit uint8

// The units.
const (
	Plain   Unit = iota // a number
	Seconds             // a duration, such as 1m30s
	Bytes               // a size, such as 1.5KiB
)

// Parse reads a text in the unit.
func (u Unit) Parse(text []byte) (float64, bool) {
	switch u {
	case Seconds:
		return duration(text)
	case Bytes:
		return size(text)
	}
	return Number(text)
}

func duration(text []byte) (seconds float64, ok bool) {
	d, err := time.ParseDuration(string(text))
	return float64(d) / 1e9, err == nil
}

// size reads a number without a sign, and an optional unit in any case. kB and k are 1,000 bytes,
// and KiB and Ki are 1,024. Commas in the number are ignored, and so is a fraction of a byte.
func size(text []byte) (float64, bool) {
	var buffer [32]byte
	digits, i := buffer[:0], 0
	for ; i < len(text) && (text[i]-'0' <= 9 || text[i] == '.' || text[i] == ','); i++ {
		if text[i] != ',' {
			digits = append(digits, text[i])
		}
	}
	n, isNumber := Number(digits)
	factor, isUnit := sizeFactor(bytes.TrimSpace(text[i:]))
	n = float64(n * factor) // the conversion forbids a fused multiply-add, which only some processors have
	// The product for 4.1MB is a little less than 4,100,000, and must not lose a byte.
	if nearest := math.Round(n); math.Abs(n-nearest) <= n*0x1p-51 {
		n = nearest
	}
	return math.Floor(n), isNumber && isUnit && n < 1<<64
}

func sizeFactor(unit []byte) (float64, bool) {
	if len(unit) > 0 && unit[len(unit)-1]|0x20 == 'b' {
		unit = unit[:len(unit)-1]
	}
	if len(unit) == 0 {
		return 1, true
	}
	power := strings.IndexByte("kmgtpe", unit[0]|0x20) + 1
	if len(unit) == 2 && unit[1]|0x20 == 'i' {
		return math.Ldexp(1, 10*power), power > 0
	}
	return math.Pow10(3 * power), power > 0 && len(unit) == 1
}
