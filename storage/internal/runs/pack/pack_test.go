package pack

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/format/varint"
	"github.com/dunlindb/dunlin/internal/format/words"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

type fataler interface {
	Helper()
	Fatalf(format string, args ...any)
}

func encodeOne(t fataler, w *Writer, rows []row, level Level) []byte {
	for _, r := range rows {
		if err := w.Add(r.key, r.value); err != nil {
			t.Fatalf("add %x: %v", r.key, err)
		}
	}
	return w.Finish(nil, level)
}

// checkPacks checks that packs have exactly the rows, and true headers.
func checkPacks(t fataler, p *Pack, packs [][]byte, rows []row) {
	t.Helper()
	for _, b := range packs {
		scratch := bytes.Clone(b)
		if err := p.Decode(scratch); err != nil || p.Len() > len(rows) {
			t.Fatalf("decode: %v; %d rows, and %d are left", err, p.Len(), len(rows))
		}
		clear(scratch) // the pack must not need it
		want := Header{Rows: p.Len()}
		keys := make([][]byte, p.Len())
		for i, r := range slices.Backward(rows[:p.Len()]) {
			value, err := p.Value(i)
			if err != nil || !bytes.Equal(p.Key(i), r.key) || !bytes.Equal(value, r.value) {
				t.Fatalf("row %d is %x = %.200x (%v), want %x = %.200x", i, p.Key(i), value, err, r.key, r.value)
			}
			if at, after := p.Search(r.key), p.Search(append(slices.Clip(r.key), 0)); at != i || after != i+1 {
				t.Fatalf("row %d is found at %d, and its successor at %d", i, at, after)
			}
			keys[i], want.First = p.Key(i), r.key
			want.Size += len(r.key) + len(r.value)
			want.Latest = max(want.Latest, record.Latest(r.value))
		}
		if !slices.EqualFunc(keys, rows[:p.Len()], func(key []byte, r row) bool { return bytes.Equal(key, r.key) }) {
			t.Fatalf("later calls have changed a key")
		}
		got, err := ReadHeader(b)
		if err != nil || !bytes.Equal(got.First, want.First) || got.Rows != want.Rows || got.Size != want.Size || got.Latest != want.Latest {
			t.Fatalf("header %+v (%v), want %+v", got, err, want)
		}
		rows = rows[p.Len():]
	}
	if len(rows) > 0 {
		t.Fatalf("%d rows are missing", len(rows))
	}
}

func readAll(p *Pack, b []byte) error {
	err := p.Decode(b)
	for i := 0; i < p.Len() && err == nil; i++ {
		_, err = p.Value(i)
	}
	return err
}

var genNumber = rapid.OneOf(
	rapid.Int64(),
	rapid.Int64Range(-3, 3),
	rapid.Int64Range(1.7e15, 1.8e15),
	rapid.SampledFrom([]int64{math.MinInt64, math.MinInt64 + 1, math.MaxInt64, 1 << 62, -1 << 62}),
)

func genBytes(least, most int) *rapid.Generator[[]byte] {
	return rapid.SliceOfN(rapid.Byte(), least, most)
}

var genFloat = rapid.OneOf(
	rapid.Float64(),
	rapid.Map(rapid.IntRange(-1e6, 1e6), func(n int) float64 { return float64(n) / 100 }),
	rapid.SampledFrom([]float64{math.Copysign(0, -1), math.NaN(), math.Inf(1), 1 << 52, 1e-7, 0.5}),
)

// genColumns has a generator for each column, so that columns have values of one kind.
var genColumns = []*rapid.Generator[[]byte]{
	genBytes(0, 1),
	genBytes(0, 40),
	genBytes(3, 3),
	genBytes(8, 8),
	rapid.Map(rapid.StringMatching(`(GET|POST) /[a-c]{0,60}`), func(s string) []byte { return []byte(s) }),
	rapid.Map(genFloat, func(f float64) []byte { return binary.BigEndian.AppendUint64(nil, math.Float64bits(f)) }),
	rapid.Map(genFloat, func(f float64) []byte { return binary.BigEndian.AppendUint32(nil, math.Float32bits(float32(f))) }),
}

