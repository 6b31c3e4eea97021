package types

import (
	"bytes"
	"cmp"
	"encoding/json"
	"math/big"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

var fieldNames = []string{"a", "B", `"c"`, "d"}

func genType(t *rapid.T, depth int) *Type {
	if depth == 0 {
		return rapid.SampledFrom(Scalars()).Draw(t, "scalar")
	}
	part := func() *Type { return genType(t, rapid.IntRange(0, depth-1).Draw(t, "depth")) }
	switch rapid.IntRange(0, 4).Draw(t, "kind") {
	case 0:
		return ListOf(part())
	case 1:
		return SetOf(part())
	case 2:
		return MapOf(part(), part())
	case 3:
		return TupleOf(part(), part())
	default:
		return UserType("ks", "u", fieldNames[:3], []*Type{part(), part(), part()})
	}
}

// genScalar draws from few bytes, so that values are often equal, or nearly.
func genScalar(t *rapid.T, typ *Type) []byte {
	some := func(least, most int) []byte {
		return rapid.SliceOfN(rapid.SampledFrom([]byte{0, 1, 10, 100, markEnd, 0x7f, 0x80, 0xf6, 0xfe, 0xff}), least, most).Draw(t, "bytes")
	}
	if rapid.IntRange(0, 9).Draw(t, "empty") == 5 {
		return []byte{}
	}
	switch typ.Kind {
	case KindText, KindASCII:
		return []byte(rapid.StringOfN(rapid.RuneFrom([]rune("\x00a8\"'\\\n")), 1, 3, -1).Draw(t, "text"))
	case KindBlob, KindVarint:
		return some(1, 3)
	case KindDecimal:
		return append(FromInt64(Int, rapid.Int64Range(-45, 45).Draw(t, "scale")), some(1, 2)...)
	case KindInet:
		return bytes.Repeat(some(4, 4), 1+3*rapid.IntRange(0, 1).Draw(t, "v6"))
	case KindFloat, KindDouble:
		return FromFloat64(typ, float64(rapid.Float32().Draw(t, "float")))
	case KindTime:
		return FromInt64(Time, rapid.Int64Range(0, secondsADay*1e9-1).Draw(t, "nanos"))
	case KindDuration:
		sign := rapid.Int64Range(-1, 0).Draw(t, "sign")
		part := func(bits int) int64 { return sign ^ rapid.Int64Range(0, 1<<bits-1).Draw(t, "part") }
		return Period{part(31), part(31), part(63)}.Value()
	case KindTimeUUID:
		return slices.Concat(some(6, 6), []byte{0x11}, some(9, 9))
	}
	return some(typ.Size(), typ.Size())
}

func genValue(t *rapid.T, typ *Type) []byte {
	if typ.IsScalar() {
		return genScalar(t, typ)
	}
	n := rapid.IntRange(0, len(typ.Of)).Draw(t, "fields")
	if typ.IsCollection() {
		n = len(typ.Of) * rapid.IntRange(0, 3).Draw(t, "elements")
	}
	parts := make([][]byte, n)
	for i := range parts {
		if typ.IsCollection() || rapid.Bool().Draw(t, "given") {
			parts[i] = genValue(t, typ.Part(i))
		}
	}
	return typ.Join(parts)
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// forAll checks a law with two values of each scalar type and of some nested ones.
func forAll(t *testing.T, law func(t *rapid.T, typ *Type, a, b []byte)) {
	rapid.Check(t, func(t *rapid.T) {
		for _, typ := range append(Scalars(), genType(t, 1), genType(t, 1), genType(t, 2), genType(t, 3)) {
			law(t, typ, must(typ.Normalize(genValue(t, typ))), must(typ.Normalize(genValue(t, typ))))
		}
	})
}

// order is CQL's, written without keys for numbers and for what has parts. Package
// record does the same for the other scalars.
func order(typ *Type, a, b []byte) int {
	switch {
	case a == nil && b == nil:
		return 0
	case a == nil:
		return -1
	case b == nil:
		return 1
	case !typ.IsScalar():
		i := -1
		return slices.CompareFunc(must(typ.Split(a)), must(typ.Split(b)), func(x, y []byte) int { i++; return order(typ.Part(i), x, y) })
	case len(a) == 0 || len(b) == 0:
		return cmp.Compare(len(a), len(b))
	case typ.IsInteger() || typ.Kind == KindDecimal:
		x, _ := new(big.Rat).SetString(string(typ.AppendPlain(nil, a)))
		y, _ := new(big.Rat).SetString(string(typ.AppendPlain(nil, b)))
		return x.Cmp(y)
	}
	return typ.Compare(a, b)
}

func TestKeysAreOrderedAsValues(t *testing.T) {
	forAll(t, func(t *rapid.T, typ *Type, a, b []byte) {
		want := order(typ, a, b)
		if got, alone := typ.Compare(a, b), bytes.Compare(typ.AppendKey(nil, a, false), typ.AppendKey(nil, b, false)); got != want || alone != want {
			t.Fatalf("%s: %x against %x is %d, as keys %d, want %d", typ, a, b, got, alone, want)
		}
		for sign, desc := range map[int]bool{1: false, -1: true} {
			x, y := append(typ.AppendKey(nil, a, desc), 0x10), append(typ.AppendKey(nil, b, desc), 0xef)
			if bytes.Compare(x, y) != cmp.Or(sign*want, -1) || bytes.HasPrefix(x, y) || bytes.HasPrefix(y, x) {
				t.Fatalf("%s: %x and %x have the keys %x and %x, want %d", typ, a, b, x, y, sign*want)
			}
			if at, ok := typ.KeyInstant(x, desc); ok != (len(a) > 0 && (typ == TimeUUID || typ == Timestamp)) || ok && !at.Equal(typ.Instant(a)) {
				t.Fatalf("%s: the key of %x has the time %s (%v)", typ, a, at, ok)
			}
			back, rest, ok := typ.TakeKey(nil, x, desc)
			if !ok || len(rest) != 1 || typ.Check(back) != nil || order(typ, a, back) != 0 {
				t.Fatalf("%s: %x came back from %x as %x, %x left (%v)", typ, a, x, back, rest, ok)
			}
		}
	})
}

func TestAnAddedFieldChangesNoKey(t *testing.T) {
	forAll(t, func(t *rapid.T, typ *Type, a, _ []byte) {
		before, after := UserType("ks", "u", fieldNames[:1], []*Type{typ}), UserType("ks", "u", fieldNames[:2], []*Type{typ, Int})
		padded, desc := after.Join([][]byte{a, nil}), rapid.Bool().Draw(t, "desc")
		key := before.AppendKey(nil, before.Join([][]byte{a}), desc)
		if back, _, _ := after.TakeKey(nil, key, desc); !bytes.Equal(key, after.AppendKey(nil, padded, desc)) || order(after, back, padded) != 0 {
			t.Fatalf("%s: the key of %x was %x, and is read as %x", typ, a, key, back)
		}
	})
}

func TestNormalizedMapsAreSortedAndKeepTheLastValue(t *testing.T) {
	forAll(t, func(t *rapid.T, typ *Type, a, b []byte) {
		m := MapOf(typ, Tinyint)
		want := map[int][][]byte{-1: {a, {3}, b, {2}}, 0: {a, {3}}, 1: {b, {2}, a, {3}}}[order(typ, a, b)]
		got := must(m.Normalize(m.Join([][]byte{a, {1}, b, {2}, a, {3}})))
		if again := must(m.Normalize(got)); !bytes.Equal(got, m.Join(want)) || &again[0] != &got[0] {
			t.Fatalf("%s: %s", m, m.AppendLiteral(nil, got))
		}
	})
}

func TestValuesComeBackFromTextAndJSON(t *testing.T) {
	forAll(t, func(t *rapid.T, typ *Type, a, _ []byte) {
		text := typ.AppendJSON(nil, a)
		back, err := typ.ParseJSON(text)
		if err != nil || order(typ, a, back) != 0 || !bytes.Equal(typ.AppendJSON(nil, back), text) {
			t.Fatalf("%s: %x came back from %s as %x (%v)", typ, a, text, back, err)
		}
		if typ.IsScalar() && order(typ, a, must(typ.Parse(string(typ.AppendPlain(nil, a))))) != 0 {
			t.Fatalf("%s: %x does not come back from %s", typ, a, typ.AppendPlain(nil, a))
		}
	})
}

func TestTypesComeBackFromTheCatalog(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		typ, back := genType(t, 3), new(Type)
		if err := json.Unmarshal(must(json.Marshal(typ)), back); err != nil || !back.Equal(typ) || !typ.Freeze().Accepts(back) {
			t.Fatalf("%s came back as %s (%v)", typ, back, err)
		}
	})
}

