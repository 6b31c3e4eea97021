package record

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// placed is a row that was written at some places, and may have been deleted.
func placed(random *rand.Rand, places int) []byte {
	r := Row{Liveness: Liveness{Timestamp: 1 + random.Int64N(5000)}}
	r.Cells = append(r.Cells, Cell{Column: 3, Timestamp: r.Liveness.Timestamp, Value: []byte("v")})
	for range places {
		place := 1 + random.Int64N(5000)
		r.Cells = append(r.Cells, PlaceCell(nil, place, Liveness{Timestamp: max(1, place-random.Int64N(3))}))
	}
	if random.IntN(3) == 0 {
		r.Deletion = Deletion{Timestamp: 1 + random.Int64N(4000), Seconds: 1}
	}
	return r.Append(nil)
}

// TestPlacesMerge: rows with more places than are kept obey the laws, and keep the newest.
func TestPlacesMerge(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 30 {
		a, b, c := placed(random, random.IntN(1500)), placed(random, random.IntN(1500)), placed(random, random.IntN(1500))
		checkMergeLaws(t, SpaceRows, a, b, c)
		var r Row
		if err := DecodeRow(mergeAll(SpaceRows, a, b, c), &r); err != nil || r.places() > placesMax {
			t.Fatalf("%d places, %v", r.places(), err)
		}
	}
}

// TestPlaces: a row has all places at which it was written, and one of its own if it has no others.
func TestPlaces(t *testing.T) {
	write := func(timestamp int64, places ...int64) []byte {
		r := Row{Liveness: Liveness{Timestamp: timestamp}, Cells: []Cell{{Column: 3, Timestamp: timestamp, Value: []byte("v")}}}
		for _, p := range places {
			r.Cells = append(r.Cells, PlaceCell(nil, p, r.Liveness))
		}
		return r.Append(nil)
	}
	moved, err := AppendPlaced(nil, write(1000, 1000), 1500)
	if err != nil {
		t.Fatal(err)
	}
	given, err := AppendPlaced(nil, write(1000), 1500)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		fragment []byte
		want     string // the last place up to 900, 1000, 1400, 1500, 3000, and Latest
	}{
		{write(1000), "0 1000 1000 1000 1000 1000"},
		{write(1000, 1000), "0 1000 1000 1000 1000 1000"},
		{write(1000, 1400), "0 0 1400 1400 1400 1400"},
		{moved, "0 0 0 1500 1500 1500"},
		{given, "0 0 0 1500 1500 1500"},
		{mergeAll(SpaceRows, write(1000, 1000), write(2000, 2000), moved), "0 1000 1000 1500 2000 2000"},
		{mergeAll(SpaceRows, write(1000, 1000), (&Row{Deletion: Deletion{Timestamp: 1200, Seconds: 1}}).Append(nil)), "0 0 0 0 0 1200"},
	} {
		var r Row
		if err := DecodeRow(c.fragment, &r); err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, to := range []int64{900, 1000, 1400, 1500, 3000} {
			got += fmt.Sprint(r.LastPlace(to), " ")
		}
		if got += fmt.Sprint(Latest(c.fragment)); got != c.want {
			t.Errorf("%x: %s, want %s", c.fragment, got, c.want)
		}
	}
}

// BenchmarkLatest is what each row costs the committer.
func BenchmarkLatest(b *testing.B) {
	r := Row{Liveness: Liveness{Timestamp: 1_760_000_000_000_000}, Cells: []Cell{{Column: 3, Timestamp: 1_760_000_000_000_000, Value: make([]byte, 256)}}}
	plain := r.Append(nil)
	r.Cells = append(r.Cells, PlaceCell(nil, r.Liveness.Timestamp, r.Liveness))
	for name, fragment := range map[string][]byte{"plain": plain, "placed": r.Append(nil)} {
		b.Run(fmt.Sprintf("%s_%d_bytes", name, len(fragment)), func(b *testing.B) {
			for b.Loop() {
				Latest(fragment)
			}
		})
	}
}
