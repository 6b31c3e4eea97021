package record

import (
	"bytes"
	"math/rand/v2"
	"runtime"
	"testing"
)

// chunkedRow draws an encoded row of up to a few chunks.
func chunkedRow(r *rand.Rand) []byte {
	h := history{Rand: r, paths: 4 * chunkCells, valueMax: 3}
	var row Row
	for range r.IntN(5 * chunkCells) {
		c := h.cell(1 + r.Int64N(100))
		if len(c.Path) == 0 {
			c.Timestamp = 1 + c.Timestamp/3
		}
		row.Cells = append(row.Cells, c)
	}
	for range r.IntN(2) * r.IntN(placesMax) {
		row.Cells = append(row.Cells, PlaceCell(nil, r.Int64N(1e4), Live(1+r.Int64N(100), 0, 0)))
	}
	if r.IntN(2) == 0 {
		row.Liveness = Live(r.Int64N(100), 0, 0)
	}
	if r.IntN(3) == 0 {
		row.Deletion = Deletion{Timestamp: 1 + r.Int64N(120), Seconds: 1}
	}
	return row.Append(nil)
}

func TestChunksChangeNoResult(t *testing.T) {
	seeds := uint64(300)
	if testing.Short() {
		seeds = 20
	}
	for seed := range seeds {
		r := rand.New(rand.NewPCG(seed, 0))
		a, b := chunkedRow(r), chunkedRow(r)
		if !bytes.Equal(mergeEncoded(a, b), referenceMerge(SpaceRows, [][]byte{a, b})) {
			t.Fatalf("seed %d: the merges differ", seed)
		}

		whole, _ := decodeWhole(SpaceRows, a)
		most := 20_000 + r.IntN(200_000)
		for from, more := []byte(nil), true; more; more = from != nil {
			piece, next, err := largePiece(a, from, most)
			wantPiece, wantNext := whole.piece(SpaceRows, from, most)
			if err != nil || !bytes.Equal(piece, wantPiece) || !bytes.Equal(next, wantNext) {
				t.Fatalf("seed %d: the pieces from %x differ: %v", seed, from, err)
			}
			from = next
		}

		a[r.IntN(len(a))] ^= 1 << r.IntN(8)
		err := eachChunk(a, func(*Row) bool { return true })
		if want := DecodeRow(a, new(Row)); (err == nil) != (want == nil) {
			t.Fatalf("seed %d: a damaged row gives %v, want %v", seed, err, want)
		}
	}
}

// A chunk is checked against the chunks before it.
func TestChunksAreCheckedTogether(t *testing.T) {
	for name, change := range map[string]func(c *Cell){
		"out of order": func(c *Cell) { c.Path = number(0) },
		"hidden":       func(c *Cell) { c.Timestamp = 1 },
	} {
		row := Row{Cells: []Cell{{Column: 2, Timestamp: 1, Tombstone: true}}}
		for i := range chunkCells {
			row.Cells = append(row.Cells, element(number(i), i, nil))
		}
		change(&row.Cells[chunkCells])
		w := rowWriter{encoded: make([]byte, rowStartMax)}
		w.add(&row, row.Cells)
		if eachChunk(w.finish(&row), func(*Row) bool { return true }) == nil {
			t.Errorf("a cell that is %s was accepted", name)
		}
	}
}

func TestLargeRowsAreNotDecodedWhole(t *testing.T) {
	row := Row{Cells: []Cell{{Column: 2, Timestamp: 1, Tombstone: true, Expiry: 50}}}
	for i := range 2 * largeCells {
		row.Cells = append(row.Cells, element(number(i), i, number(i)))
	}
	large := row.Append(nil)
	small := (&Row{Cells: []Cell{element(number(7), 1e6, nil)}}).Append(nil)
	canon := Canon{Horizon: 49, Oldest: Never, Expires: Never}
	_ = canon.SetHead(nil)
	var sum Digest
	for name, f := range map[string]func(){
		"merging": func() { mergeAll(SpaceRows, small, large) },
		"hashing": func() { sum, _, _ = canon.Row(nil, nil, large) },
		"a piece": func() { _, _, _ = Piece(SpaceRows, large, row.Cells[largeCells].position(), 1<<19) },
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		f()
		runtime.ReadMemStats(&after)
		if took := int(after.TotalAlloc - before.TotalAlloc); took > 4*len(large) {
			t.Errorf("%s takes %d bytes for a row of %d", name, took, len(large))
		}
	}

	var d Digester
	d.Reset()
	d.add(nil, large)
	if sum != d.Sum() || canon.Oldest != 50 || canon.Purgeable {
		t.Errorf("digest %x, oldest %d, purgeable %t", sum, canon.Oldest, canon.Purgeable)
	}
	canon.Horizon = 50
	row.Cells = row.Cells[1:]
	if left, err := canon.PurgeRow(nil, nil, large); err != nil || !bytes.Equal(left, row.Append(nil)) {
		t.Errorf("the purge leaves %d bytes of %d: %v", len(left), len(large), err)
	}
}
