package types

import (
	"encoding/hex"
	"errors"
	"math/big"
	"net/netip"
	"strconv"
	"strings"

	"github.com/google/uuid"
)

// literalMax is the longest literal of a type other than text and blob.
const literalMax = DigitsMax + 32

// Parse reads the literal of a scalar, without its quotes. No text is the empty value.
func (t *Type) Parse(text string) ([]byte, error) {
	switch {
	case !t.IsScalar():
		return nil, refuse("A %s cannot be made from '%.80s'", t, text)
	case t.IsText() || text == "":
		v := []byte(text)
		if t.Kind == KindASCII && t.Check(v) != nil {
			return nil, refuse("Invalid ASCII character in string literal: %.80s", text)
		}
		return v, t.Check(v)
	case t.Kind == KindBlob:
		return parseBlob(text)
	case len(text) > literalMax:
		return nil, refuse("A literal of type %s has at most %d characters", t, DigitsMax)
	}
	switch t.Kind {
	case KindTimestamp:
		return parseTimestamp(text)
	case KindDate:
		return parseDate(text)
	case KindTime:
		return parseTime(text)
	case KindDuration:
		return parseDuration(text)
	case KindDecimal:
		return parseDecimal(text)
	}
	v := t.parsePlain(text)
	switch {
	case v == nil:
		return nil, refuse("Unable to make %s from '%.80s'", javaNames[t.Kind], text)
	case t.Kind == KindTimeUUID && t.Check(v) != nil:
		return nil, refuse("TimeUUID supports only version 1 UUIDs")
	}
	return v, t.Check(v)
}

// javaNames are what Cassandra's messages call the types.
var javaNames = map[Kind]string{
	KindBoolean: "boolean", KindTinyint: "byte", KindSmallint: "short", KindInt: "int", KindBigint: "long", KindVarint: "int",
	KindFloat: "float", KindDouble: "double", KindUUID: "UUID", KindTimeUUID: "UUID", KindInet: "inet address", KindCounter: "long",
}

// parsePlain returns nil if the text is no literal of the type.
func (t *Type) parsePlain(text string) []byte {
	switch t.Kind {
	case KindBoolean:
		if strings.EqualFold(text, "true") {
			return []byte{1}
		} else if strings.EqualFold(text, "false") {
			return []byte{0}
		}
	case KindFloat, KindDouble:
		if strings.EqualFold(text, "-NaN") {
			text = "NaN"
		}
		if f, err := strconv.ParseFloat(text, 8*t.Size()); err == nil || errors.Is(err, strconv.ErrRange) {
			return FromFloat64(t, f)
		}
	case KindVarint:
		if n, ok := new(big.Int).SetString(text, 10); ok {
			v, _ := FromBigInt(n) // Parse checks it
			return v
		}
	case KindUUID, KindTimeUUID:
		if u, err := uuid.Parse(text); err == nil && len(text) == 36 {
			return u[:]
		}
	case KindInet:
		if a, err := netip.ParseAddr(text); err == nil && a.Zone() == "" {
			return a.Unmap().AsSlice()
		}
	default:
		if n, err := strconv.ParseInt(text, 10, 8*t.Size()); err == nil {
			return FromInt64(t, n)
		}
	}
	return nil
}

func hasHexPrefix(s string) bool { return len(s) >= 2 && strings.EqualFold(s[:2], "0x") }

func parseBlob(text string) ([]byte, error) {
	if hasHexPrefix(text) {
		text = text[2:]
	}
	v, err := hex.DecodeString(text)
	if err != nil {
		return nil, refuse("cannot parse '%.80s' as hex bytes", text)
	}
	return v, nil
}

func parseDecimal(text string) ([]byte, error) {
	mantissa, power, scientific := strings.Cut(strings.ToLower(text), "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	n, ok := new(big.Int).SetString(whole+fraction, 10)
	exponent, err := strconv.ParseInt(power, 10, 8*exponentSize)
	if !ok || !isDigits("0"+fraction) || scientific && err != nil {
		return nil, refuse("unable to make BigDecimal from '%.80s'", text)
	}
	return FromUnscaled(n, int64(len(fraction))-exponent)
}
