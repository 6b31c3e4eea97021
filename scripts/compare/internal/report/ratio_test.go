package report

import "testing"

func TestRatioDividesWithinEachRound(t *testing.T) {
	for _, c := range []struct {
		values, base []float64
		want         string
	}{
		{[]float64{3}, []float64{2}, "1.50"},
		{[]float64{1}, []float64{80}, "0.013"},
		{[]float64{50, 1, 8, 3, 40}, []float64{10, 1, 4, 1, 10}, "3.00 (2.00–4.00)"},
		{[]float64{3, 9}, []float64{2}, "1.50"},
		{[]float64{3, 9}, []float64{2, 0}, "–"},
		{nil, nil, "–"},
	} {
		if got := Ratio(c.values, c.base); got != c.want {
			t.Errorf("%v ÷ %v is %q, want %q", c.values, c.base, got, c.want)
		}
	}
}
