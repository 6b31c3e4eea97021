package logql

import (
	"cmp"
	"fmt"
	"iter"
	"math"
	"slices"
	"strings"
)

// This file has the binary operators. Only the coordinator evaluates them, so a change needs no new version of the language.
//
// Series are matched anew at each point. Two series with the same matching labels, such as a pod
// and its successor, conflict only at a time at which both have a value.

// precedence says how tightly an operator binds.
type precedence uint8

const (
	precedenceOr precedence = iota
	precedenceAnd
	precedenceComparison
	precedenceSum
	precedenceProduct
	precedencePower
)

type operator struct {
	precedence precedence
	apply      func(a, b float64) float64 // nil for and, or and unless. A comparison returns 0 or 1
	filters    bool                       // a comparison without bool
}

var operators = map[string]operator{
	"or":     {precedence: precedenceOr},
	"and":    {precedence: precedenceAnd},
	"unless": {precedence: precedenceAnd},
	"==":     comparison(func(a, b float64) bool { return a == b }),
	"!=":     comparison(func(a, b float64) bool { return a != b }),
	">":      comparison(func(a, b float64) bool { return a > b }),
	">=":     comparison(func(a, b float64) bool { return a >= b }),
	"<":      comparison(func(a, b float64) bool { return a < b }),
	"<=":     comparison(func(a, b float64) bool { return a <= b }),
	"+":      {precedence: precedenceSum, apply: func(a, b float64) float64 { return a + b }},
	"-":      {precedence: precedenceSum, apply: func(a, b float64) float64 { return a - b }},
	"*":      {precedence: precedenceProduct, apply: func(a, b float64) float64 { return a * b }},
	"/":      {precedence: precedenceProduct, apply: func(a, b float64) float64 { return a / b }},
	"%":      {precedence: precedenceProduct, apply: math.Mod},
	"^":      {precedence: precedencePower, apply: math.Pow},
}

func comparison(holds func(a, b float64) bool) operator {
	return operator{precedence: precedenceComparison, apply: func(a, b float64) float64 {
		if holds(a, b) {
			return 1
		}
		return 0
	}}
}

func (o operator) isSet() bool { return o.apply == nil }

// result returns the value of a point, and whether the point stays. A filter leaves the value original.
func (o operator) result(a, b, original float64) (value float64, stays bool) {
	value = o.apply(a, b)
	if o.filters {
		return original, value == 1
	}
	return value, true
}

// numberNode is arithmetic or a comparison between series and a number.
type numberNode struct {
	operator    operator
	input       node
	number      float64
	numberFirst bool
}

func (n *numberNode) evaluate(e *evaluation) ([]Series, error) {
	all, err := n.input.evaluate(e)
	for i, s := range all {
		kept := s.Points[:0]
		for _, p := range s.Points {
			a, b := p.Value, n.number
			if n.numberFirst {
				a, b = b, a
			}
			if value, stays := n.operator.result(a, b, p.Value); stays {
				kept = append(kept, Point{p.Time, value})
			}
		}
		all[i].Points = kept
	}
	return withPoints(all), err
}

// sides are two operands that are both series.
type sides struct {
	left, right node
	matching    grouping
}

// match is the samples of both sides that have the same matching labels and the same time.
// One side may have none.
type match struct {
	labels      Labels
	left, right []sample
}

// matches evaluates both sides. The samples of the matches refer to input: the left series, and then the right.
func (s *sides) matches(e *evaluation) (input []Series, all iter.Seq[match], err error) {
	left, err := s.left.evaluate(e)
	if err != nil {
		return nil, nil, err
	}
	right, err := e.input(s.right)
	if err != nil {
		return nil, nil, err
	}
	input = slices.Concat(left, right)
	return input, func(yield func(match) bool) {
		for labels, samples := range groups(input, s.matching) {
			for instant := range runs(samples, sameTime) {
				firstRight, _ := slices.BinarySearchFunc(instant, len(left), func(s sample, series int) int { return s.series - series })
				if !yield(match{labels, instant[:firstRight], instant[firstRight:]}) {
					return
				}
			}
		}
	}, nil
}

// setNode is and, or or unless. It keeps or drops points, and changes no label and no value.
type setNode struct {
	sides
	operator string
}

func (n *setNode) evaluate(e *evaluation) ([]Series, error) {
	input, matches, err := n.matches(e)
	if err != nil {
		return nil, err
	}
	result := make([]Series, len(input))
	for m := range matches {
		for _, s := range n.kept(m) {
			result[s.series] = Series{input[s.series].Labels, append(result[s.series].Points, s.Point)}
		}
	}
	return mergeEqualSeries(withPoints(result))
}

