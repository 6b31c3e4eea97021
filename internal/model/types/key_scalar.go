package types

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/big"
	"strings"
)

func (t *Type) appendScalarKey(dst, v []byte) []byte {
	switch t.Kind {
	case KindTinyint, KindSmallint, KindInt, KindBigint, KindCounter, KindTimestamp:
		return append(append(dst, v[0]^0x80), v[1:]...)
	case KindDate, KindTime:
		return append(dst, v...)
	case KindBoolean:
		return append(dst, min(v[0], 1))
	case KindFloat, KindDouble:
		dst = append(dst, v...)
		flipFloat(dst[len(dst)-len(v):], v[0] >= 0x80)
		return dst
	case KindUUID, KindTimeUUID:
		return appendUUID(dst, t.Kind, v)
	case KindVarint:
		return appendVarintKey(dst, v)
	case KindDecimal:
		return appendDecimalKey(dst, v)
	default:
		return appendEscaped(dst, v)
	}
}

func (t *Type) takeScalarKey(dst, key []byte, flip byte) (value, rest []byte, ok bool) {
	size := t.Size()
	switch {
	case t.Kind == KindVarint:
		return takeVarintKey(dst, key, flip)
	case t.Kind == KindDecimal:
		return takeDecimalKey(dst, key, flip)
	case size == 0:
		return takeEscaped(dst, key, flip)
	case len(key) < size:
		return nil, nil, false
	}
	dst = append(dst, key[:size]...)
	v := dst[len(dst)-size:]
	xor(v, flip)
	switch t.Kind {
	case KindTinyint, KindSmallint, KindInt, KindBigint, KindCounter, KindTimestamp:
		v[0] ^= 0x80
	case KindFloat, KindDouble:
		flipFloat(v, v[0] < 0x80)
	case KindUUID, KindTimeUUID:
		restoreUUID(t.Kind, v)
	}
	return dst, key[size:], t.Kind != KindBoolean || v[0] <= 1
}

func flipFloat(v []byte, negative bool) {
	if negative {
		xor(v, 0xff)
	} else {
		v[0] ^= 0x80
	}
}

// The key of a varint is its length, negated if it is negative, and then its fewest bytes.
func appendVarintKey(dst, v []byte) []byte {
	v = shortest(v)
	return append(binary.BigEndian.AppendUint16(dst, varintHead(v)), v...)
}

func varintHead(v []byte) uint16 {
	if v[0] >= 0x80 {
		return 0x8000 - uint16(len(v))
	}
	return 0x8000 + uint16(len(v))
}

func takeVarintKey(dst, key []byte, flip byte) (value, rest []byte, ok bool) {
	if len(key) < 2 {
		return nil, nil, false
	}
	head := uint16(key[0]^flip)<<8 | uint16(key[1]^flip)
	n := max(int(head)-0x8000, 0x8000-int(head))
	if key = key[2:]; n == 0 || n > len(key) {
		return nil, nil, false
	}
	dst = append(dst, key[:n]...)
	v := dst[len(dst)-n:]
	xor(v, flip)
	return dst, key[n:], varintHead(shortest(v)) == head
}

// The key of a decimal ±0.digits × 10^exponent is its sign and, unless it is zero, the exponent,
// the digits as text without zeros at their ends, and a zero byte: inverted if it is negative.
const (
	signZero     = 0x80
	exponentSize = 5
	exponentBias = 1 << 39
	wholeDigits  = 40 // a whole number of up to so many digits comes back without an exponent
)

func appendDecimalKey(dst, v []byte) []byte {
	n, scale := Unscaled(v)
	sign := n.Sign()
	if dst = append(dst, byte(signZero+sign)); sign == 0 {
		return dst
	}
	at, digits := len(dst), n.Abs(n).String()
	exponent := int64(len(digits)) - scale + exponentBias
	dst = binary.BigEndian.AppendUint32(append(dst, byte(exponent>>32)), uint32(exponent))
	dst = append(append(dst, strings.TrimRight(digits, "0")...), 0)
	if sign < 0 {
		xor(dst[at:], 0xff)
	}
	return dst
}

