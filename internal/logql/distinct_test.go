package logql

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/axiomhq/hyperloglog"
	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/format/varint"
)

func distinctSetOf(prefix string, from, to int) (s distinctSet) {
	var value []byte
	for i := from; i < to; i++ {
		value = fmt.Appendf(value[:0], "%s%d", prefix, i)
		s.Add(distinctSample(value))
	}
	return s
}

func TestSmallSetsAreExact(t *testing.T) {
	for _, n := range []int{0, 1, 2, 100, maxExactValues} {
		s := distinctSetOf("u", 0, n)
		s.Merge(distinctSetOf("u", n/2, n))
		if got := s.Count(); got != uint64(n) {
			t.Errorf("%d values count as %d", n, got)
		}
		if size := 8 * cap(s.hashes); size > s.Bytes() || s.Bytes() > sketchBytes {
			t.Errorf("%d values take %d bytes, and count as %d", n, size, s.Bytes())
		}
	}
}

func TestStandardErrorIsUnderOnePercent(t *testing.T) {
	const sets = 40
	for _, n := range []int{maxExactValues + 1, 12_500, 45_000, 100_000} {
		var squares float64
		for i := range sets {
			relative := float64(distinctSetOf(fmt.Sprint("user-", i, "-"), 0, n).Count())/float64(n) - 1
			squares += relative * relative
		}
		standard := math.Sqrt(squares / sets)
		t.Logf("%d values: %.2f %%", n, 100*standard)
		if standard >= 0.01 {
			t.Errorf("the standard error for %d values is %.2f %%", n, 100*standard)
		}
	}
}

// The parts overlap, and their unions lie on both sides of maxExactValues.
func TestSetsMergeInAnyOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var parts []distinctSet
		end := 0
		for range rapid.IntRange(1, 4).Draw(t, "parts") {
			from := rapid.IntRange(0, end).Draw(t, "from")
			to := from + rapid.SampledFrom([]int{1, 7, maxExactValues / 2, maxExactValues, maxExactValues + 1}).Draw(t, "values")
			parts, end = append(parts, distinctSetOf("u", from, to)), max(end, to)
		}
		var merged distinctSet
		for _, part := range rapid.Permutation(parts).Draw(t, "order") {
			d := varint.NewReader(part.Append(nil))
			if merged.Merge(readDistinctSet(&d)); !d.Done() {
				t.Fatal("a set cannot be read")
			}
		}
		if want := distinctSetOf("u", 0, end); !bytes.Equal(merged.Append(nil), want.Append(nil)) || merged.Bytes() != want.Bytes() {
			t.Fatalf("the merged set counts %d, and the whole %d", merged.Count(), want.Count())
		}
	})
}

// Nodes of different releases exchange sets, so neither library may change its part.
func TestEncodingOfSetsStays(t *testing.T) {
	if got, want := hex.EncodeToString(distinctSetOf("u", 0, 2).Append(nil)), "020060e60f7d41e80600488c99df66a6f2"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	sum := sha256.Sum256(distinctSetOf("u", 0, 5000).Append(nil))
	if got, want := hex.EncodeToString(sum[:8]), "713e701cbfec95c9"; got != want {
		t.Errorf("the encoding of a sketch has the hash %s, want %s", got, want)
	}
}

func TestMalformedSetsAreRefused(t *testing.T) {
	small, large := distinctSetOf("u", 0, 2).Append(nil), distinctSetOf("u", 0, 5000).Append(nil)
	finer, _ := hyperloglog.New16NoSparse().AppendBinary([]byte{0})
	for name, encoded := range map[string][]byte{
		"nothing":           nil,
		"a short list":      small[:len(small)-1],
		"a falling list":    slices.Concat(small[:1], small[9:], small[1:9]),
		"a short sketch":    large[:len(large)-1],
		"a wrong register":  append(slices.Clone(large[:len(large)-1]), 200),
		"another precision": finer,
	} {
		d := varint.NewReader(encoded)
		if readDistinctSet(&d); !d.Failed() {
			t.Errorf("%s is accepted", name)
		}
	}
}
