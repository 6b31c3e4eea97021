package queryprint

import (
	"math"
	"strings"

	"github.com/dunlindb/dunlin/client"
)

// Blocks of one to eight eighths of a character.
var (
	risingBlocks   = []rune("▁▂▃▄▅▆▇█")
	wideningBlocks = []rune("▏▎▍▌▋▊▉█")
)

// scale is the range of a chart's values. It always includes zero.
type scale struct{ low, high float64 }

func (s *scale) include(v float64) {
	if finite(v) {
		s.low, s.high = min(s.low, v), max(s.high, v)
	}
}

// fraction is the place of a value in the scale, from 0 to 1.
func (s *scale) fraction(v float64) float64 {
	f := (v - s.low) / (s.high - s.low)
	if math.IsNaN(f) {
		return 0
	}
	return min(max(f, 0), 1)
}

// bar rounds up, so that only zero is invisible.
func bar(fraction float64, width int) string {
	eighths := int(math.Ceil(fraction * float64(width) * 8))
	whole := strings.Repeat("█", eighths/8)
	if eighths%8 == 0 {
		return whole
	}
	return whole + string(wideningBlocks[eighths%8-1])
}

// sparkline draws a series in at most width columns. Points that share a column show their maximum,
// so that no spike is lost. A time without a point is blank.
func sparkline(points []client.Point, axis Axis, width int) string {
	var scale scale
	for _, p := range points {
		scale.include(p.Value)
	}
	n := axis.points()
	heights := make([]int, min(n, width)) // in eighths
	for _, p := range points {
		if i := axis.index(p.Time); i >= 0 && i < n && !math.IsNaN(p.Value) {
			column := i * len(heights) / n
			heights[column] = max(heights[column], 1, int(math.Ceil(scale.fraction(p.Value)*8)))
		}
	}
	var line strings.Builder
	for _, height := range heights {
		block := " "
		if height > 0 {
			block = string(risingBlocks[height-1])
		}
		line.WriteString(strings.Repeat(block, width/len(heights)))
	}
	return line.String()
}
