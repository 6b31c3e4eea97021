package types

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"
)

// TextMax bounds the text of values, which names of fields and escapes can make far longer
// than they are. AppendLiteral and AppendJSON break off when dst has more bytes.
const TextMax = 32 << 20

// ErrTextMax is for those who find that they have.
var ErrTextMax = refuse("The result would have more than %d MiB", TextMax>>20)

// AppendPlain appends a scalar as Parse reads it, and as Cassandra casts it to text.
func (t *Type) AppendPlain(dst, v []byte) []byte {
	switch {
	case t.IsText() || len(v) == 0 && t.Kind != KindBlob:
		return append(dst, v...)
	case t.Kind == KindBlob || t.checkScalar(v) != nil:
		return hex.AppendEncode(append(dst, "0x"...), v)
	}
	switch t.Kind {
	case KindBoolean:
		return strconv.AppendBool(dst, v[0] != 0)
	case KindFloat, KindDouble:
		return append(dst, formatFloat(Float64(v), 8*len(v))...)
	case KindVarint:
		return BigInt(v).Append(dst, 10)
	case KindDecimal:
		return appendDecimal(dst, v)
	case KindUUID, KindTimeUUID:
		return append(dst, uuid.UUID(v).String()...)
	case KindInet:
		return appendInet(dst, v)
	case KindDuration:
		return append(dst, PeriodOf(v).String()...)
	case KindTimestamp:
		return t.Instant(v).AppendFormat(dst, "2006-01-02T15:04:05.000Z")
	case KindDate:
		return t.Instant(v).AppendFormat(dst, time.DateOnly)
	case KindTime:
		if nanos := Int64(v); withinDay(nanos) {
			return time.Unix(0, nanos).UTC().AppendFormat(dst, "15:04:05.000000000")
		}
	}
	return strconv.AppendInt(dst, Int64(v), 10)
}

// formatFloat writes as Java does: 1.0, 0.001, 1.0E7.
func formatFloat(f float64, bits int) string {
	format := byte('E')
	switch size := math.Abs(f); {
	case math.IsNaN(f):
		return "NaN"
	case math.IsInf(f, 1):
		return "Infinity"
	case math.IsInf(f, -1):
		return "-Infinity"
	case size == 0 || size >= 1e-3 && size < 1e7:
		format = 'f'
	}
	s, exponent, scientific := strings.Cut(strconv.FormatFloat(f, format, -1, bits), "E")
	if !strings.Contains(s, ".") {
		s += ".0"
	}
	if scientific {
		s += "E" + strconv.Itoa(matched(exponent))
	}
	return s
}

// appendDecimal writes as Java does, so that the scale is kept and zeros are few: 1.50, 1.5E+9.
func appendDecimal(dst, v []byte) []byte {
	n, scale := Unscaled(v)
	if n.Sign() < 0 {
		dst = append(dst, '-')
	}
	digits := n.Abs(n).String()
	switch point := int64(len(digits)) - scale; {
	case scale == 0:
		return append(dst, digits...)
	case scale > 0 && point > 0:
		return fmt.Appendf(dst, "%s.%s", digits[:point], digits[point:])
	case scale > 0 && point > -6:
		return fmt.Appendf(dst, "0.%s%s", strings.Repeat("0", int(-point)), digits)
	default:
		return fmt.Appendf(dst, "%sE%+d", strings.TrimSuffix(digits[:1]+"."+digits[1:], "."), point-1)
	}
}

// appendInet writes as Java does, with all eight groups of an IPv6 address.
func appendInet(dst, v []byte) []byte {
	if len(v) == 4 {
		return fmt.Appendf(dst, "%d.%d.%d.%d", v[0], v[1], v[2], v[3])
	}
	for ; len(v) > 0; v = v[2:] {
		dst = fmt.Appendf(dst, "%x:", binary.BigEndian.Uint16(v))
	}
	return dst[:len(dst)-1]
}

// AppendLiteral appends a value as it is written in a statement.
func (t *Type) AppendLiteral(dst, v []byte) []byte {
	switch {
	case v == nil:
		return append(dst, "null"...)
	case t.IsText():
		return fmt.Appendf(dst, "'%s'", bytes.ReplaceAll(v, []byte("'"), []byte("''")))
	case t.IsCalendar() || t.Kind == KindTime || t.Kind == KindInet:
		return append(t.AppendPlain(append(dst, '\''), v), '\'')
	case t.IsScalar() && len(v) == 0 && t.Kind != KindBlob:
		return fmt.Appendf(dst, "blob_as_%s(0x)", t)
	case t.IsScalar():
		return t.AppendPlain(dst, v)
	}
	brackets := "{}"
	switch t.Kind {
	case KindList:
		brackets = "[]"
	case KindTuple:
		brackets = "()"
	}
	return t.appendEach(dst, v, brackets, func(dst []byte, i int, part []byte) []byte {
		if t.Kind == KindUDT {
			dst = append(append(dst, Quote(t.Fields[i])...), ": "...)
		}
		return t.Part(i).AppendLiteral(dst, part)
	})
}

// appendEach appends the parts of a value between brackets, with commas and colons.
func (t *Type) appendEach(dst, v []byte, brackets string, each func(dst []byte, i int, part []byte) []byte) []byte {
	dst = append(dst, brackets[0])
	parts, _ := t.Split(v) // it was checked
	for i, part := range parts {
		switch {
		case len(dst) > TextMax:
			return dst
		case t.Kind == KindMap && i%2 == 1:
			dst = append(dst, ": "...)
		case i > 0:
			dst = append(dst, ", "...)
		}
		dst = each(dst, i, part)
	}
	return append(dst, brackets[1])
}
