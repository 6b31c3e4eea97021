package report

import (
	"fmt"
	"math"
	"slices"
)

// Ratio formats values ÷ base, which have one measurement for each round. It divides within each
// round, so that the machine's drift cancels, and gives the median and the quartiles of the results.
// A round that only one side has finished does not count.
func Ratio(values, base []float64) string {
	const none = "–"
	var ratios []float64
	for round := range min(len(values), len(base)) {
		if base[round] == 0 || math.IsNaN(values[round]/base[round]) {
			return none
		}
		ratios = append(ratios, values[round]/base[round])
	}
	if len(ratios) == 0 {
		return none
	}
	slices.Sort(ratios)
	median := Median(ratios)
	decimals := 2
	if median < 0.1 {
		decimals = 3
	}
	text := fmt.Sprintf("%.*f", decimals, median)
	if len(ratios) > 1 {
		text += fmt.Sprintf(" (%.*f–%.*f)", decimals, ratios[len(ratios)/4], decimals, ratios[len(ratios)*3/4])
	}
	return text
}
