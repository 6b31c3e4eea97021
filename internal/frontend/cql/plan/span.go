package plan

import (
	"bytes"
	"slices"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/model/record"
)

// spans returns the parts of a partition that the clause leaves, in the order of storage.
func (w *where) spans(r *Run, shape *record.Shape) (all []record.Span) {
	var bounds []*relation
	var limits, excluded [][][]byte
	for _, b := range w.bounds {
		if b.op == notIn {
			excluded = append(excluded, product(r, []*relation{b})...)
		} else {
			bounds = append(bounds, b)
			limits = append(limits, b.parts(b.choices(r)[0]))
		}
	}
	prefixes := product(r, w.prefix)
	checkChoices(len(prefixes) * len(excluded))
	var holes []record.Span
	for _, prefix := range prefixes {
		spans := []record.Span{r.spanOf(shape, prefix)}
		for i, b := range bounds {
			r.work(sliceSize * len(spans) * len(b.columns))
			spans = intersect(spans, r.beyond(shape, prefix, b, limits[i]))
		}
		all = append(all, spans...)
		for _, values := range excluded {
			holes = append(holes, r.spanOf(shape, slices.Concat(prefix, values)))
		}
	}
	byStart := func(a, b record.Span) int { return bytes.Compare(a.Start, b.Start) }
	slices.SortFunc(all, byStart)
	slices.SortFunc(holes, byStart)
	return subtract(coalesce(all), holes)
}

// subtract cuts holes out of disjoint spans. Both are sorted by their starts. Holes may overlap, and none is open.
func subtract(spans, holes []record.Span) (rest []record.Span) {
	if len(holes) == 0 {
		return spans
	}
	var covered record.Span // its start is the end of the holes so far
	for _, s := range spans {
		for len(holes) > 0 && (s.End == nil || bytes.Compare(holes[0].Start, s.End) < 0) {
			before := s.Both(covered).Both(record.Span{End: holes[0].Start})
			if !before.Empty() {
				rest = append(rest, before)
			}
			covered = covered.Both(record.Span{Start: holes[0].End})
			holes = holes[1:]
		}
		if after := s.Both(covered); !after.Empty() {
			rest = append(rest, after)
		}
	}
	return rest
}

// spanOf is the rows whose clustering columns begin with some values.
func (r *Run) spanOf(shape *record.Shape, values [][]byte) record.Span {
	if len(values) == 0 {
		return record.Span{}
	}
	prefix := slices.Clip(r.appendSuffix(nil, shape, values))
	if len(values) == len(shape.Clustering) {
		return record.Span{Start: prefix, End: rows.Beyond(prefix)}
	}
	return record.Span{Start: record.AppendBoundBelow(prefix), End: record.AppendBoundAbove(prefix)}
}

// beyond is the rows of a prefix that meet a bound. (a, b) > (1, 2) is a > 1, or a = 1 and b > 2:
// these lie apart if one column ascends and the other descends.
func (r *Run) beyond(shape *record.Shape, prefix [][]byte, bound *relation, limit [][]byte) (spans []record.Span) {
	outer := r.spanOf(shape, prefix)
	for i, c := range bound.columns {
		inner := r.spanOf(shape, slices.Concat(prefix, limit[:i+1]))
		if bound.lower() != c.Desc {
			spans = append(spans, record.Span{Start: inner.End, End: outer.End})
		} else {
			spans = append(spans, record.Span{Start: outer.Start, End: inner.Start})
		}
		outer = inner
	}
	if !bound.strict() {
		spans = append(spans, outer)
	}
	return spans
}

// intersect returns what two lists of spans have in common.
func intersect(these, those []record.Span) (both []record.Span) {
	for _, a := range these {
		for _, b := range those {
			if s := a.Both(b); !s.Empty() {
				both = append(both, s)
			}
		}
	}
	return both
}

// coalesce joins sorted spans that touch, or are the same.
func coalesce(spans []record.Span) (joined []record.Span) {
	for _, s := range spans {
		if n := len(joined); n > 0 && bytes.Compare(joined[n-1].End, s.Start) >= 0 {
			joined[n-1].End = s.End
		} else {
			joined = append(joined, s)
		}
	}
	return joined
}
