package types

import (
	"encoding/binary"
	"math"
	"math/big"
)

// DigitsMax is how many digits a varint or decimal is sure to hold. Longer ones are refused,
// since the cost of writing a number in digits grows faster than its length.
const DigitsMax = 10_000

const (
	varintMax = 4153 // the bytes that DigitsMax digits need
	scaleSize = 4
)

var errDigits = refuse("A varint or decimal has at most %d digits", DigitsMax)

func checkDigits(varint []byte) error {
	if len(varint) > varintMax {
		return errDigits
	}
	return nil
}

func isDigits(s string) bool {
	for _, c := range []byte(s) {
		if c < '0' || c > '9' {
			return false
		}
	}
	return s != ""
}

// shortest returns a varint without the bytes that only repeat its sign.
func shortest(v []byte) []byte {
	for len(v) > 1 && int8(v[0]) == int8(v[1])>>7 {
		v = v[1:]
	}
	return v
}

// Int64 reads an integer of any type, a timestamp or a time: of a varint the lowest 64 bits.
// Null and the empty value are 0, here and below.
func Int64(v []byte) (n int64) {
	if len(v) > 0 && v[0] >= 0x80 {
		n = -1
	}
	for _, b := range v {
		n = n<<8 | int64(b)
	}
	return n
}

// FromInt64 makes an integer, a timestamp or a time of as many of the lowest bits as it holds.
func FromInt64(t *Type, n int64) []byte {
	v := binary.BigEndian.AppendUint64(nil, uint64(n))
	if t.Kind == KindVarint {
		return shortest(v)
	}
	return v[8-t.Size():]
}

// Float64 reads a float or a double.
func Float64(v []byte) float64 {
	if len(v) == 4 {
		return float64(math.Float32frombits(binary.BigEndian.Uint32(v)))
	}
	return math.Float64frombits(uint64(Int64(v)))
}

// FromFloat64 makes a float or a double. Its NaN is the same on all processors.
func FromFloat64(t *Type, f float64) []byte {
	if math.IsNaN(f) {
		f = math.Float64frombits(0x7ff8 << 48)
	}
	if t.Kind == KindFloat {
		return binary.BigEndian.AppendUint32(nil, math.Float32bits(float32(f)))
	}
	return binary.BigEndian.AppendUint64(nil, math.Float64bits(f))
}

// BigInt reads an integer of any type.
func BigInt(v []byte) *big.Int {
	n := new(big.Int).SetBytes(v)
	if len(v) > 0 && v[0] >= 0x80 {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), 8*uint(len(v))))
	}
	return n
}

// FromBigInt makes a varint.
func FromBigInt(n *big.Int) ([]byte, error) {
	flip := byte(0)
	if n.Sign() < 0 {
		n, flip = new(big.Int).Not(n), 0xff
	}
	v := n.FillBytes(make([]byte, n.BitLen()/8+1))
	xor(v, flip)
	return v, checkDigits(v)
}

// Unscaled reads the decimal n × 10^-scale.
func Unscaled(v []byte) (n *big.Int, scale int64) {
	at := min(len(v), scaleSize)
	return BigInt(v[at:]), Int64(v[:at])
}

// FromUnscaled makes the decimal n × 10^-scale.
func FromUnscaled(n *big.Int, scale int64) ([]byte, error) {
	if scale != int64(int32(scale)) {
		return nil, refuse("The scale of a decimal has 32 bits, and %d needs more", scale)
	}
	v, err := FromBigInt(n)
	return append(FromInt64(Int, scale), v...), err
}