// genRow makes encoded rows. The lower variety is, the more of them have the same layout.
func genRow(variety int) *rapid.Generator[[]byte] {
	return rapid.Custom(func(t *rapid.T) []byte {
		unusual := func() bool { return rapid.IntRange(0, 9).Draw(t, "usual") > 9-variety }
		number := func() int64 { return genNumber.Draw(t, "number") }
		base := number()
		r := record.Row{Liveness: record.Live(base, 0, 0)}
		if unusual() {
			r.Liveness = record.Live(base, rapid.Uint32Min(1).Draw(t, "ttl"), number())
		} else if unusual() {
			r.Liveness = record.Liveness{}
		}
		if unusual() {
			r.Deletion = record.Deletion{Timestamp: number(), Seconds: number()}
		}
		for column, gen := range genColumns {
			c := record.Cell{Column: uint16(column), Timestamp: base, TTL: r.Liveness.TTL, Expiry: r.Liveness.Expiry, Value: gen.Draw(t, "value")}
			switch {
			case unusual():
				continue
			case unusual():
				c.Tombstone, c.Value, c.TTL, c.Expiry = true, nil, 0, number()
			case unusual():
				c.Hashed, c.Value, c.TTL, c.Expiry = true, genBytes(8, 8).Draw(t, "hash"), 60, number()
			case unusual():
				c.Timestamp = number()
			}
			if column == 0 || unusual() {
				c.Path = genBytes(8-variety/2, 8).Draw(t, "path")
			}
			r.Cells = append(r.Cells, c)
		}
		return r.Append(nil)
	})
}

var genKey = rapid.Custom(func(t *rapid.T) []byte {
	partition := rapid.OneOf(rapid.Just([]byte("stream")), genBytes(0, 12)).Draw(t, "partition")
	tok := token.Of(partition) + token.Token(rapid.SampledFrom([]int64{0, 0, 0, 1}).Draw(t, "wrong token"))
	shape := rapid.SampledFrom([]record.Shape{eventShape, {Table: 9}}).Draw(t, "shape")
	key := shape.AppendPartitionPrefix(nil, rapid.Uint32Range(0, 50).Draw(t, "window"), tok, partition)
	suffix := rapid.OneOf(genBytes(10, 10), genBytes(18, 18), genBytes(0, 30)).Draw(t, "suffix")
	if len(suffix) >= 10 && rapid.Bool().Draw(t, "marked") {
		suffix[0], suffix[len(suffix)-1] = 0x40, 0x38
		suffix[1] = rapid.SampledFrom([]byte{0x11, 0xee, 0x80, 0x7f}).Draw(t, "kind of time")
	}
	return append(key, suffix...)
})

func TestAnyRowsComeBack(t *testing.T) {
	var w Writer // reused, as in a store
	var p Pack
	rapid.Check(t, func(t *rapid.T) {
		keys, values := genKey, genRow(rapid.IntRange(0, 5).Draw(t, "variety"))
		if rapid.Bool().Draw(t, "garbage") {
			keys, values = rapid.OneOf(keys, genBytes(0, 30)), rapid.OneOf(values, genBytes(0, 30))
		}
		rows := make([]row, rapid.IntRange(0, 120).Draw(t, "rows"))
		for i := range rows {
			rows[i] = row{keys.Draw(t, "key"), values.Draw(t, "value")}
		}
		rows = sorted(rows)
		level := rapid.SampledFrom([]Level{Fast, Small, Interim}).Draw(t, "level")
		encoded := encodeOne(t, &w, rows, level)
		checkPacks(t, &p, [][]byte{encoded}, rows)
	})
}

func wordSet(text []byte) *words.Set { return words.New([][]words.Word{{{Text: text}}}) }

// A row that is kept raw comes back too, so the test above cannot tell.
func TestEveryRowIsTakenApart(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		value := genRow(rapid.IntRange(0, 5).Draw(t, "variety")).Draw(t, "row")
		var c valueCodec
		var e entry
		c.split(&e, value, genNumber.Draw(t, "origin"))
		if e.isRaw() {
			t.Fatalf("%x is kept raw", value)
		}
	})
}

func TestAnyNumbersComeBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		gen := rapid.SampledFrom([]*rapid.Generator[int64]{
			genNumber,
			rapid.SampledFrom(rapid.SliceOfN(genNumber, 1, 70).Draw(t, "few")),
		}).Draw(t, "generator")
		column := rapid.SliceOfN(gen, rapid.SampledFrom([]int{1, 100}).Draw(t, "least"), 200).Draw(t, "column")
		step, sums := genNumber.Draw(t, "step"), rapid.Bool().Draw(t, "sums")
		for i := range column {
			column[i] *= step | 1
			if sums && i > 0 {
				column[i] += column[i-1]
			}
		}
		in := new(varint.NewReader(new(numberWriter).append(nil, column)))
		got := make([]int64, len(column))
		new(numberReader).read(in, got)
		if !in.Done() || !slices.Equal(got, column) {
			t.Fatalf("got %v (%+v), want %v", got, in, column)
		}
	})
}

func TestLongestCodesAtEveryOffset(t *testing.T) {
	for zeros := 200; zeros < 264; zeros++ {
		values := append(make([]uint64, zeros), math.MaxUint64, 1<<63, 1<<32, 1<<28+1, 0)
		in := new(varint.NewReader(appendCodes(nil, values)))
		got := make([]uint64, len(values))
		readCodes(in, got)
		if !in.Done() || !slices.Equal(got, values) {
			t.Fatalf("after %d zeros: %x", zeros, got[zeros:])
		}
	}
}

