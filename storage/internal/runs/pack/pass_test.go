package pack

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/bench/eventgen"
	"github.com/dunlindb/dunlin/internal/model/record"
)

// cut finishes and checks a pack of the first n rows, if there are any.
func cut(t fataler, w *Writer, packs [][]byte, n int, level Level) [][]byte {
	if n == 0 {
		return packs
	}
	b := w.FinishRows(nil, n, level)
	if err := w.Check(b); err != nil {
		t.Fatalf("%v", err)
	}
	return append(packs, b)
}

// TestPassIsAdd: rows that are passed from two packs give the bytes that adding them gives,
// wherever the new packs end.
func TestPassIsAdd(t *testing.T) {
	var passing, adding Writer
	var inputs [2]Pack
	rapid.Check(t, func(t *rapid.T) {
		values := genRow(rapid.IntRange(0, 5).Draw(t, "variety"))
		if rapid.Bool().Draw(t, "garbage") {
			values = rapid.OneOf(values, genBytes(0, 30))
		}
		rows := make([]row, rapid.IntRange(0, 120).Draw(t, "rows"))
		for i := range rows {
			rows[i] = row{genKey.Draw(t, "key"), values.Draw(t, "value")}
		}
		rows = sorted(rows)
		sides := rapid.SliceOfN(rapid.IntRange(0, 1), len(rows), len(rows)).Draw(t, "sides")
		var halves [2][]row
		for i, side := range sides {
			halves[side] = append(halves[side], rows[i])
		}
		for side := range inputs {
			if err := inputs[side].Decode(encodeOne(t, &adding, halves[side], Fast)); err != nil {
				t.Fatal(err)
			}
		}
		var passed, added [][]byte
		var next [2]int
		for i, side := range sides {
			got, err := passing.Pass(&inputs[side], next[side])
			next[side]++
			r := rows[i]
			if err != nil || adding.Add(r.key, r.value) != nil || got != (Passed{len(r.key) + len(r.value), max(0, record.Latest(r.value))}) {
				t.Fatalf("%x is passed as %+v (%v)", r.value, got, err)
			}
			n := 0
			if i == len(rows)-1 {
				n = passing.Len()
			} else if rapid.IntRange(0, 60).Draw(t, "cut") == 60 {
				n = rapid.IntRange(0, passing.Len()).Draw(t, "rows of the pack")
			}
			passed, added = cut(t, &passing, passed, n, Interim), cut(t, &adding, added, n, Interim)
		}
		checkPacks(t, &inputs[0], passed, rows)
		if !slices.EqualFunc(passed, added, bytes.Equal) {
			t.Fatalf("the packs differ")
		}
	})
}

// TestRowIsTheDecodedValue, whether or not the row is made from its fields.
func TestRowIsTheDecodedValue(t *testing.T) {
	var w Writer
	var p Pack
	check := func(t fataler, rows []row) {
		if err := p.Decode(encodeOne(t, &w, rows, Fast)); err != nil {
			t.Fatalf("%v", err)
		}
		for i, r := range rows {
			got, latest, err := p.Row(i)
			if want := record.DecodeRow(r.value, new(record.Row)); (err == nil) != (want == nil) {
				t.Fatalf("%x gives the error %v, want %v", r.value, err, want)
			}
			if err == nil && (!bytes.Equal(got.Append(nil), r.value) || latest != record.Latest(r.value)) {
				t.Fatalf("%x is read as %+v, written at %d", r.value, got, latest)
			}
		}
	}
	for _, l := range loads(200, 200) {
		check(t, l.rows)
	}
	rapid.Check(t, func(t *rapid.T) {
		values := rapid.OneOf(genRow(rapid.IntRange(0, 5).Draw(t, "variety")), genBytes(0, 30))
		rows := make([]row, rapid.IntRange(1, 60).Draw(t, "rows"))
		for i := range rows {
			rows[i] = row{genKey.Draw(t, "key"), values.Draw(t, "value")}
		}
		check(t, sorted(rows))
	})
}

// A row that is put together comes through too, so the test above cannot tell.
func TestEventsAreNotPutTogether(t *testing.T) {
	var c valueCodec
	var e entry
	for _, l := range loads(200, 200) {
		c.split(&e, l.rows[0].value, 0)
		if _, _, plain := measure(&e, 0); !plain {
			t.Errorf("%s: a row is not plain", l.name)
		}
	}
}

