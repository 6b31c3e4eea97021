package logql

import (
	"cmp"
	"iter"
	"slices"
)

// scalarNode is a number. The planner folds arithmetic on numbers.
type scalarNode float64

func (n scalarNode) evaluate(e *evaluation) ([]Series, error) { return vectorNode(n).evaluate(e) }

// vectorNode is one series without labels.
type vectorNode float64

func (n vectorNode) evaluate(e *evaluation) ([]Series, error) {
	points := make([]Point, e.grid.Points())
	for i := range points {
		points[i] = Point{e.grid.time(i), float64(n)}
	}
	return []Series{{Points: points}}, nil
}

func withPoints(all []Series) []Series {
	return slices.DeleteFunc(all, func(s Series) bool { return len(s.Points) == 0 })
}

// aggregateNode is sum, min, max, avg or count.
type aggregateNode struct {
	operator string
	grouping grouping
	input    node
}

func (n *aggregateNode) evaluate(e *evaluation) ([]Series, error) {
	input, err := e.input(n.input)
	if err != nil {
		return nil, err
	}
	reduce := map[string]reducer{"min": reduceMin, "max": reduceMax}[n.operator]
	var result []Series
	for labels, samples := range groups(input, n.grouping) {
		s := Series{Labels: labels}
		for instant := range runs(samples, sameTime) {
			var p partial
			for _, sample := range instant {
				p = reduce.merge(p, partial{count: 1, value: sample.Value})
			}
			switch n.operator {
			case "avg":
				p.value /= float64(p.count)
			case "count":
				p.value = float64(p.count)
			}
			s.Points = append(s.Points, Point{instant[0].Time, p.value})
		}
		result = append(result, s)
	}
	return result, nil
}

// valueOrder returns an order of values in which NaN is last.
func valueOrder(descending bool) func(a, b float64) int {
	if descending {
		return func(a, b float64) int { return cmp.Compare(b, a) }
	}
	return func(a, b float64) int { return cmp.Compare(-b, -a) }
}

// sortNode is sort or sort_desc. Only Evaluate applies the order, since all nodes need the order of labels.
type sortNode struct {
	node
	order func(a, b float64) int
}

// topkNode keeps the first k values of each group, at each time.
type topkNode struct {
	k        int
	order    func(a, b float64) int
	grouping grouping
	input    node
}

func (n *topkNode) evaluate(e *evaluation) ([]Series, error) {
	input, err := e.input(n.input)
	if err != nil {
		return nil, err
	}
	result := make([]Series, len(input))
	for _, samples := range groups(input, n.grouping) {
		for instant := range runs(samples, sameTime) {
			// Of equal values, the series with the first labels wins.
			slices.SortFunc(instant, func(a, b sample) int { return cmp.Or(n.order(a.Value, b.Value), a.series-b.series) })
			for _, s := range instant[:min(n.k, len(instant))] {
				result[s.series] = Series{input[s.series].Labels, append(result[s.series].Points, s.Point)}
			}
		}
	}
	return withPoints(result), nil
}

// sample is a point and the index of its series.
type sample struct {
	Point
	series int
}

func sameTime(a, b sample) bool { return a.Time == b.Time }

// groups yields each group's labels, in order, with its samples by time and series.
// The next group overwrites the samples.
func groups(input []Series, g grouping) iter.Seq2[Labels, []sample] {
	type member struct {
		labels Labels
		series int
	}
	members := make([]member, len(input))
	for i, s := range input {
		members[i] = member{g.apply(s.Labels), i}
	}
	slices.SortFunc(members, func(a, b member) int { return compareLabels(a.labels, b.labels) })
	return func(yield func(Labels, []sample) bool) {
		var samples []sample
		for group := range runs(members, func(a, b member) bool { return slices.Equal(a.labels, b.labels) }) {
			samples = samples[:0]
			for _, m := range group {
				for _, p := range input[m.series].Points {
					samples = append(samples, sample{p, m.series})
				}
			}
			slices.SortFunc(samples, func(a, b sample) int { return cmp.Or(cmp.Compare(a.Time, b.Time), a.series-b.series) })
			if !yield(group[0].labels, samples) {
				return
			}
		}
	}
}

// runs yields the runs of equal neighbors.
func runs[T any](all []T, equal func(a, b T) bool) iter.Seq[[]T] {
	return func(yield func([]T) bool) {
		for from, to := 0, 1; from < len(all); to++ {
			if to < len(all) && equal(all[from], all[to]) {
				continue
			}
			if !yield(all[from:to]) {
				return
			}
			from = to
		}
	}
}
