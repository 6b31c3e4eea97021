package record

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/test/growth"
)

// referenceMerge is the definition that Merger has to match: one operand after the other.
func referenceMerge(space Space, operands [][]byte) []byte {
	if len(operands) == 1 {
		return operands[0]
	}
	var merged Head
	var undecodable [][]byte
	decoded, poisoned := false, false
	for _, operand := range operands {
		poisoned = poisoned || IsPoison(operand)
		for _, inner := range unpackPoison(operand) {
			var in Head
			if space == SpaceHeads && DecodeHead(inner, &in) != nil || space != SpaceHeads && DecodeRow(inner, &in.Static) != nil {
				undecodable = append(undecodable, inner)
				poisoned = true
				continue
			}
			MergeHead(&merged, &in)
			decoded = true
		}
	}
	result := merged.Static.Append(nil)
	if space == SpaceHeads {
		result = merged.Append(nil)
	}
	if !poisoned {
		return result
	}
	if decoded {
		undecodable = append(undecodable, result)
	}
	return appendPoison(nil, undecodable)
}

// history draws the writes to one key: elements of a few collections, with ties, and now
// and then a deletion of a collection, of the row or of a range.
type history struct {
	*rand.Rand
	space    Space
	prefix   []byte // of all paths
	paths    int
	valueMax int
	junk     bool
}

func (h history) cell(at int64) Cell {
	c := Cell{Column: uint16(1 + 255*h.IntN(3)), Timestamp: at}
	if h.IntN(400) > 0 {
		// Zeros and differing lengths make paths that are prefixes of each other.
		n := h.IntN(h.paths)
		c.Path = binary.AppendUvarint(slices.Clone(h.prefix), uint64(n/4))
		c.Path = append(c.Path, make([]byte, n%4*3)...)
	}
	switch h.IntN(4) {
	case 0:
		c.Tombstone, c.Expiry = true, h.Int64N(3)
		return c
	case 1:
		c.TTL, c.Expiry = 1+h.Uint32N(2), h.Int64N(3)
	}
	c.Value = bytes.Repeat([]byte{byte(h.IntN(3))}, h.IntN(h.valueMax))
	return c
}

func (h history) operand(i int) []byte {
	if h.junk && h.IntN(100) == 0 {
		return appendPoison(nil, [][]byte{{9, byte(h.IntN(3))}, h.operand(i)})
	}
	at := int64(1 + i/8 + h.IntN(20))
	var head Head
	row := &head.Static
	cells := h.IntN(3)
	if h.IntN(100) == 0 {
		cells = h.IntN(500)
	}
	for range cells {
		row.Cells = append(row.Cells, h.cell(at))
	}
	if h.IntN(10) == 0 {
		row.Liveness = Live(at, 0, 0)
	}
	if h.IntN(500) == 0 {
		row.Deletion = Deletion{Timestamp: 1 + at/2, Seconds: 1}
	}
	if h.space != SpaceHeads {
		return row.Append(nil)
	}
	start := uint16(h.IntN(2000))
	head.Ranges = []RangeTombstone{{
		Start:    binary.BigEndian.AppendUint16(nil, start),
		End:      binary.BigEndian.AppendUint16(nil, start+uint16(h.IntN(9))),
		Deletion: Deletion{Timestamp: at, Seconds: 1},
	}}
	if h.IntN(500) == 0 {
		head.Deletion = Deletion{Timestamp: 1 + at/2, Seconds: 1}
	}
	return head.Append(nil)
}

func TestMergerMatchesTheReference(t *testing.T) {
	var m Merger // reused, as Pebble's are
	seeds := uint64(300)
	if testing.Short() {
		seeds = 30
	}
	for seed := range seeds {
		r := rand.New(rand.NewPCG(seed, 0))
		h := history{
			Rand: r, space: []Space{SpaceRows, SpaceHeads}[r.IntN(2)], prefix: make([]byte, r.IntN(17)),
			paths: 1 + r.IntN(1500), valueMax: 1 << r.IntN(10), junk: r.IntN(5) == 0,
		}
		operands := make([][]byte, 2+r.IntN(1500))
		for i := range operands {
			operands[i] = h.operand(i)
		}
		want := referenceMerge(h.space, operands)
		r.Shuffle(len(operands), func(i, j int) { operands[i], operands[j] = operands[j], operands[i] })
		m.large = []int{0, 30, 300}[seed%3]
		m.Reset(h.space)
		for _, operand := range operands {
			m.Add(operand)
			clear(operand)
		}
		if got := m.Finish(nil); !bytes.Equal(got, want) {
			t.Fatalf("seed %d: %d operands merge to %d bytes that are not the reference's %d", seed, len(operands), len(got), len(want))
		}
	}
}

func TestMergerKeepsTheNewestPlaces(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	operands := make([][]byte, placesMax+300)
	for i := range operands {
		live := Live(1+r.Int64N(500), 0, 0)
		operands[i] = (&Row{Liveness: live, Cells: []Cell{PlaceCell(nil, r.Int64N(1e4), live)}}).Append(nil)
	}
	if !bytes.Equal(mergeAll(SpaceRows, operands...), referenceMerge(SpaceRows, operands)) {
		t.Error("the merges differ")
	}
}

