package export

import (
	"bytes"
	"encoding/json"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// generator draws types, and values at their edges.
type generator struct {
	*rand.Rand
	notFinite bool // it has drawn NaN or an infinity
}

func oneOf[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g *generator) typ(depth int) *types.Type {
	part := func() *types.Type { return g.typ(g.IntN(depth)) }
	switch kind := g.IntN(5); {
	case depth == 0:
		return oneOf(g, append(types.Scalars(), types.Float, types.Double)...)
	case kind == 0:
		return types.ListOf(part())
	case kind == 1:
		return types.SetOf(part())
	case kind == 2:
		return types.MapOf(part(), part())
	case kind == 3:
		return types.TupleOf(part(), part())
	}
	return types.UserType("ks", "u", []string{"a", "Bé", `"c"`}, []*types.Type{part(), part(), part()})
}

func (g *generator) bytes(n int) []byte {
	v := bytes.Repeat([]byte{oneOf[byte](g, 0, 0xff)}, n)
	for range g.IntN(4) {
		v[oneOf(g, 0, g.IntN(n))] = oneOf(g, 0x7f, 0x80, byte(g.Uint32()))
	}
	return v
}

func (g *generator) scalar(t *types.Type) []byte {
	if g.IntN(20) == 0 {
		return []byte{}
	}
	switch t.Kind {
	case types.KindText:
		return []byte(oneOf(g, "null", "NaN", "\x00\b\n\x7f", `"'\`, "é\u2028😀\ufffd", "[1]", "0x"))
	case types.KindASCII:
		return []byte{byte(g.IntN(128))}
	case types.KindBoolean:
		return []byte{byte(g.IntN(2))}
	case types.KindBlob, types.KindVarint:
		return g.bytes(1 + g.IntN(20))
	case types.KindDecimal:
		return append(g.bytes(4), g.bytes(1+g.IntN(20))...)
	case types.KindInet:
		return oneOf(g, g.bytes(4), g.bytes(16), slices.Concat(make([]byte, 10), []byte{0xff, 0xff}, g.bytes(4)))
	case types.KindFloat, types.KindDouble:
		v := types.FromFloat64(t, oneOf(g, math.NaN(), math.Inf(1), math.Inf(-1), math.Copysign(0, -1), types.Float64(g.bytes(t.Size())), g.NormFloat64()))
		g.notFinite = g.notFinite || !isFinite(types.Float64(v))
		return v
	case types.KindTime:
		return oneOf(g, g.bytes(8), types.FromInt64(t, g.Int64N(86400e9)))
	case types.KindDuration:
		sign := -g.Int64N(2)
		part := func(most int64) int64 { return sign ^ oneOf(g, 0, most, g.Int64N(most)) }
		return types.Period{Months: part(math.MaxInt32), Days: part(math.MaxInt32), Nanos: part(math.MaxInt64)}.Value()
	case types.KindTimeUUID:
		return slices.Concat(g.bytes(6), []byte{0x1f}, g.bytes(9))
	}
	return g.bytes(t.Size())
}

func (g *generator) value(t *types.Type) []byte {
	if t.IsScalar() {
		return g.scalar(t)
	}
	n := g.IntN(len(t.Of) + 1)
	if t.IsCollection() {
		n = len(t.Of) * g.IntN(4)
	}
	parts := make([][]byte, n)
	for i := range parts {
		if t.IsCollection() || g.IntN(4) > 0 {
			parts[i] = g.value(t.Part(i))
		}
	}
	return t.Join(parts)
}

// TestEveryValueComesBackOrIsCounted reads values as INSERT JSON does.
func TestEveryValueComesBackOrIsCounted(t *testing.T) {
	seeds := uint64(100_000)
	if testing.Short() {
		seeds = 10_000
	}
	for seed := range seeds {
		g := &generator{Rand: rand.New(rand.NewPCG(seed, 0))}
		typ := g.typ(g.IntN(4))
		v, err := typ.Normalize(g.value(typ))
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		var w valueWriter
		text, err := w.append(nil, typ, v)
		if err != nil || !json.Valid(text) {
			t.Fatalf("seed %d: %s: %x is written as %s (%v)", seed, typ, v, text, err)
		}
		if selected := typ.AppendJSON(nil, v); !g.notFinite && !bytes.Equal(text, selected) {
			t.Fatalf("seed %d: %s: got %s, and SELECT JSON has %s", seed, typ, text, selected)
		}
		back, err := typ.ParseJSON(text)
		// Literals tell apart what only compares as equal, such as 1.0 and 1.00.
		same := err == nil && typ.Compare(v, back) == 0 && bytes.Equal(typ.AppendLiteral(nil, v), typ.AppendLiteral(nil, back))
		if same == w.inexact {
			t.Fatalf("seed %d: %s: %x came back from %s as %x (%v); counted: %v", seed, typ, v, text, back, err, w.inexact)
		}
	}
}

func TestLongTextsAreWhole(t *testing.T) {
	var w valueWriter
	text, err := w.append(make([]byte, types.TextMax), types.ListOf(types.Text), types.ListOf(types.Text).Join([][]byte{[]byte("a\n"), []byte("b")}))
	if got := string(text[types.TextMax:]); got != `["a\n", "b"]` {
		t.Errorf("got %s (%v)", got, err)
	}
}

func TestRowsThatDoNotComeBackAreCounted(t *testing.T) {
	table := &schema.Table{ID: 3, Keyspace: "ks", Name: "t", NextColumn: 4, Columns: []schema.Column{
		{ID: 1, Name: "p", Type: types.Text, Role: schema.Partition},
		{ID: 2, Name: "d", Type: types.Double, Role: schema.Regular},
		{ID: 3, Name: "t", Type: types.Time, Role: schema.Regular},
	}}
	row := func(key string, cell rowchunk.Cell) rowchunk.Record {
		return rowchunk.Record{Partition: [][]byte{[]byte(key)}, Cells: []rowchunk.Cell{cell}}
	}
	repo, m := backupOf(t, table, []rowchunk.Record{
		row("a", rowchunk.Cell{Column: 3, Value: types.FromInt64(types.Time, -1)}),
		row("b", rowchunk.Cell{Column: 2, Value: types.FromFloat64(types.Double, math.Inf(-1))}),
	})
	var out strings.Builder
	counts, err := Table(t.Context(), repo, m, &out, Options{Table: "ks.t"})
	want := `{"p": "a", "d": null, "t": "-1"}` + "\n" + `{"p": "b", "d": "-Infinity", "t": null}` + "\n"
	if err != nil || out.String() != want || counts != (Counts{Lines: 2, Inexact: 1}) {
		t.Errorf("got %+v (%v):\n%s", counts, err, &out)
	}
}