// FuzzValues takes the same bytes as a value, a key, a literal and JSON.
func FuzzValues(f *testing.F) {
	u := UserType("ks", "u", fieldNames, []*Type{Text, SetOf(Varint), Duration, TimeUUID})
	all := append(Scalars(), u, ListOf(u), SetOf(Decimal), MapOf(TupleOf(Blob, Int), Double))
	for i, typ := range all {
		v := rapid.Custom(func(t *rapid.T) []byte { return genValue(t, typ) }).Example(i)
		for _, seed := range [][]byte{v, typ.AppendKey(nil, v, false), bytes.Trim(typ.AppendJSON(nil, v), `"`)} {
			f.Add(uint8(i), seed)
		}
	}
	f.Fuzz(func(t *testing.T, which uint8, b []byte) {
		typ, desc := all[int(which)%len(all)], which >= 128
		typ.Compare(b, typ.AppendKey(typ.AppendLiteral(typ.AppendJSON(nil, b), b), b, desc)) // unchecked: no panic
		if v, rest, ok := typ.TakeKey(nil, b, desc); ok && !bytes.Equal(append(typ.AppendKey(nil, v, desc), rest...), b) {
			t.Fatalf("%s: %x is a second key of %x", typ, b, v)
		}
		accepted := func(v []byte, err error) {
			if err != nil || v == nil {
				return
			}
			back, _, _ := typ.TakeKey(nil, typ.AppendKey(nil, v, desc), desc)
			if typ.Check(v) != nil || typ.Compare(v, back) != 0 || !json.Valid(typ.AppendJSON(nil, v)) {
				t.Fatalf("%s: %x came back as %x, and is %s", typ, v, back, typ.AppendJSON(nil, v))
			}
		}
		accepted(typ.Normalize(b))
		accepted(typ.Parse(string(b)))
		accepted(typ.ParseJSON(b))
	})
}