func (n *setNode) kept(m match) []sample {
	switch {
	case n.operator == "or" && len(m.left) == 0:
		return m.right
	case n.operator == "and" && len(m.right) == 0, n.operator == "unless" && len(m.right) > 0:
		return nil
	}
	return m.left
}

// pairNode is arithmetic or a comparison between series.
type pairNode struct {
	sides
	operator operator
	symbol   string
	// With group_left or group_right, many series of that side may match one series of the other.
	manyLeft, manyRight bool
	copied              []string // the labels that the results take from that one series, sorted
}

func (n *pairNode) evaluate(e *evaluation) ([]Series, error) {
	input, matches, err := n.matches(e)
	if err != nil {
		return nil, err
	}
	var result []Series
	byPair := map[[2]int]int{} // indexes into result
	for m := range matches {
		if len(m.left) == 0 || len(m.right) == 0 {
			continue
		}
		if err := n.checkUnique(m, input); err != nil {
			return nil, err
		}
		for i := range max(len(m.left), len(m.right)) {
			// At most one side has more than one sample.
			a, b := m.left[min(i, len(m.left)-1)], m.right[min(i, len(m.right)-1)]
			value, stays := n.operator.result(a.Value, b.Value, a.Value)
			if !stays {
				continue
			}
			pair := [2]int{a.series, b.series}
			index, known := byPair[pair]
			if !known {
				labels := n.resultLabels(m.labels, input[a.series].Labels, input[b.series].Labels)
				if err := e.countPair(labels); err != nil {
					return nil, err
				}
				index = len(result)
				byPair[pair] = index
				result = append(result, Series{Labels: labels})
			}
			result[index].Points = append(result[index].Points, Point{a.Time, value})
		}
	}
	return mergeEqualSeries(result)
}

// checkUnique refuses a match in which a side has several series, unless the query allows that.
func (n *pairNode) checkUnique(m match, input []Series) error {
	leftFails, rightFails := len(m.left) > 1 && !n.manyLeft, len(m.right) > 1 && !n.manyRight
	if !leftFails && !rightFails {
		return nil
	}
	side, several := "left", m.left
	if rightFails {
		side, several = "right", m.right
	}
	advice := "many-to-one matching must be explicit: add group_" + side + " after on(…) or ignoring(…)"
	if n.manyLeft || n.manyRight || leftFails && rightFails {
		advice = "many-to-many matching is not allowed: match on more labels, or aggregate that side with sum by (…)"
	}
	return &EventError{fmt.Sprintf("several series on the %s of %s match %.200s, such as %.200s and %.200s; %s",
		side, n.symbol, m.labels, input[several[0].series].Labels, input[several[1].series].Labels, advice)}
}

func (n *pairNode) resultLabels(matched, left, right Labels) Labels {
	switch {
	case n.manyLeft:
		return copyLabels(left, right, n.copied)
	case n.manyRight:
		return copyLabels(right, left, n.copied)
	}
	return matched
}

// copyLabels returns the labels of to, in which the sorted names have the values of from, or none.
func copyLabels(to, from Labels, names []string) Labels {
	if len(names) == 0 {
		return to
	}
	labels := append(grouping{without: true, names: names}.apply(to), grouping{names: names}.apply(from)...)
	slices.SortFunc(labels, func(a, b Label) int { return strings.Compare(a.Name, b.Name) })
	return labels
}

// mergeEqualSeries sorts series by their labels, and joins those whose labels are equal.
func mergeEqualSeries(all []Series) ([]Series, error) {
	slices.SortFunc(all, func(a, b Series) int { return compareLabels(a.Labels, b.Labels) })
	var merged []Series
	for equal := range runs(all, func(a, b Series) bool { return slices.Equal(a.Labels, b.Labels) }) {
		s := equal[0]
		for _, other := range equal[1:] {
			s.Points = append(s.Points, other.Points...)
		}
		slices.SortFunc(s.Points, func(a, b Point) int { return cmp.Compare(a.Time, b.Time) })
		for i := 1; i < len(s.Points); i++ {
			if s.Points[i].Time == s.Points[i-1].Time {
				return nil, &EventError{fmt.Sprintf("several results have the labels %.200s; grouping labels must ensure unique matches: "+
					"name fewer labels in group_left(…) or group_right(…)", s.Labels)}
			}
		}
		merged = append(merged, s)
	}
	return merged, nil
}
