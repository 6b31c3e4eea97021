package logql

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/dunlindb/dunlin/internal/logql/quantile"
)

func pressureQuery(t *testing.T, phi float64) *Query {
	return mustParse(t, fmt.Sprintf(`quantile_over_time(%v, {stream=~".+"} | json | unwrap n [1h]) by (stream)`, phi))
}

func TestQuantilesOfANarrowRangeDiffer(t *testing.T) {
	for _, c := range []struct {
		format    string
		tolerance float64
	}{{"%.1f", 1e-9}, {"%.6f", 0.02}} {
		r := rand.New(rand.NewPCG(1, 2))
		var events []testEvent
		var values []float64
		for range 10_001 {
			text := fmt.Sprintf(c.format, 1013+3*r.NormFloat64())
			value, _ := parseNumber([]byte(text))
			events, values = append(events, testEvent{0, []byte("a"), nil, []byte(`{"n":` + text + `}`)}), append(values, value)
		}
		// Neither another series nor another point of this one makes these bins coarse.
		for i := range 2000 {
			wide := fmt.Appendf(nil, `{"n":%g}`, math.Pow(1.1, float64(i)))
			events = append(events, testEvent{0, []byte("b"), nil, wide}, testEvent{1, []byte("a"), nil, wide})
		}
		slices.Sort(values)
		for _, phi := range []float64{0.5, 0.95, 0.99} {
			series, err := evaluateSplit(t, pressureQuery(t, phi), Grid{0, 3600e9, 3600e9}, events, 3)
			if want := values[int(math.Round(phi*10_000))]; err != nil || math.Abs(series[0].Points[0].Value-want) > c.tolerance {
				t.Errorf("the %v-quantile of readings as %s is %v, %v; want %v", phi, c.format, series, err, want)
			}
		}
	}
}

// So many cells share the allowance that it binds, and each part of the events has fewer cells than the whole.
func TestFineBinsStayWithinTheirAllowanceInAnyOrder(t *testing.T) {
	const devices, readings = 2100, 150
	p := pressureQuery(t, 0.5).Programs()[0]
	r := rand.New(rand.NewPCG(3, 4))
	var events []testEvent
	for device := range devices {
		for range readings {
			events = append(events, testEvent{stream: fmt.Append(nil, device), data: fmt.Appendf(nil, `{"n":%.4f}`, 1010+6*r.Float64())})
		}
	}
	add := func(c *Cells, events []testEvent) *Cells {
		runner := p.NewRunner()
		for _, e := range events {
			runner.Add(c, e.stream, nil, e.data, 0)
		}
		return c
	}
	merged := NewCells(p, Grid{})
	for part := range slices.Chunk(events, 40_001) {
		if err := merged.Merge(add(NewCells(p, Grid{}), part).Append(nil)); err != nil {
			t.Fatal(err)
		}
	}
	r.Shuffle(len(events), func(i, j int) { events[i], events[j] = events[j], events[i] })
	whole := add(NewCells(p, Grid{}), events)
	if !bytes.Equal(merged.Append(nil), whole.Append(nil)) || merged.Bytes() != whole.Bytes() {
		t.Errorf("the order changes the cells, which have %d or %d bytes", merged.Bytes(), whole.Bytes())
	}
	bins := 0
	for _, h := range whole.histograms {
		bins += cap(h.Bins)
	}
	if bins < 32*devices || bins > maxFineBins || whole.Bytes() < 24*bins {
		t.Errorf("%d bins count as %d bytes", bins, whole.Bytes())
	}
	if coarsest := devices * (len("stream") + 6 + seriesBytes + cellBytes + histogramBytes + quantile.BinBytes); whole.bytes > coarsest {
		t.Errorf("%d bytes count toward the limit, and the coarsest histograms take %d", whole.bytes, coarsest)
	}
}

func TestQuantilesMergeWithTheCoarsestHistogram(t *testing.T) {
	// One series without labels, and one cell with one bin: three samples from 1010 to 1014.
	old, _ := hex.DecodeString("0001" + "0001" + "000003" + "03" + "0000000000908f40" + "0000000000b08f40")
	q := mustParse(t, `quantile_over_time(0.75, {stream="a"} | json | unwrap n [1s]) by ()`)
	p := q.Programs()[0]
	add := func(c *Cells, values ...int) {
		for _, n := range values {
			p.NewRunner().Add(c, []byte("a"), nil, fmt.Appendf(nil, `{"n":%d}`, n), 0)
		}
	}
	total := NewCells(p, Grid{})
	add(total, 1011, 1013)
	if err := total.Merge(old); err != nil {
		t.Fatal(err)
	}
	if series, err := q.Evaluate(Grid{}, []*Cells{total}, nil); err != nil || series[0].Points[0].Value != 1013 {
		t.Errorf("got %v, %v", series, err)
	}
}
