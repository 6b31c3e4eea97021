package words

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/dunlindb/dunlin/internal/bench/eventgen"
)

func randomText(random *rand.Rand, alphabet string, length int) []byte {
	text := make([]byte, length)
	for i := range text {
		text[i] = alphabet[random.IntN(len(alphabet))]
	}
	return text
}

// starts finds a group in the plainest way.
func starts(group []Word, text []byte) (all []int) {
	lowered := bytes.Clone(text)
	for i, b := range text {
		if 'A' <= b && b <= 'Z' {
			lowered[i] += 'a' - 'A'
		}
	}
	for at := range text {
		if slices.ContainsFunc(group, func(w Word) bool {
			return bytes.HasPrefix(text[at:], w.Text) || w.Folded && bytes.HasPrefix(lowered[at:], bytes.ToLower(w.Text))
		}) {
			all = append(all, at)
		}
	}
	return all
}

func TestSearchesEqualAPlainSearch(t *testing.T) {
	for seed := range uint64(10_000) {
		random := rand.New(rand.NewPCG(seed, 0))
		groups := make([][]Word, 1+random.IntN(3))
		for i := range groups {
			for range 1 + random.IntN(2) {
				groups[i] = append(groups[i], Word{Text: randomText(random, "aAzZ1-_", 1+random.IntN(4)), Folded: random.IntN(2) == 0})
			}
		}
		// Some bytes differ from those of the words only in the bits that a search by pairs ignores.
		alphabet := "aAzZ1-_\x11\r\x7f\xe1" + string(bytes.Repeat([]byte(" "), random.IntN(2)*random.IntN(100)))
		text := randomText(random, alphabet, random.IntN(1<<random.IntN(10)))
		if len(text) > 0 && random.IntN(2) == 0 {
			text = slices.Insert(text, []int{0, len(text), random.IntN(len(text))}[random.IntN(3)], groups[0][0].Text...)
		}
		set := New(groups)
		want := !slices.ContainsFunc(groups, func(group []Word) bool { return starts(group, text) == nil })
		if got := set.MayOccurIn(text); got != want || got && len(text) < set.Shortest() {
			t.Fatalf("seed %d: %v in %q: got %v", seed, groups, text, got)
		}
		hits, exact := set.AppendHits([]int{1 << 20}, text)
		if wanted := starts(set.Groups()[0], text); !exact || hits[0] != 1<<20 || !slices.Equal(slices.Compact(hits[1:]), wanted) {
			t.Fatalf("seed %d: %v in %q: got the hits %v, want %v", seed, set.Groups()[0], text, hits, wanted)
		}
	}
}

func TestOtherSpellings(t *testing.T) {
	plain, folded := New(Of("desk", false)), New(Of("desk", true))
	check := func(text string, wantPlain, wantFolded bool) {
		t.Helper()
		for _, before := range []string{"", `\"\n\u003c\u`, string(bytes.Repeat([]byte(`\"`), 50))} {
			text := []byte(before + text)
			_, exact := folded.AppendHits(nil, text)
			if plain.MayOccurIn(text) != wantPlain || folded.MayOccurIn(text) != wantFolded || HasOtherSpelling(text) != wantFolded || exact == wantFolded {
				t.Errorf("%s: want %v, and %v in any case", text, wantPlain, wantFolded)
			}
		}
	}
	for r := range rune(0x300) {
		counts := r == '\\' || bytes.ContainsRune([]byte("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"), r)
		check(fmt.Sprintf(`\u%04x`, r), counts, counts || r == 'ſ')
		check(fmt.Sprintf(`\\u%04X"`, r), counts, counts || r == 'ſ')
	}
	for _, text := range []string{"\u212a", "\u017f", `\u212a`, `\u212A`} {
		check(text, false, true)
	}
	for _, text := range []string{"", `\`, `\u`, `\u006`, `\u00g1`, `\u0161`, `\u212b`, "\u212b", `|u0061`, `\U0061`} {
		check(text, false, false)
	}
}

func TestSetsThatExcludeNothingAreNil(t *testing.T) {
	for _, groups := range [][][]Word{nil, {{}}, {{{Text: []byte("abc")}, {}}}, Of("é ü", false), Either([][][]Word{Of("abc", false), nil})} {
		if set := New(groups); set != nil {
			t.Errorf("%v gives %v", groups, set.Groups())
		}
	}
}

var benchmarkResult bool

// BenchmarkAbsentWord searches events as a pack has them, as strings that hold JSON, and one by one.
func BenchmarkAbsentWord(b *testing.B) {
	var rows [][]byte
	var pack, quoted []byte
	for logs := eventgen.Grouped(1); len(pack) < 1<<20; {
		data, _ := logs.AppendData(nil, int64(len(rows)))
		rows, pack, quoted = append(rows, data), append(pack, data...), fmt.Appendf(quoted, "%q", data)
	}
	const packSize = 24 << 10
	shapes := map[string][][]byte{"pack": slices.Collect(slices.Chunk(pack, packSize)), "quoted": slices.Collect(slices.Chunk(quoted, packSize)), "row": rows}
	for _, word := range []string{"35b68519a190ac45", "deadlock", "stationer"} {
		for _, shape := range []string{"pack", "quoted", "row"} {
			searches := []struct {
				name   string
				search func([]byte) bool
			}{
				{"Contains", func(text []byte) bool {
					return bytes.Contains(text, []byte(word)) || bytes.Contains(text, []byte(`\u00`))
				}},
				{"exact", New(Of(word, false)).MayOccurIn},
				{"folded", New(Of(word, true)).MayOccurIn},
			}
			for _, s := range searches {
				b.Run(word+"/"+shape+"/"+s.name, func(b *testing.B) {
					for b.Loop() {
						for _, text := range shapes[shape] {
							benchmarkResult = s.search(text)
						}
					}
					b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(rows)), "ns/event")
				})
			}
		}
	}
}
