package logql

import (
	"cmp"
	"strings"

	"github.com/dunlindb/dunlin/internal/logql/quantity"
	"github.com/dunlindb/dunlin/internal/logql/syntax"
)

// stage is a step of the pipeline. It may change the runner's labels, and returns false to drop the event.
type stage interface {
	run(r *Runner) bool
}

func (m *matcher) run(r *Runner) bool { return m.matches(r.values[m.slot]) }

type allOf []stage

func (stages allOf) run(r *Runner) bool {
	for _, s := range stages {
		if !s.run(r) {
			return false
		}
	}
	return true
}

type anyOf []stage

func (stages anyOf) run(r *Runner) bool {
	for _, s := range stages {
		if s.run(r) {
			return true
		}
	}
	return false
}

// numberFilter compares a label with a number, a duration or a size.
type numberFilter struct {
	slot                 int
	unit                 quantity.Unit
	value                float64
	less, equal, greater bool // the outcomes that pass
	// digits are those of an integer that shares its float with other integers; else nil.
	digits []byte
}

func (b *builder) numberFilter(slot int, operator string, n *syntax.Number) (stage, error) {
	value, unit, err := b.quantity(n)
	if err != nil {
		return nil, err
	}
	if operator == "!=" {
		operator = "<>"
	}
	f := &numberFilter{
		slot:    slot,
		unit:    unit,
		value:   value,
		less:    strings.Contains(operator, "<"),
		equal:   strings.Contains(operator, "="),
		greater: strings.Contains(operator, ">"),
	}
	if unit == quantity.Plain {
		f.digits = largeInteger(n.Digits.Value, value)
	}
	return f, nil
}

// run passes a value that is not a number, with an error label, so that the event is not lost silently.
func (f *numberFilter) run(r *Runner) bool {
	text := r.values[f.slot]
	if len(text) == 0 {
		return false
	}
	n, ok := f.unit.Parse(text)
	if !ok {
		r.fail(labelFilterError)
		return true
	}
	order := cmp.Compare(n, f.value)
	if order == 0 && f.digits != nil {
		order = compareInteger(text, f.digits)
	}
	switch {
	case order < 0:
		return f.less
	case order > 0:
		return f.greater
	}
	return f.equal
}

// choiceStage is drop or keep.
type choiceStage struct {
	keep bool
	// bySlot has the stage's parameters. A matcher without a pattern chooses any value.
	bySlot [][]matcher
}

func (s *choiceStage) run(r *Runner) bool {
	if s.keep {
		r.parses = r.parses[:0]
	}
	for slot, value := range r.values {
		reportsError := slot == errorSlot || slot == r.program.details
		if value != nil && s.chooses(slot, value) != s.keep && !(s.keep && reportsError) {
			r.values[slot] = nil
		}
	}
	return true
}

func (s *choiceStage) chooses(slot int, value []byte) bool {
	if slot >= len(s.bySlot) {
		return false
	}
	for _, m := range s.bySlot[slot] {
		if m.pattern == nil || m.matches(value) {
			return true
		}
	}
	return false
}

// unwrapStage reads the sample. An event without the label has none.
type unwrapStage struct {
	unit   quantity.Unit
	hashes bool // any text is a sample, for a distinct count
}

func (s unwrapStage) run(r *Runner) bool {
	text := r.values[r.program.unwrap]
	if len(text) == 0 {
		// An event with an error goes on: it may have to fail the query, or be reported.
		return len(r.values[errorSlot]) > 0
	}
	if s.hashes {
		r.sample = distinctSample(text)
		return true
	}
	var ok bool
	if r.sample, ok = s.unit.Parse(text); !ok {
		r.sample = 0 // the sample carries the failure, and must be finite
		r.fail(sampleError)
	}
	return true
}
