package types

import (
	"encoding/binary"
	"maps"
	"math"
	"slices"
)

// A collection is a count, then its parts; a tuple or user-defined type is its parts alone,
// of which the last ones may be left out. A part is a length, negative for null, then its bytes.
const lengthSize = 4

// body returns the parts of a value.
func (t *Type) body(v []byte) []byte {
	if t.IsCollection() {
		return v[min(len(v), lengthSize):]
	}
	return v
}

// cut takes the first part off a body. If there is none it is null, and nothing is left.
func cut(body []byte) (part, rest []byte, ok bool) {
	if len(body) < lengthSize {
		return nil, nil, false
	}
	n, body := int(int32(binary.BigEndian.Uint32(body))), body[lengthSize:]
	switch {
	case n < 0:
		return nil, body, true
	case n > len(body):
		return nil, nil, false
	}
	return body[:n:n], body[n:], true
}

func appendPart(dst, part []byte) []byte {
	if part == nil {
		return binary.BigEndian.AppendUint32(dst, math.MaxUint32)
	}
	return append(binary.BigEndian.AppendUint32(dst, uint32(len(part))), part...)
}

// Split returns the elements of a list or set; key, value, key, value of a map; or all
// fields of the type, nil where they are null or left out. They alias v. A collection that
// is null has no parts.
func (t *Type) Split(v []byte) ([][]byte, error) {
	if v == nil && t.IsCollection() {
		return nil, nil
	}
	n, err := t.count(v)
	if err != nil {
		return nil, err
	}
	if !t.IsCollection() {
		n = len(t.Of)
	}
	parts, rest := make([][]byte, n), t.body(v)
	for i := range parts {
		parts[i], rest, _ = cut(rest)
	}
	return parts, nil
}

// Join is the inverse of Split. It keeps the order of the parts.
func (t *Type) Join(parts [][]byte) []byte {
	size := lengthSize
	for _, p := range parts {
		size += lengthSize + len(p)
	}
	v := make([]byte, 0, size)
	if t.IsCollection() {
		v = binary.BigEndian.AppendUint32(v, uint32(len(parts)/len(t.Of)))
	}
	for _, p := range parts {
		v = appendPart(v, p)
	}
	return v
}

// Normalize checks a value, and returns it with its sets and maps in order and without
// doubles, at any depth: of equal keys the last one stays. A value that is so is not copied.
func (t *Type) Normalize(v []byte) ([]byte, error) {
	if err := t.Check(v); err != nil {
		return nil, err
	}
	if t.normal(v) {
		return v, nil
	}
	return t.normalized(v), nil
}

func (t *Type) sorts() bool { return t.Kind == KindSet || t.Kind == KindMap }

func (t *Type) normal(v []byte) bool {
	if t.IsScalar() {
		return true
	}
	var part, key []byte
	for i, rest := 0, t.body(v); len(rest) > 0; i++ {
		if part, rest, _ = cut(rest); !t.Part(i).normal(part) {
			return false
		}
		if t.sorts() && i%len(t.Of) == 0 {
			if t.Of[0].Compare(key, part) >= 0 {
				return false
			}
			key = part
		}
	}
	return true
}

func (t *Type) normalized(v []byte) []byte {
	if t.IsScalar() || v == nil {
		return v
	}
	n, _ := t.count(v) // it was checked
	parts, rest := make([][]byte, n), t.body(v)
	for i := range parts {
		parts[i], rest, _ = cut(rest)
		parts[i] = t.Part(i).normalized(parts[i])
	}
	if t.sorts() {
		parts = t.sorted(parts)
	}
	return t.Join(parts)
}

// sorted orders the parts of a set or map by their keys' bytes, so that what is
// costly in comparing them is done once for each.
func (t *Type) sorted(parts [][]byte) [][]byte {
	at := map[string]int{}
	var key []byte
	for i := 0; i < len(parts); i += len(t.Of) {
		key = t.Of[0].AppendKey(key[:0], parts[i], false)
		at[string(key)] = i
	}
	out := make([][]byte, 0, len(at)*len(t.Of))
	for _, key := range slices.Sorted(maps.Keys(at)) {
		out = append(out, parts[at[key]:][:len(t.Of)]...)
	}
	return out
}
