package types

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"math"
	"slices"
	"strings"
	"testing"
)

func unhex(s string) []byte { return must(hex.DecodeString(strings.ReplaceAll(s, " ", ""))) }

func TestLiterals(t *testing.T) {
	for _, tc := range []struct {
		typ   *Type
		value string
		forms string // the first is the one that is written
	}{
		{Varint, "0080", "128"}, {Varint, "80", "-128"}, {Varint, "ff7f", "-129"}, {Varint, "00", "0|-0"},
		{Decimal, "00000002 0096", "1.50|150e-2|.150E1"}, {Decimal, "fffffff8 f1", "-1.5E+9"},
		{Decimal, "00000006 01", "0.000001"}, {Decimal, "00000007 01", "1E-7"},
		{Float, "7fc00000", "NaN|-nan"}, {Float, "ff800000", "-Infinity|-1e99"}, {Float, "4b189680", "1.0E7"},
		{Double, "3ff0000000000000", "1.0|1|1."}, {Boolean, "01", "true|TRUE"},
		{Inet, "7f000001", "127.0.0.1|::ffff:127.0.0.1"},
		{Timestamp, "000000000036ee80", "1970-01-01T01:00:00.000Z|3600000|1970-01-01 01:00|1970-1-1 1:00:00.0009|1970-01-01-01|" +
			"1970-01-01T06:30+0530|1970-01-01 00:30:00 -00:30|1969-12-31 17:00 PST|1970-01-01 03:00 GMT+02:00"},
		{Timestamp, "ffffffffffffff9c", "1969-12-31T23:59:59.900Z|-100|1969-12-31 23:59:59.9"},
		{Date, "80000000", "1970-01-01|2147483648"}, {Date, "00000000", "-5877641-06-23|0"}, {Date, "ffffffff", "5881580-07-11"},
		{Time, "0000000059682f00", "00:00:01.500000000|0:0:1.5|1500000000"},
		{Duration, "1c 1c 00", "1y2mo14d|14MO2w|P1Y2M14D|P0001-02-14T00:00:00"}, {Duration, "00 0d 00", "-7d|-P1W"},
		{Duration, "00 00 c3e800", "128us|128µs|128000ns"}, {Duration, "000000", "0s|PT0M"},
	} {
		want, forms := unhex(tc.value), strings.Split(tc.forms, "|")
		if got := tc.typ.AppendPlain(nil, want); string(got) != forms[0] {
			t.Errorf("%s %s is written as %s", tc.typ, forms[0], got)
		}
		for _, form := range forms {
			if got, err := tc.typ.Parse(form); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%s %s is %x (%v), want %x", tc.typ, form, got, err, want)
			}
		}
	}
}

func TestWrongLiteralsAreRefused(t *testing.T) {
	for typ, forms := range map[*Type]string{
		Tinyint: "128|1.0|0x1", Varint: "1e3|1_0|" + strings.Repeat("9", DigitsMax+2), Decimal: ".|.-1|1e|NaN|1e2147483649",
		ASCII: "é", Text: "\xff", Blob: "0x1|0xfg", Inet: "localhost|fe80::1%eth0", TimeUUID: "cc520882-9507-44fb-8fc9-b349ecdee658",
		Timestamp: "2025-02-29|2025-13-01|2025-01-01 24:01|2025-01-01 10|2025-01-01 XYZ|2025-01-01+1900|999999999-01-01",
		Date:      "-1|4294967296|5881580-07-12|2025-01-01 00:00", Time: "-1|86400000000000|10:00|10:60:00",
		Duration: "-|1|1d1d|1d1y|1.5h|P1W1D|2147483648d|178956970y8mo|99999999999999999999ns",
	} {
		for form := range strings.SplitSeq(forms, "|") {
			if v, err := typ.Parse(form); err == nil {
				t.Errorf("%s %.40s was read as %.20x", typ, form, v)
			}
		}
	}
}

func TestWrongValuesAreRefused(t *testing.T) {
	for typ, values := range map[*Type]string{
		Decimal: "00000000", Duration: "0000|00000000|020100|f1000000000000|0000ff", Varint: strings.Repeat("01", varintMax+1),
		ListOf(Int):     "|7fffffff|ffffffff|00000001 ffffffff|00000001 7fffffff|00000001 00000001 00|00000000 00",
		MapOf(Int, Int): "80000000|00000001 00000000", TupleOf(Int): "00|00000000 00000000",
	} {
		for value := range strings.SplitSeq(values, "|") {
			if typ.Check(unhex(value)) == nil {
				t.Errorf("%s %.40s was accepted", typ, value)
			}
		}
	}
}

