package export

import (
	"errors"
	"math"
	"net/netip"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/types"
)

// lineMax bounds a line. Maps within the keys of maps double their backslashes at each level.
const lineMax = 256 << 20

var errLineMax = errors.New(`a row has more than 256 MiB as JSON: use "dunlin restore" for this table`)

// valueWriter writes values so that INSERT JSON reads them back. That is SELECT JSON's text, with two
// exceptions: SELECT JSON writes NaN and the infinities as null, and breaks off at types.TextMax.
type valueWriter struct {
	scratch []byte
	// inexact says that INSERT JSON has no spelling for some value that was written.
	inexact bool
}

func (w *valueWriter) append(dst []byte, t *types.Type, v []byte) ([]byte, error) {
	switch {
	case v == nil:
		return append(dst, "null"...), nil
	case !t.IsScalar():
		return w.appendParts(dst, t, v)
	case t.IsText():
		return w.appendString(dst, v), nil
	case t.IsFloat() && !isFinite(types.Float64(v)):
		return append(t.AppendPlain(append(dst, '"'), v), '"'), nil
	}
	w.inexact = w.inexact || lacksLiteral(t, v)
	return t.AppendJSON(dst, v), nil
}

func isFinite(f float64) bool { return !math.IsNaN(f) && !math.IsInf(f, 0) }

// lacksLiteral reports the values that only a driver can write: a time outside the day, whose
// literal is refused, and an IPv4 address in 16 bytes, whose literal gives 4.
func lacksLiteral(t *types.Type, v []byte) bool {
	switch t.Kind {
	case types.KindTime:
		nanos := time.Duration(types.Int64(v))
		return nanos < 0 || nanos >= 24*time.Hour
	case types.KindInet:
		address, _ := netip.AddrFromSlice(v) // the empty value is no address
		return address.Is4In6()
	}
	return false
}

// appendString escapes a text in pieces that stay below types.TextMax.
func (w *valueWriter) appendString(dst, text []byte) []byte {
	const pieceBytes = 64 << 10
	dst = append(dst, '"')
	for piece := range slices.Chunk(text, pieceBytes) {
		w.scratch = types.Text.AppendJSON(w.scratch[:0], piece)
		dst = append(dst, w.scratch[1:len(w.scratch)-1]...)
	}
	return append(dst, '"')
}

func (w *valueWriter) appendParts(dst []byte, t *types.Type, v []byte) ([]byte, error) {
	parts, err := t.Split(v)
	if err != nil {
		return dst, err
	}
	brackets := "[]"
	if t.Kind == types.KindMap || t.Kind == types.KindUDT {
		brackets = "{}"
	}
	dst = append(dst, brackets[0])
	for i, part := range parts {
		switch {
		case t.Kind == types.KindMap && i%2 == 1:
			dst = append(dst, ": "...)
		case i > 0:
			dst = append(dst, ", "...)
		}
		if t.Kind == types.KindUDT {
			dst = append(w.appendString(dst, []byte(types.JSONName(t.Fields[i]))), ": "...)
		}
		start := len(dst)
		if dst, err = w.append(dst, t.Part(i), part); err != nil {
			return dst, err
		}
		isKey := t.Kind == types.KindMap && i%2 == 0
		if isKey && dst[start] != '"' {
			dst = w.appendString(dst[:start], slices.Clone(dst[start:]))
		}
		if len(dst) > lineMax {
			return dst, errLineMax
		}
	}
	return append(dst, brackets[1]), nil
}
