package types

import "encoding/binary"

// A key begins with a mark. The parts of a value are keys again, and markEnd follows them.
// The scheme is Cassandra's byte-comparable one (OSS41), but for varints and decimals.
const (
	markEnd   = 0x38
	markNull  = 0x3e
	markEmpty = 0x3f
	markValue = 0x40
)

// mirror is the mark of a descending key, and the other way round.
func mirror(mark byte) byte { return 2*markValue - mark }

// escaped reports whether values are ordered as their bytes, of any length.
func (t *Type) escaped() bool {
	return t.IsText() || t.Kind == KindBlob || t.Kind == KindInet || t.Kind == KindDuration
}

func (t *Type) mark(v []byte) byte {
	switch {
	case v == nil:
		return markNull
	case len(v) < max(1, t.Size()) && t.IsScalar() && !t.escaped():
		return markEmpty
	}
	return markValue
}

// AppendKey appends bytes that are ordered as Compare orders the values, or the other way
// round. Equal values have equal keys, and fields that a type gets later change none.
//
// A key begins with a byte from 0x3e to 0x42. Keys in a row are ordered as their values
// one by one, and none is the prefix of another, if a byte from 0x10 to 0xef follows each.
// Ascending keys are in order by themselves too.
func (t *Type) AppendKey(dst, v []byte, desc bool) []byte {
	at, mark := len(dst), t.mark(v)
	dst = append(dst, mark)
	switch {
	case mark != markValue:
	case t.IsScalar():
		dst = t.appendScalarKey(dst, v)
	default:
		end := len(dst) // of the last part that is not null
		for i, rest := 0, t.body(v); len(rest) > 0; i++ {
			var part []byte
			part, rest, _ = cut(rest)
			if dst = t.Part(i).AppendKey(dst, part, false); part != nil {
				end = len(dst)
			}
		}
		dst = append(dst[:end], markEnd)
	}
	if desc {
		dst[at] = mirror(mark)
		xor(dst[at+1:], 0xff)
	}
	return dst
}

// TakeKey takes the key of a value that is not null off key, and appends the value to dst.
// It fails for all bytes that AppendKey does not write.
//
// Of equal values one comes back: a varint without needless bytes, a decimal without zeros
// at the end of its fraction, a tuple with all its fields.
func (t *Type) TakeKey(dst, key []byte, desc bool) (value, rest []byte, ok bool) {
	if len(key) == 0 {
		return nil, nil, false
	}
	if dst == nil {
		dst = []byte{}
	}
	if desc {
		return t.take(dst, key[1:], mirror(key[0]), 0xff)
	}
	return t.take(dst, key[1:], key[0], 0)
}

// paddedMax is how long dst may be for a tuple to get its last nulls. They take no room in a
// key: a megabyte of a set's elements could become a gigabyte. To leave them out means the same.
const paddedMax = 8 << 20

// take reads what follows a mark. Each byte of it was xored with flip.
func (t *Type) take(dst, key []byte, mark, flip byte) (value, rest []byte, ok bool) {
	start := len(dst)
	switch {
	case mark != markValue:
		return dst, key, mark == t.mark([]byte{})
	case t.IsScalar():
		value, rest, ok = t.takeScalarKey(dst, key, flip)
		return value, rest, ok && t.checkScalar(value[start:]) == nil
	}
	n := 0
	if t.IsCollection() {
		dst = append(dst, 0, 0, 0, 0)
	}
	for ; len(key) > 0 && key[0]^flip != markEnd; n++ {
		mark, key = key[0]^flip, key[1:]
		if dst = appendPart(dst, nil); mark == markNull && !t.IsCollection() {
			continue
		}
		at := len(dst)
		if dst, key, ok = t.Part(n).take(dst, key, mark, flip); !ok {
			return nil, nil, false
		}
		binary.BigEndian.PutUint32(dst[at-lengthSize:], uint32(len(dst)-at))
	}
	if len(key) == 0 || mark == markNull {
		return nil, nil, false
	}
	if t.IsCollection() {
		binary.BigEndian.PutUint32(dst[start:], uint32(n/len(t.Of)))
		return dst, key[1:], n%len(t.Of) == 0 && t.normal(dst[start:])
	}
	for i := n; i < len(t.Of) && len(dst) < paddedMax; i++ {
		dst = appendPart(dst, nil)
	}
	return dst, key[1:], n <= len(t.Of)
}

func xor(b []byte, with byte) {
	if with != 0 {
		for i := range b {
			b[i] ^= with
		}
	}
}
