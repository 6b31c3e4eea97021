package logql

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/dunlindb/dunlin/internal/test/querygen"
)

func TestCompiledTextIsTheSameProgram(t *testing.T) {
	for seed := range uint64(500) {
		text := querygen.Query(rand.New(rand.NewPCG(seed, 0)))
		for _, p := range mustParse(t, text).Programs() {
			if compiled, err := Compile(p.Encode()); err != nil || !reflect.DeepEqual(compiled, p) {
				t.Fatalf("seed %d: %s: the program %s changes when it is compiled: %v", seed, text, p.Text(), err)
			}
		}
	}
}

func TestGeneratedMetricsYieldOrderedSeries(t *testing.T) {
	var events []testEvent
	for i := range int64(12) {
		events = append(events, testEvent{i * 5e8, fmt.Append(nil, i%2), []byte("a"), fmt.Appendf(nil, `{"n":%d,"status":%d}`, i%5, i%3)})
	}
	for seed := range uint64(500) {
		q := mustParse(t, querygen.Query(rand.New(rand.NewPCG(seed, 2))))
		if q.IsMetric() {
			series, _ := evaluateSplit(t, q, Grid{0, 6e9, 1e9}, events, 2) // many have matches that are not unique
			checkSeries(t, series)
		}
	}
}

// A replica runs only the candidates, and passes no data if the program needs none.
func TestShortcutsChangeNoMatch(t *testing.T) {
	lines := []string{`{"n":1,"status":500}`, `{"a":{"b":[2]},"n":"a"}`, `"{\"n\":2.5}"`, `"ERROR"`, `"n=2 status=a"`}
	for seed := range uint64(500) {
		text := querygen.Query(rand.New(rand.NewPCG(seed, 1)))
		for _, p := range mustParse(t, text).Programs() {
			r := p.NewRunner()
			for i := range 3 * len(lines) {
				stream, typ, data := fmt.Append(nil, i%2), []byte([]string{"", "a", "ERROR"}[i%3]), []byte(lines[i/3])
				_, want := p.NewRunner().Entry(stream, typ, data)
				if !p.NeedsData() {
					data = nil
				}
				if got := r.Candidate(typ, data) && r.Matches(stream, typ, data); got != want {
					t.Fatalf("seed %d: %s on %s %s: got %v", seed, p.Text(), typ, lines[i/3], got)
				}
			}
		}
	}
}
