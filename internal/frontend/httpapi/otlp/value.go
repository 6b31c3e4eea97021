package otlp

import (
	"encoding/base64"
	"math"
	"strconv"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/dunlindb/dunlin/event"
)

// field is one of a message that was read whole.
type field struct {
	number protowire.Number
	kind   protowire.Type
	value  uint64
	bytes  []byte
}

// is reports whether a field has a number, and holds a message or a string.
func (f field) is(number protowire.Number) bool {
	return f.number == number && f.kind == protowire.BytesType
}

// fields calls f for each field of a message. cut: its end may be missing.
func fields(b []byte, cut bool, f func(field) error) error {
	for len(b) > 0 {
		next, rest, err := take(b, cut)
		if err != nil || rest == nil {
			return err
		}
		if err := f(next); err != nil {
			return err
		}
		b = rest
	}
	return nil
}

// take takes the first field of a message. rest is nil if the field is cut off before its
// value.
func take(b []byte, cut bool) (f field, rest []byte, err error) {
	number, kind, n := protowire.ConsumeTag(b)
	if n < 0 {
		return f, nil, unless(cut)
	}
	b = b[n:]
	f = field{number: number, kind: kind}
	switch kind {
	case protowire.VarintType:
		f.value, n = protowire.ConsumeVarint(b)
	case protowire.Fixed64Type:
		f.value, n = protowire.ConsumeFixed64(b)
	case protowire.Fixed32Type:
		var v uint32
		v, n = protowire.ConsumeFixed32(b)
		f.value = uint64(v)
	case protowire.BytesType:
		f.bytes, n = protowire.ConsumeBytes(b)
		if _, size := protowire.ConsumeVarint(b); n < 0 && size > 0 && cut {
			f.bytes, n = b[size:], len(b)
		}
	default:
		n = protowire.ConsumeFieldValue(number, kind, b)
	}
	if n < 0 {
		return f, nil, unless(cut)
	}
	return f, b[n:], nil
}

func unless(cut bool) error {
	if cut {
		return nil
	}
	return errNotProto
}

// depthMax is how deep values may be nested, which is what most protobuf libraries read.
const depthMax = 100

// tooDeep is in the place of those that are deeper.
const tooDeep = `"(nested deeper than 100)"`

// values turns the protocol's values into plain JSON.
type values struct {
	cut      bool // only the beginning of the message is there
	repaired bool // a value could not be kept as it came
}

// appendAny appends an AnyValue as plain JSON.
func (v *values) appendAny(dst, b []byte, depth int) ([]byte, error) {
	if depth > depthMax {
		v.repaired = true
		return append(dst, tooDeep...), nil
	}
	from := len(dst)
	dst = append(dst, "null"...)
	err := fields(b, v.cut, func(f field) (err error) {
		if f.number > 7 { // of a later protocol
			return nil
		}
		dst = dst[:from]
		switch f.number {
		case 1:
			dst = v.appendText(dst, f.bytes)
		case 2:
			dst = strconv.AppendBool(dst, f.value != 0)
		case 3:
			dst = strconv.AppendInt(dst, int64(f.value), 10)
		case 4:
			dst = appendFloat(dst, math.Float64frombits(f.value))
		case 5:
			dst, err = v.appendList(dst, f.bytes, depth)
		case 6:
			dst, err = v.appendMap(dst, f.bytes, depth)
		case 7:
			dst = append(base64.StdEncoding.AppendEncode(append(dst, '"'), f.bytes), '"')
		}
		return err
	})
	return dst, err
}

func (v *values) appendList(dst, b []byte, depth int) ([]byte, error) {
	dst = append(dst, '[')
	err := fields(b, v.cut, func(f field) (err error) {
		if f.number == 1 {
			dst, err = v.appendAny(comma(dst), f.bytes, depth+1)
		}
		return err
	})
	return append(dst, ']'), err
}

func (v *values) appendMap(dst, b []byte, depth int) ([]byte, error) {
	dst = append(dst, '{')
	err := fields(b, v.cut, func(f field) (err error) {
		if f.number == 1 {
			dst, err = v.appendKeyValue(comma(dst), f.bytes, depth+1)
		}
		return err
	})
	return append(dst, '}'), err
}

// appendAttribute appends a KeyValue to an object that closed will close.
func (v *values) appendAttribute(dst, b []byte) ([]byte, error) {
	if len(dst) == 0 {
		dst = append(dst, '{')
	}
	return v.appendKeyValue(comma(dst), b, 0)
}

// closed ends an object that is not empty; else it returns nil.
func closed(attributes []byte) []byte {
	if len(attributes) == 0 {
		return nil
	}
	return append(attributes, '}')
}

func (v *values) appendKeyValue(dst, b []byte, depth int) ([]byte, error) {
	var key, value []byte
	err := fields(b, v.cut, func(f field) error {
		switch f.number {
		case 1:
			key = f.bytes
		case 2:
			value = f.bytes
		}
		return nil
	})
	if err != nil {
		return dst, err
	}
	return v.appendAny(append(v.appendText(dst, key), ':'), value, depth)
}

// comma separates what is appended next from what is there.
func comma(dst []byte) []byte {
	if last := dst[len(dst)-1]; last == '{' || last == '[' {
		return dst
	}
	return append(dst, ',')
}

// appendText appends a JSON string. Invalid bytes stay: see ingest.Record.Repaired.
func (v *values) appendText(dst, text []byte) []byte {
	if !utf8.Valid(text) {
		v.repaired = true
	}
	return event.AppendString(dst, text)
}

// appendFloat appends a number, or the name of one that JSON lacks.
func appendFloat(dst []byte, f float64) []byte {
	switch {
	case math.IsNaN(f):
		return append(dst, `"NaN"`...)
	case math.IsInf(f, 1):
		return append(dst, `"Infinity"`...)
	case math.IsInf(f, -1):
		return append(dst, `"-Infinity"`...)
	}
	return strconv.AppendFloat(dst, f, 'g', -1, 64)
}

// number is a number's JSON; nil for 0.
func number(n uint64) []byte {
	if n == 0 {
		return nil
	}
	return strconv.AppendUint(nil, n, 10)
}
