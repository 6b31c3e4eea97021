package types

import (
	"encoding/binary"
	"fmt"
	"unicode/utf8"
)

// refusal tells a client what is wrong with a value, in Cassandra's words where it has some.
type refusal string

func (r refusal) Error() string { return string(r) }

func refuse(format string, args ...any) error { return refusal(fmt.Sprintf(format, args...)) }

// Check reports what is wrong with a value. Null is a value of every type.
func (t *Type) Check(v []byte) error {
	if t.IsScalar() || v == nil {
		return t.checkScalar(v)
	}
	omissions := omissionsMax(v)
	return t.check(v, &omissions)
}

// omissionsMax bounds the fields that are left out: they cost a client nothing, and us a null each.
func omissionsMax(v []byte) int { return 1<<16 + len(v) }

func (t *Type) tooSparse() error {
	return refuse("Too many fields of %s are omitted: set them to null", t)
}

func (t *Type) check(v []byte, omissions *int) error {
	if t.IsScalar() || v == nil {
		return t.checkScalar(v)
	}
	n, err := t.count(v)
	if err != nil {
		return err
	}
	if !t.IsCollection() {
		if *omissions -= len(t.Of) - n; *omissions < 0 {
			return t.tooSparse()
		}
	}
	rest := t.body(v)
	for i := range n {
		var part []byte
		if part, rest, _ = cut(rest); part == nil && t.IsCollection() {
			return refuse("null is not supported inside collections")
		}
		if err := t.Part(i).check(part, omissions); err != nil {
			return err
		}
	}
	return nil
}

var wrongSize = map[Kind]string{
	KindBoolean: "Expected 1 or 0 byte value", KindTinyint: "Expected 1 byte for a tinyint",
	KindSmallint: "Expected 2 bytes for a smallint", KindInt: "Expected 4 or 0 byte int",
	KindBigint: "Expected 8 or 0 byte long", KindFloat: "Expected 4 or 0 byte value for a float",
	KindDouble: "Expected 8 or 0 byte value for a double", KindTimestamp: "Expected 8 or 0 byte long for date",
	KindDate: "Expected 4 byte long for date", KindTime: "Expected 8 byte long for time",
	KindUUID: "UUID should be 16 or 0 bytes", KindTimeUUID: "TimeUUID should be 16 or 0 bytes",
	KindCounter: "Expected 8 or 0 byte long",
}

func (t *Type) checkScalar(v []byte) error {
	if len(v) == 0 {
		return nil
	}
	if size := t.Size(); size > 0 && len(v) != size {
		return refuse("%s (%d)", wrongSize[t.Kind], len(v))
	}
	switch t.Kind {
	case KindText:
		if !utf8.Valid(v) {
			return refuse("String didn't validate.")
		}
	case KindASCII:
		for _, b := range v {
			if b >= utf8.RuneSelf {
				return refuse("Invalid byte for ascii: %d", int8(b))
			}
		}
	case KindTimeUUID:
		if v[6]>>4 != 1 {
			return refuse("Invalid version for TimeUUID type.")
		}
	case KindInet:
		if len(v) != 4 && len(v) != 16 {
			return refuse("Expected 4 or 16 byte inetaddress; got %d bytes", len(v))
		}
	case KindVarint:
		return checkDigits(v)
	case KindDecimal:
		if len(v) <= scaleSize {
			return refuse("Expected 0 or at least 5 bytes (%d)", len(v))
		}
		return checkDigits(v[scaleSize:])
	case KindDuration:
		_, err := decodePeriod(v)
		return err
	}
	return nil
}

// count returns how many parts a value has, if they are framed as the type says.
func (t *Type) count(v []byte) (int, error) {
	want := int64(len(t.Of))
	if t.IsCollection() {
		if len(v) < lengthSize {
			return 0, refuse("Not enough bytes to read a %s", t.Kind)
		}
		want *= int64(binary.BigEndian.Uint32(v))
	}
	n, rest := 0, t.body(v)
	for ; int64(n) < want && (len(rest) > 0 || t.IsCollection()); n++ {
		var ok bool
		if _, rest, ok = cut(rest); !ok {
			return 0, refuse("Not enough bytes to read a %s", t.Kind)
		}
	}
	switch {
	case len(rest) == 0:
		return n, nil
	case t.IsCollection():
		return 0, refuse("Unexpected extraneous bytes after %s value", t.Kind)
	default:
		return 0, refuse("Invalid remaining data after end of %s value", t.Kind)
	}
}
