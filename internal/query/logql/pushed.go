package logql

import (
	"bytes"
	"slices"

	"github.com/dunlindb/dunlin/internal/format/jsontext"
	"github.com/dunlindb/dunlin/internal/query/labelset"
)

// pushedLabels are the labels that a pushed line has before any stage: those of its stream, and
// its structured metadata. Both lists are sorted by name, and are empty for a selector on names.
type pushedLabels struct {
	stream   []rawLabel
	metadata []rawLabel

	bySlot [][]byte // the stream's labels
	// complete says that the stream has each label that the program names. Metadata can then fill
	// no slot, and a count by pod does not read them.
	complete bool
}

// setStream reads a name that the program's selector matches. The labels alias that name.
func (l *pushedLabels) setStream(p *Program, name []byte) {
	l.stream, _ = labelset.AppendLabels(l.stream[:0], name)
	l.bySlot = append(l.bySlot[:0], make([][]byte, fixedSlots)...)
	l.complete = true
	for _, name := range p.names[fixedSlots:] {
		value := labelset.Value(l.stream, name)
		l.bySlot = append(l.bySlot, value)
		l.complete = l.complete && value != nil
	}
}

// setPushedLabels fills the slots. With all, the result needs the labels without a slot too.
func (r *Runner) setPushedLabels(data []byte, all bool) {
	l := &r.pushed
	for slot := fixedSlots; slot < len(r.values); slot++ {
		r.values[slot], r.taken[slot] = l.bySlot[slot], l.bySlot[slot] != nil
	}
	l.metadata = l.metadata[:0]
	if l.complete && !all {
		return
	}
	_, object := labelset.SplitData(data)
	if object == nil {
		return
	}
	r.walker.Flatten(object, nil, r.addMetadata)
	slices.SortStableFunc(l.metadata, compareNames)
}

// addMetadata returns false at the limit on an event's labels.
func (r *Runner) addMetadata(name, value []byte) bool {
	if !r.reserve(len(name) + len(value) + labelOverhead) {
		return false
	}
	value = jsontext.Text(value, &r.scratch)
	if len(value) == 0 {
		return true
	}
	from := len(r.scratch)
	r.scratch = append(r.scratch, name...)
	if find(r.pushed.stream, name) != nil {
		r.scratch = append(r.scratch, extractedSuffix...)
	}
	name = r.scratch[from:]
	r.pushed.metadata = append(r.pushed.metadata, rawLabel{Name: name, Value: value})
	if slot, hasSlot := r.program.slots[string(name)]; hasSlot && !r.taken[slot] {
		r.values[slot], r.taken[slot] = value, true
	}
	return true
}

// listPushedLabels adds the pushed labels without a slot to the list, unless keep has removed them.
func (r *Runner) listPushedLabels() {
	if !r.program.allPushed {
		return
	}
	for _, labels := range [...][]rawLabel{r.pushed.stream, r.pushed.metadata} {
		for _, l := range labels {
			if _, hasSlot := r.program.slots[string(l.Name)]; !hasSlot {
				r.list = append(r.list, l)
			}
		}
	}
}

func (l *pushedLabels) has(name []byte) bool {
	return find(l.stream, name) != nil || find(l.metadata, name) != nil
}

// kindIn returns the labels of an entry to which a label belongs. A value that a stage has changed
// counts as parsed, so that a selector of the entry's labels still finds the entry's stream.
func (l *pushedLabels) kindIn(e *Entry, label rawLabel) *Labels {
	switch {
	case len(label.Value) == 0: // from logfmt --keep-empty
		return &e.Parsed
	case bytes.Equal(find(l.stream, label.Name), label.Value):
		return &e.Labels
	case bytes.Equal(find(l.metadata, label.Name), label.Value), string(label.Name) == fixedNames[levelSlot]:
		return &e.Metadata
	}
	return &e.Parsed
}

// find returns the value of a label in a sorted list, or nil.
func find(sorted []rawLabel, name []byte) []byte {
	i, found := slices.BinarySearchFunc(sorted, rawLabel{Name: name}, compareNames)
	if !found {
		return nil
	}
	return sorted[i].Value
}
