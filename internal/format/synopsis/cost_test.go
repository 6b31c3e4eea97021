package synopsis_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/format/synopsis"
)

// falseHits returns the percentage of packs that are opened for words that no pack has.
func falseHits(t *testing.T, all [][]byte, absent []string) float64 {
	var r synopsis.Reader
	hits := 0
	for _, word := range absent {
		q := queryOf(word)
		for _, encoded := range all {
			if !r.Open(encoded) {
				t.Fatal("a synopsis does not open")
			}
			if !r.Lacks(q) {
				hits++
			}
		}
	}
	return 100 * float64(hits) / float64(len(absent)*len(all))
}

// A pack may have all trigrams of a word that it lacks, so no filter can reach zero.
func TestFalseHitsAreRare(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	var ids, numbers []string
	for range 100 {
		ids = append(ids, fmt.Sprintf("%016x", random.Uint64()))
		numbers = append(numbers, fmt.Sprintf("%07d", random.IntN(1e7)))
	}
	kinds := []struct {
		name   string
		absent []string
		limit  float64
	}{
		{"hex id", ids, 0.5},
		{"seven digits", numbers, 30},
		{"eight letters", strings.Fields("deadlock overflow shutdown rollback conflict checksum throttle segfault database critical"), 4},
		{"six letters", strings.Fields("eadloc denied killed broken frozen orphan buffer zombie mutate signal"), 8},
		{"five letters", strings.Fields("panic fatal abort crash stuck fault queue flush throw nginx"), 8},
	}
	for _, w := range workloads {
		all := w.synopses(100)
		for _, kind := range kinds {
			rate := falseHits(t, all, kind.absent)
			t.Logf("%s, %s: %.2f %%", w.name, kind.name, rate)
			if rate > kind.limit {
				t.Errorf("%s, %s: want at most %v %%", w.name, kind.name, kind.limit)
			}
		}
	}
}

func TestRequestsHaveSmallSynopsesWithTheirColumns(t *testing.T) {
	const keySize, limit = 25, 6 * packRows
	all, size := requests.synopses(50), 0
	for _, encoded := range all {
		size += keySize + len(encoded)
		r := open(t, encoded)
		if _, ok := r.Types(); !ok {
			t.Fatal("no column of types")
		}
		for label, want := range map[string]bool{"status": true, "method": true, "request_id": false, "path": false} {
			if _, ok := r.Field(label); ok != want {
				t.Fatalf("a column for %s: %v, want %v", label, ok, want)
			}
		}
	}
	if size /= len(all); size > limit {
		t.Errorf("a synopsis and its key have %d bytes, want at most %d", size, limit)
	}
}

func TestSteadyStateAllocatesNothing(t *testing.T) {
	for _, w := range workloads {
		packs, q := w.packs(8), queryOf("deadlock")
		var b synopsis.Builder
		var r synopsis.Reader
		var encoded []byte
		allocations := testing.AllocsPerRun(3, func() {
			for _, rows := range packs {
				encoded = buildVersion(&b, synopsis.Version2, encoded[:0], rows, bindingOf(0))
				r.Open(encoded)
				r.Lacks(q)
				r.Types()
				r.Lengths()
				r.Streams(nil)
				r.Field("status")
				r.Field("absent_label")
			}
		})
		if allocations > 0 {
			t.Errorf("%s: %v allocations", w.name, allocations)
		}
	}
}

func open(t *testing.T, encoded []byte) *synopsis.Reader {
	t.Helper()
	r := new(synopsis.Reader)
	if !r.Open(encoded) {
		t.Fatalf("the synopsis %x does not open", encoded)
	}
	return r
}