func TestLargeRows(t *testing.T) {
	noise := make([]byte, 2*chunkSize+1)
	must(rand.NewChaCha8([32]byte{}).Read(noise))
	wide := func(cells int) []byte {
		r := record.Row{Liveness: record.Live(1, 5, 6), Deletion: record.Deletion{Seconds: 1}}
		for i := range cells {
			r.Cells = append(r.Cells, record.Cell{Path: binary.BigEndian.AppendUint64(nil, uint64(i)), Timestamp: 2, TTL: 7, Expiry: 8, Value: noise[:9]})
		}
		return r.Append(nil)
	}
	rows := []row{
		{[]byte("a"), noise},
		{[]byte("b"), bytes.Repeat([]byte("text "), chunkSize)},
		{[]byte("c"), wide(cellsMax)},
		{[]byte("d"), wide(cellsMax + 1)},
		{append([]byte("e"), noise...), nil},
	}
	var w Writer
	var p Pack
	for _, level := range []Level{Fast, Small} {
		checkPacks(t, &p, [][]byte{encodeOne(t, &w, rows, level)}, rows)
		checkPacks(t, &p, [][]byte{encodeOne(t, &w, rows[2:4], level)}, rows[2:4])
		if cap(w.memory.bytes) > retainMax || cap(p.values.text) > retainMax {
			t.Errorf("buffers of %d and %d bytes are kept", cap(w.memory.bytes), cap(p.values.text))
		}
	}
}

func TestWriterRefusesWhatCannotBeRead(t *testing.T) {
	var w Writer
	var rows []row
	for i := range uint32(rowsMax) {
		rows = append(rows, row{key: binary.BigEndian.AppendUint32(nil, i)})
		if err := w.Add(rows[i].key, nil); err != nil {
			t.Fatal(err)
		}
		if err := w.Add(rows[i].key, nil); !errors.Is(err, errOrder) {
			t.Fatalf("the same key again: %v", err)
		}
	}
	if err := w.Add([]byte{1}, nil); !errors.Is(err, errTooLarge) {
		t.Errorf("a row too many: %v", err)
	}
	checkPacks(t, &Pack{}, [][]byte{w.Finish(nil, Fast)}, rows)
	if !bytes.Equal(w.LastKey(), rows[rowsMax-1].key) {
		t.Errorf("the last key is %x", w.LastKey())
	}
}

// checkDamaged requires an error or some rows, and no panic.
func checkDamaged(t *testing.T, p *Pack, b []byte) error {
	err := readAll(p, b)
	if err != nil && !errors.Is(err, ErrCorrupt) {
		t.Fatalf("%x: %v", b, err)
	}
	return err
}

func TestDamageIsSurvived(t *testing.T) {
	var p Pack
	for _, b := range goldenPacks(t) {
		for i := range b {
			if checkDamaged(t, &p, b[:i]) == nil {
				t.Fatalf("the first %d of %d bytes pass for a pack", i, len(b))
			}
			for _, flip := range []byte{0x01, 0x80} {
				b[i] ^= flip
				_ = checkDamaged(t, &p, b)
				b[i] ^= flip
			}
		}
		if checkDamaged(t, &p, append(b, 0)) == nil {
			t.Error("a byte after the end is ignored")
		}
		checkPacks(t, &p, [][]byte{b}, goldenRows())
	}
}

func TestClaimedSizeIsNotAllocated(t *testing.T) {
	in := new(varint.NewReader(appendBytes(append(appendCount(nil, sizeMax), codecS2), appendCount(nil, sizeMax))))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	readText(in, nil, sizeMax)
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; !in.Failed() || allocated > 8*chunkSize {
		t.Errorf("failed: %t; %d bytes allocated", in.Failed(), allocated)
	}
}

func FuzzDecode(f *testing.F) {
	for _, b := range goldenPacks(f) {
		f.Add(b)
	}
	f.Add(encodeOne(f, &Writer{}, goldenRows()[:3], Fast))
	f.Fuzz(func(t *testing.T, b []byte) { _ = checkDamaged(t, &Pack{}, b) })
}

func FuzzRoundTrip(f *testing.F) {
	rows := goldenRows()
	for i := 1; i < len(rows); i += 7 {
		f.Add(rows[i-1].key, rows[i-1].value, rows[i].key, rows[i].value)
	}
	f.Fuzz(func(t *testing.T, key1, value1, key2, value2 []byte) {
		rows := sorted([]row{{key1, value1}, {key2, value2}})
		checkPacks(t, &Pack{}, [][]byte{encodeOne(t, &Writer{}, rows, Fast)}, rows)
	})
}
