package logql

import (
	"bytes"
	"slices"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/logql/pattern"
)

// This file is how a parser gives an event labels.
//
// A parser calls setField for the fields that have a slot, and may stop when it has them all. Few
// events reach a result that needs their other fields. So a parser whose fields are not known in
// advance only calls parsed, and Runner.labels asks that parser again for those events.
//
// A field never replaces a label. If the event itself has a label of that name, the field gets
// extractedSuffix. Of two fields with one name, the first that is not empty counts.

const extractedSuffix = "_extracted"

// labelOverhead is the memory of a label apart from its text.
const labelOverhead = 32

type rawLabel = labelset.RawLabel

func compareNames(a, b rawLabel) int { return bytes.Compare(a.Name, b.Name) }

// parser is a stage that finds fields of any name.
type parser interface {
	// listFields calls r.listField for each field of a text, until that returns false.
	listFields(r *Runner, text []byte)
}

// parse is a text that a parser has read.
type parse struct {
	parser parser
	text   []byte
}

// parsed notes that a parser has read a text, which must stay valid for the current event.
func (r *Runner) parsed(by parser, text []byte) {
	if r.program.keepsRest {
		r.parses = append(r.parses, parse{by, text})
	}
}

// wantedFields are the fields that have a slot.
type wantedFields struct {
	names *jsonwalk.Names
	hints []*pattern.Pattern // by slot
}

// maxHints is the number of fields up to which a search for each is cheaper than a full walk.
const maxHints = 4

func newWantedFields(p *Program) *wantedFields {
	w := &wantedFields{hints: make([]*pattern.Pattern, len(p.names))}
	var names []string
	for slot := fixedSlots; slot < len(p.names); slot++ {
		name := p.names[slot]
		names = append(names, name)
		if base := slices.Index(p.renamed, slot); base >= 0 {
			name = p.names[base]
			names = append(names, name)
		}
		hint := ""
		if len(p.names)-fixedSlots <= maxHints {
			hint = jsonwalk.Hint(name)
		}
		w.hints[slot] = pattern.Literal(hint, false)
	}
	w.names = jsonwalk.NewNames(names)
	return w
}

// missingFields counts the empty slots whose field a text may have. Streams mix kinds of events, so a
// field is often absent, and a search shows that faster than a walk. In JSON, an escape may hide a name.
func (r *Runner) missingFields(text []byte, isJSON bool) (missing int) {
	hints := r.program.wanted.hints
	for slot := fixedSlots; slot < len(r.values); slot++ {
		if len(r.values[slot]) == 0 && (hints[slot].Match(text) || isJSON && bytes.Contains(text, []byte(`\u`))) {
			missing++
		}
	}
	return missing
}

// vacancy returns the empty slot for the field that a slot names, or noSlot.
func (r *Runner) vacancy(slot int) int {
	if r.taken[slot] {
		slot = r.program.renamed[slot]
	}
	if slot == noSlot || len(r.values[slot]) > 0 {
		return noSlot
	}
	return slot
}

// setField gives a field's value to its label, and reports whether an empty slot now has a value.
// The value must stay valid for the current event.
func (r *Runner) setField(slot int, value []byte) bool {
	slot = r.vacancy(slot)
	if slot == noSlot || !r.reserve(len(value)) {
		return false
	}
	r.values[slot] = value
	return len(value) > 0
}

// reserve counts bytes of labels. Many paths to one large value, or many fields under one long key,
// would otherwise multiply the memory of an event.
func (r *Runner) reserve(size int) bool {
	if r.extracted += size; r.extracted > maxLabelBytes {
		r.fail(labelSizeError)
		return false
	}
	return true
}

// labels returns the labels that the program keeps, sorted by name.
func (r *Runner) labels() []rawLabel {
	p := r.program
	r.list = r.list[:0]
	if p.keepsRest {
		r.listPushedLabels()
	}
	for _, parse := range r.parses {
		parse.parser.listFields(r, parse.text)
		if r.extracted > maxLabelBytes {
			break // each further parser would decode a value, and then drop it
		}
	}
	for _, slot := range p.kept {
		if value := r.values[slot]; len(value) > 0 || p.showsEmpty && value != nil && slot >= fixedSlots {
			from := len(r.scratch)
			r.scratch = append(r.scratch, p.names[slot]...)
			r.list = append(r.list, rawLabel{Name: r.scratch[from:], Value: value})
		}
	}
	if p.showsEmpty { // an empty field must not hide a later field of that name
		slices.SortStableFunc(r.list, func(a, b rawLabel) int { return min(len(b.Value), 1) - min(len(a.Value), 1) })
	}
	slices.SortStableFunc(r.list, compareNames)
	return slices.CompactFunc(r.list, func(a, b rawLabel) bool { return bytes.Equal(a.Name, b.Name) })
}

// listField adds a field to the list, unless it has a slot: the stages have decided about those.
// It copies the name, but not the value. It returns false at the limit on an event's labels.
func (r *Runner) listField(name, value []byte) bool {
	if !r.reserve(len(name) + len(value) + labelOverhead) {
		return false
	}
	from := len(r.scratch)
	r.scratch = append(r.scratch, name...)
	if slot, hasSlot := r.program.slots[string(name)]; hasSlot && r.taken[slot] || r.pushed.has(name) {
		r.scratch = append(r.scratch, extractedSuffix...)
	}
	name = r.scratch[from:]
	if _, hasSlot := r.program.slots[string(name)]; !hasSlot && (len(value) > 0 || r.program.showsEmpty && value != nil) {
		r.list = append(r.list, rawLabel{Name: name, Value: value})
	}
	return true
}