func TestSorterMatchesComparison(t *testing.T) {
	var s sorter
	rapid.Check(t, func(t *rapid.T) {
		prefix := make([]byte, rapid.IntRange(0, 2*wordBytes).Draw(t, "prefix"))
		r := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		row := Row{Cells: make([]Cell, rapid.IntRange(0, 20*radixMin).Draw(t, "cells"))}
		for i := range row.Cells {
			path := append(slices.Clone(prefix), 0)
			for range r.IntN(10) {
				path = append(path, byte(r.IntN(8)/7*255))
			}
			row.Cells[i] = Cell{Column: uint16(1 + 255*r.IntN(2)), Path: path, Timestamp: int64(i)}
		}
		same := func(a, b Cell) bool { return a.compare(&b) == 0 && a.Timestamp == b.Timestamp }
		if !slices.EqualFunc(s.appendWinners(nil, row.Cells), row.normalized().Cells, same) {
			t.Fatal("the orders differ")
		}
	})
}

// A row that stays small takes little memory, however its cells came and went.
func TestMergerMemoryFollowsTheResult(t *testing.T) {
	for name, write := range map[string]func(i int) Row{
		"100 elements are overwritten": func(i int) Row { return Row{Cells: []Cell{element(number(i%100), i, nil)}} },
		"a collection is replaced": func(i int) Row {
			if i%100 == 0 {
				return Row{Cells: []Cell{{Column: 2, Timestamp: epoch + int64(i), Tombstone: true}}}
			}
			return Row{Cells: []Cell{element(number(i), i, nil)}}
		},
	} {
		var m Merger
		m.Reset(SpaceRows)
		most := 0
		for i := range 100_000 {
			row := write(i)
			m.Add(row.Append(nil))
			most = max(most, m.Retained())
		}
		if most > 1<<20 {
			t.Errorf("%s: the merger took %d bytes", name, most)
		}
	}
}

const epoch = 1_760_000_000_000_000

func number(i int) []byte { return binary.BigEndian.AppendUint32([]byte{0x40}, uint32(i)) }

func element(path []byte, write int, value []byte) Cell {
	return Cell{Column: 2, Path: path, Timestamp: epoch + int64(write), Value: value}
}

// BenchmarkGrowthMerge merges a key that was written n times. The i-th write has the number
// k, which comes in no order.
func BenchmarkGrowthMerge(b *testing.B) {
	cell := func(c Cell) Head { return Head{Static: Row{Cells: []Cell{c}}} }
	for _, c := range []struct {
		name  string
		space Space
		n     int
		write func(i, k int) Head
	}{
		{"map-elements", SpaceRows, 10_000, func(i, k int) Head { return cell(element(number(k), i, number(k))) }},
		{"set-elements", SpaceRows, 10_000, func(i, k int) Head { return cell(element(fmt.Appendf(nil, "customer-%012d", k), i, nil)) }},
		{"list-elements", SpaceRows, 10_000, func(i, k int) Head {
			return cell(element(binary.BigEndian.AppendUint64(nil, uint64(epoch+i)), i, number(k)))
		}},
		{"set-churn", SpaceRows, 10_000, func(i, _ int) Head {
			c := element(number(i/2+5), i, nil)
			if i%2 == 1 {
				c.Path, c.Tombstone = number(i/2), true
			}
			return cell(c)
		}},
		{"static-elements", SpaceHeads, 10_000, func(i, k int) Head { return cell(element(number(k), i, number(k))) }},
		{"columns", SpaceRows, 5_000, func(i, k int) Head { return cell(Cell{Column: uint16(1 + k), Timestamp: epoch + int64(i)}) }},
		{"overwrites", SpaceRows, 10_000, func(i, k int) Head { return cell(element(nil, i, number(k))) }},
		{"event-retries", SpaceRows, 10_000, func(i, _ int) Head { return cell(PlaceCell(nil, epoch+int64(i), Live(epoch, 0, 0))) }},
		{"range-tombstones", SpaceHeads, 10_000, func(i, k int) Head {
			return Head{Ranges: []RangeTombstone{{Start: number(2 * k), End: number(2*k + 1), Deletion: Deletion{epoch + int64(i), 1}}}}
		}},
	} {
		growth.Run(b, c.name, c.n, func(b *testing.B, n int) func() {
			var operands []byte
			for i, k := range rand.New(rand.NewPCG(1, 0)).Perm(n) {
				h := c.write(i, k)
				operand := h.Static.Append(nil)
				if c.space == SpaceHeads {
					operand = h.Append(nil)
				}
				operands = AppendEntry(operands, nil, operand)
			}
			return func() {
				var m Merger
				m.Reset(c.space)
				for rest := operands; len(rest) > 0; {
					var operand []byte
					_, operand, rest, _ = NextEntry(rest)
					m.Add(operand)
				}
				m.Finish(nil)
			}
		})
	}
}

// BenchmarkGrowthRepair cuts a large row into the pieces of a read repair.
func BenchmarkGrowthRepair(b *testing.B) {
	growth.Run(b, "pieces", 50_000, func(b *testing.B, n int) func() {
		var row Row
		for i := range n {
			row.Cells = append(row.Cells, element(number(i), i, number(i)))
		}
		fragment := row.Append(nil)
		return func() {
			if _, err := Pieces(SpaceRows, fragment, 256<<10); err != nil {
				b.Fatal(err)
			}
		}
	})
}