// TestCheckSeesEveryChangedRow: a pack with a flipped bit passes only if it still has the same rows.
func TestCheckSeesEveryChangedRow(t *testing.T) {
	rows := logLoad("", eventgen.Scattered(1), 12, 12).rows
	var w Writer
	var p Pack
	b := encodeOne(t, &w, rows, Fast)
	for bit := range 8 * len(b) {
		b[bit/8] ^= 1 << (bit % 8)
		if err := w.Check(b); !errors.Is(err, ErrMismatch) {
			same := readAll(&p, b) == nil && p.Len() == len(rows)
			for i := 0; i < len(rows) && same; i++ {
				same = bytes.Equal(p.Key(i), rows[i].key) && bytes.Equal(must(p.Value(i)), rows[i].value)
			}
			if !same {
				t.Fatalf("bit %d changes the rows, and the check says %v", bit, err)
			}
		}
		b[bit/8] ^= 1 << (bit % 8)
	}
}

// encodeDue cuts rows into packs as a job does.
func encodeDue(t testing.TB, w *Writer, rows []row, level Level) (packs [][]byte) {
	for _, r := range rows {
		packs = cut(t, w, packs, w.Due(r.key, level), level)
		if err := w.Add(r.key, r.value); err != nil {
			t.Fatal(err)
		}
	}
	return cut(t, w, packs, w.Len(), level)
}

// TestDensePartitionsGetPacksOfTheirOwn, which need no second compression, and none is short.
func TestDensePartitionsGetPacksOfTheirOwn(t *testing.T) {
	rows := logLoad("", eventgen.Logs{Seed: 1, Streams: 20, Run: 100}, 5000, 5000).rows
	var p Pack
	packs := encodeDue(t, &Writer{}, rows, Interim)
	checkPacks(t, &p, packs, rows)
	for i, b := range packs {
		if err := readAll(&p, b); err != nil || !p.Dense() || p.Fast() || p.size > 2*fullSize {
			t.Errorf("pack %d has %+v; fast: %v; %v", i, p.fullness(), p.Fast(), err)
		}
	}
}

// TestInterimIsFastWhereThatCompresses: other text is not left for a later job to look at again.
func TestInterimIsFastWhereThatCompresses(t *testing.T) {
	noise := make([]byte, 4000)
	must(rand.NewChaCha8([32]byte{}).Read(noise))
	var w Writer
	var p Pack
	for want, rows := range map[bool][]row{true: logLoad("", eventgen.Scattered(1), 100, 100).rows, false: {{[]byte("a"), noise}}} {
		if err := readAll(&p, encodeOne(t, &w, rows, Interim)); err != nil || w.Fast() != want || p.Fast() != want {
			t.Errorf("fast: %v and %v, want %v (%v)", w.Fast(), p.Fast(), want, err)
		}
	}
}

// BenchmarkRepack reports the time for a row on its way from pack to pack.
func BenchmarkRepack(b *testing.B) {
	rows := logLoad("", eventgen.Scattered(1), 20_000, 1_000_000).rows
	for _, c := range []struct {
		name        string
		from, to    Level
		pass, check bool
	}{
		{"add/small", Small, Small, false, false},
		{"add/interim", Interim, Interim, false, false},
		{"pass/interim", Interim, Interim, true, false},
		{"pass/interim/check", Interim, Interim, true, true},
		{"pass/small", Interim, Small, true, false},
		{"pass/small/check", Interim, Small, true, true},
	} {
		var w Writer
		var p Pack
		var out []byte
		packs := encode(b, &w, rows, c.from)
		b.Run(c.name, func(b *testing.B) {
			for i, done := 0, 0; done < b.N; i++ {
				err := p.Decode(packs[i%len(packs)])
				for row := 0; row < p.Len() && err == nil; row++ {
					if c.pass {
						_, err = w.Pass(&p, row)
					} else {
						_, err = w.addBuilt(&p, row)
					}
				}
				out = w.Finish(out[:0], c.to)
				if err != nil || c.check && w.Check(out) != nil {
					b.Fatal("the pack is wrong:", err)
				}
				done += p.Len()
			}
		})
	}
}