// These bytes are on disks.
func TestKeysKeepTheirBytes(t *testing.T) {
	for _, tc := range []struct {
		typ             *Type
		json, key, back string
	}{
		{Int, `""`, "3f", "blob_as_int(0x)"}, {Text, `""`, "40 00", "''"}, {Varint, "-129", "40 7ffe ff7f", "-129"},
		{Decimal, "10.50", "40 81 8000000002 313035 00", "10.5"}, {Decimal, "0.00", "40 80", "0"},
		{Decimal, "-1e2", "40 7f 7ffffffffc ce ff", "-100"}, {Decimal, "10e2147483648", "40 81 8080000002 31 00", "1.0E+2147483649"},
		{TupleOf(Int, Text, Int), `[null, "'", null]`, "40 3e 402700 38", "(null, '''', null)"},
		{MapOf(Tinyint, ListOf(Boolean)), `{"1": [true]}`, "40 4081 40400138 38", "{1: [true]}"},
	} {
		key := tc.typ.AppendKey(nil, must(tc.typ.ParseJSON([]byte(tc.json))), false)
		back, _, _ := tc.typ.TakeKey(nil, key, false)
		if got := tc.typ.AppendLiteral(nil, back); !bytes.Equal(key, unhex(tc.key)) || string(got) != tc.back {
			t.Errorf("%s %s has the key %x, and comes back as %s", tc.typ, tc.json, key, got)
		}
	}
}

func TestBoundsOfTimeUUIDs(t *testing.T) {
	const first, last = "00000000-0000-1000-8080-808080808080", "ffffffff-ffff-1fff-7f7f-7f7f7f7f7f7f"
	for want, v := range map[string][]byte{
		"13814000-1dd2-11b2-8080-808080808080": MinTimeUUID(0), "1381670f-1dd2-11b2-7f7f-7f7f7f7f7f7f": MaxTimeUUID(0),
		first: MaxTimeUUID(math.MinInt64), last: MinTimeUUID(math.MaxInt64),
	} {
		if got := TimeUUID.AppendPlain(nil, v); string(got) != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestSmallInputsDoNotBecomeHuge(t *testing.T) {
	wide := ListOf(UserType("ks", "u", make([]string, 1000), slices.Repeat([]*Type{Int}, 1000)))
	if wide.Check(wide.Join(slices.Repeat([][]byte{{}}, 1000))) == nil {
		t.Error("a million fields that are left out were accepted")
	}
	if _, err := wide.ParseJSON([]byte("[" + strings.Repeat("{},", 1000) + "{}]")); err == nil {
		t.Error("a million fields that JSON leaves out were accepted")
	}
	keys, doubled, v := Text, Text, []byte(`""""`)
	for range DepthMax - 1 {
		keys, doubled = MapOf(keys, Text), TupleOf(doubled, doubled)
		v = keys.Join([][]byte{v, {}})
	}
	if n := len(keys.AppendJSON(nil, v)); n <= TextMax || n > 2*TextMax {
		t.Errorf("keys within keys, whose escapes double, make %d bytes", n)
	}
	if keys.Validate() != nil || ListOf(keys).Validate() == nil || doubled.Validate() == nil {
		t.Error("the limits of types do not hold")
	}
}

func TestTheCatalogWritesScalarsAsNames(t *testing.T) {
	if got := must(json.Marshal(TimeUUID)); string(got) != `"timeuuid"` {
		t.Errorf("%s", got)
	}
	for _, bad := range []string{`""`, `"Text"`, `"list"`, `{"kind":"map","of":["int"]}`, `{"kind":"set","of":[null]}`} {
		if json.Unmarshal([]byte(bad), new(Type)) == nil {
			t.Errorf("%s was accepted", bad)
		}
	}
}

func TestValuesInOrderCostNoAllocation(t *testing.T) {
	typ := MapOf(Text, SetOf(TupleOf(Bigint, Varint, Duration)))
	v, key := must(typ.ParseJSON([]byte(`{"a": [[1, 2, "1d"], [1, 3, null]], "b": []}`))), make([]byte, 0, 256)
	if n := testing.AllocsPerRun(10, func() { typ.AppendKey(key, must(typ.Normalize(v)), true) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