func takeDecimalKey(dst, key []byte, flip byte) (value, rest []byte, ok bool) {
	if len(key) > 0 && key[0]^flip == signZero {
		return append(dst, 0, 0, 0, 0, 0), key[1:], true
	}
	if len(key) <= 1+exponentSize {
		return nil, nil, false
	}
	sign, key := int64(key[0]^flip)-signZero, key[1:]
	if sign < 0 {
		flip = ^flip
	}
	count := bytes.IndexByte(key[exponentSize:], flip)
	if count <= 0 || count > 2*DigitsMax || sign*sign != 1 {
		return nil, nil, false
	}
	plain := make([]byte, exponentSize+count)
	copy(plain, key)
	xor(plain, flip)
	exponent := int64(plain[0])<<32 + int64(binary.BigEndian.Uint32(plain[1:])) - exponentBias
	digits, scale := string(plain[exponentSize:]), int64(count)-exponent
	zeros := max(0, math.MinInt32-scale)
	if scale < 0 && exponent <= wholeDigits {
		zeros = -scale
	}
	if !isDigits(digits) || strings.Trim(digits, "0") != digits || zeros > 2*DigitsMax {
		return nil, nil, false
	}
	n, _ := new(big.Int).SetString(digits+strings.Repeat("0", int(zeros)), 10)
	v, err := FromUnscaled(n.Mul(n, big.NewInt(sign)), scale+zeros)
	return append(dst, v...), key[len(plain)+1:], err == nil
}

// appendEscaped writes bytes of any length so that no encoding is a prefix of
// another: n zeros become 00 FE(n-1 times) FF, the end is 00, and zeros at the
// end of the value end in FE instead.
func appendEscaped(dst, value []byte) []byte {
	for i, b := range value {
		switch {
		case b != 0 && i > 0 && value[i-1] == 0:
			dst = append(dst, 0xff, b)
		case b != 0:
			dst = append(dst, b)
		case i > 0 && value[i-1] == 0:
			dst = append(dst, 0xfe)
		default:
			dst = append(dst, 0)
		}
	}
	if n := len(value); n > 0 && value[n-1] == 0 {
		return append(dst, 0xfe)
	}
	return append(dst, 0)
}

func takeEscaped(dst, key []byte, flip byte) (value, rest []byte, ok bool) {
	value = dst
	for i := 0; i < len(key); i++ {
		b := key[i] ^ flip
		if b != 0 {
			value = append(value, b)
			continue
		}
		// A zero: the end, or the first of a run of zeros.
		run := 0
		for i+1+run < len(key) && key[i+1+run]^flip == 0xfe {
			run++
		}
		next := i + 1 + run
		switch {
		case next < len(key) && key[next]^flip == 0xff:
			if next+1 < len(key) && key[next+1]^flip == 0 {
				return nil, nil, false // zeros that belong to the run
			}
			value = append(value, make([]byte, run+1)...)
			i = next
		case run > 0:
			return append(value, make([]byte, run)...), key[next:], true
		default:
			return value, key[i+1:], true
		}
	}
	return nil, nil, false
}

// signedBytes flips the sign of each byte of the lower half of a timeuuid, which
// Cassandra compares as signed bytes.
const signedBytes = 0x8080808080808080

// appendUUID moves the version digit first; of version 1 the time follows, its
// high part first.
func appendUUID(dst []byte, kind Kind, u []byte) []byte {
	hi, lo := binary.BigEndian.Uint64(u), binary.BigEndian.Uint64(u[8:])
	version := hi >> 12 & 0xf
	if version == 1 {
		hi = hi<<48 | hi<<16&0xffff00000000 | hi>>32
	} else {
		hi = version<<60 | hi>>4&0x0ffffffffffff000 | hi&0xfff
	}
	if kind == KindTimeUUID {
		lo ^= signedBytes
	}
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, hi), lo)
}

func restoreUUID(kind Kind, u []byte) {
	hi, lo := binary.BigEndian.Uint64(u), binary.BigEndian.Uint64(u[8:])
	if hi>>60 == 1 {
		hi = hi<<32 | hi>>16&0xffff0000 | hi>>48
	} else {
		hi = hi<<4&0xffffffffffff0000 | hi>>60<<12 | hi&0xfff
	}
	if kind == KindTimeUUID {
		lo ^= signedBytes
	}
	binary.BigEndian.PutUint64(u, hi)
	binary.BigEndian.PutUint64(u[8:], lo)
}
