package types

import (
	"bytes"
	"cmp"
)

// Compare orders two values as CQL does: null, then the empty value, then the others.
// Durations have no order in CQL; here it is that of their bytes.
func (t *Type) Compare(a, b []byte) int {
	if ma, mb := t.mark(a), t.mark(b); ma != markValue || mb != markValue {
		return cmp.Compare(ma, mb)
	}
	switch {
	case !t.IsScalar():
		return t.compareParts(t.body(a), t.body(b))
	case t.escaped():
		return bytes.Compare(a, b)
	}
	var x, y [32]byte
	return bytes.Compare(t.appendScalarKey(x[:0], a), t.appendScalarKey(y[:0], b))
}

// Against makes an operand. The digits of long decimals in it are worked out once.
func (t *Type) Against(b []byte) Operand {
	if len(b) > 32 && t.Has(KindDecimal) {
		return Operand{t: t, key: t.AppendKey(nil, b, false)}
	}
	return Operand{t: t, value: b}
}

// Operand is a value that many are compared with.
type Operand struct {
	t          *Type
	value, key []byte // one of them
}

// Order is Compare of a value and the operand.
func (o Operand) Order(a []byte) int {
	if o.key != nil {
		return bytes.Compare(o.t.AppendKey(nil, a, false), o.key)
	}
	return o.t.Compare(a, o.value)
}

// compareParts takes parts that are missing as null: so the shorter collection is the
// smaller one, and a field that is left out equals one that is null.
func (t *Type) compareParts(a, b []byte) int {
	for i := 0; len(a) > 0 || len(b) > 0; i++ {
		var x, y []byte
		x, a, _ = cut(a)
		y, b, _ = cut(b)
		if d := t.Part(i).Compare(x, y); d != 0 {
			return d
		}
	}
	return 0
}
