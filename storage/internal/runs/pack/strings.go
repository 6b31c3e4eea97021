package pack

import (
	"bytes"
	"encoding/binary"
	"math"

	"github.com/dunlindb/dunlin/internal/format/varint"
)

// stringForm says how a column of strings is stored.
type stringForm struct {
	kind  byte
	width byte // of each string, in a column of integers or decimals
	scale byte // digits after the point, in a column of decimals
}

const (
	// In the text, each followed by a zero byte. That costs nearly nothing, since it
	// becomes part of a match, whereas a length costs about a byte.
	stringsTerminated = 0
	// In the text, with a column of lengths.
	stringsSized = 1
	// A column of numbers: the strings as signed big-endian integers.
	stringsInteger = 2
	// A column of numbers: the strings as IEEE 754 values, times a power of ten.
	// The bits of 21.37 look random, while 2137 is close to its neighbors.
	stringsDecimal = 3
)

const widthMax = 8

var powersOfTen = [...]float64{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7}

func (f stringForm) inText() bool { return f.kind <= stringsSized }

func (f stringForm) append(dst []byte) []byte {
	if f.inText() {
		return append(dst, f.kind)
	}
	return append(dst, f.kind, f.width, f.scale)
}

func readStringForm(in *varint.Reader) stringForm {
	f := stringForm{kind: byte(in.Count(stringsDecimal))}
	if !f.inText() {
		f.width = byte(in.Count(widthMax))
		f.scale = byte(in.Count(len(powersOfTen) - 1))
	}
	return f
}

// chooseForm returns the form for a column, and fills numbers with what that form stores
// as numbers. A pack does not know its table's types, so it goes by the values.
func chooseForm(column [][]byte, numbers []int64) stringForm {
	for i, s := range column {
		numbers[i] = int64(len(s))
	}
	width := len(column[0])
	if width > widthMax || !isConstant(numbers) {
		for _, s := range column {
			if bytes.IndexByte(s, 0) >= 0 {
				return stringForm{kind: stringsSized}
			}
		}
		return stringForm{kind: stringsTerminated}
	}
	for i, s := range column {
		numbers[i] = integerOf(s)
	}
	if decimal, ok := decimalForm(numbers, byte(width)); ok {
		for i, n := range numbers {
			numbers[i], _ = decimal.toDecimal(n)
		}
		return decimal
	}
	return stringForm{kind: stringsInteger, width: byte(width)}
}

// decimalForm finds the smallest scale at which all the floats are exact.
func decimalForm(floats []int64, width byte) (f stringForm, ok bool) {
	if width != 4 && width != 8 {
		return f, false
	}
	f = stringForm{kind: stringsDecimal, width: width}
	for i := 0; i < len(floats); i++ {
		if _, exact := f.toDecimal(floats[i]); exact {
			continue
		}
		f.scale++
		if int(f.scale) == len(powersOfTen) {
			return f, false
		}
		i = -1 // a large value may be exact only at a smaller scale
	}
	return f, true
}

// toDecimal scales the bits of a float, and reports whether fromDecimal restores them.
func (f stringForm) toDecimal(float int64) (decimal int64, exact bool) {
	v := math.Float64frombits(uint64(float))
	if f.width == 4 {
		v = float64(math.Float32frombits(uint32(float)))
	}
	scaled := math.RoundToEven(v * powersOfTen[f.scale])
	if !(math.Abs(scaled) < 1<<53) { // NaN too
		return 0, false
	}
	decimal = int64(scaled)
	return decimal, f.fromDecimal(decimal) == float
}

// fromDecimal gives the same bits on every machine: IEEE 754 defines division and
// conversion exactly, and there is no product that a compiler could fuse with a sum.
func (f stringForm) fromDecimal(decimal int64) (float int64) {
	v := float64(decimal) / powersOfTen[f.scale]
	if f.width == 4 {
		return int64(int32(math.Float32bits(float32(v))))
	}
	return int64(math.Float64bits(v))
}

// integerOf reads up to eight bytes as a signed big-endian integer.
func integerOf(s []byte) (n int64) {
	for _, b := range s {
		n = n<<8 | int64(b)
	}
	unused := 64 - 8*len(s)
	return n << unused >> unused
}

// restore returns the string that a column of integers or decimals stores as n.
func (f stringForm) restore(space *[widthMax]byte, n int64) []byte {
	if f.kind == stringsDecimal {
		n = f.fromDecimal(n)
	}
	binary.BigEndian.PutUint64(space[:], uint64(n))
	return space[widthMax-f.width:]
}
