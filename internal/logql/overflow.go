package logql

import (
	"slices"

	"github.com/dunlindb/dunlin/internal/format/columns"
	"github.com/dunlindb/dunlin/internal/format/labelset"
)

// This file applies a selector to the labels that did not fit into a stream's name: see
// labelset.Overflow. MatchesStream passes over a matcher on such a label, and the runner applies that
// matcher to each line. Filters and groupings need no care, since they read metadata anyway.

// needsLine reports whether the matcher's label has moved out of a name with these labels.
func (m *labelMatcher) needsLine(labels []rawLabel, overflow labelset.Overflow) bool {
	return overflow != nil && overflow.Has(m.name) && labelset.Value(labels, m.name) == nil
}

func (p *Program) needsLine(labels []rawLabel) bool {
	overflow := labelset.OverflowOf(labels...)
	return overflow != nil && slices.ContainsFunc(p.labelMatchers, func(m labelMatcher) bool { return m.needsLine(labels, overflow) })
}

// SelectsByLine reports whether the selector may reject the lines of a stream that MatchesStream admits,
// because of a label that only their data has.
func (p *Program) SelectsByLine(stream []byte) bool {
	if !p.onLabels || !labelset.MayOverflow(stream) {
		return false
	}
	var room [labelset.UsualLabels]rawLabel
	labels, _ := labelset.AppendLabels(room[:0], stream)
	return p.needsLine(labels)
}

// MatchesMoved applies the matchers that MatchesStream has passed over. It takes the labels in a
// stream's name, and the result of labelset.Overflow.AppendMoved.
func (p *Program) MatchesMoved(inName, all []labelset.RawLabel) bool {
	overflow := labelset.OverflowOf(inName...)
	for i := range p.labelMatchers {
		if m := &p.labelMatchers[i]; m.needsLine(inName, overflow) && !m.matches(labelset.Value(all, m.name)) {
			return false
		}
	}
	return true
}

func (r *Runner) movedLabelsMatch(data []byte) bool {
	l := &r.pushed
	r.list = l.overflow.AppendMoved(append(r.list[:0], l.stream...), data)
	return r.program.MatchesMoved(l.stream, r.list)
}

// openStreams reads the streams of a batch, and keeps them if the result depends on them.
func (p *Projection) openStreams(b columns.Batch) (err error) {
	if !p.needs.stream && !p.program.onLabels {
		return nil
	}
	if p.streams, err = b.Streams(); err != nil {
		return err
	}
	if !p.needs.stream && !slices.ContainsFunc(p.streams.Values, p.program.SelectsByLine) {
		p.streams = columns.Dictionary{}
	}
	return nil
}
