package plan

import (
	"bytes"
	"slices"

	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/rows"
)

// spans returns the parts of a partition that the clause leaves, in the order of storage.
func (w *where) spans(r *Run, shape *record.Shape) (all []record.Span) {
	limits := make([][][]byte, len(w.bounds))
	for i, b := range w.bounds {
		limits[i] = b.parts(b.choices(r)[0])
	}
	for _, prefix := range product(r, w.prefix) {
		spans := []record.Span{r.spanOf(shape, prefix)}
		for i, b := range w.bounds {
			r.work(sliceSize * len(spans) * len(b.columns))
			spans = intersect(spans, r.beyond(shape, prefix, b, limits[i]))
		}
		all = append(all, spans...)
	}
	slices.SortFunc(all, func(a, b record.Span) int { return bytes.Compare(a.Start, b.Start) })
	return coalesce(all)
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
