package logql

import (
	"bytes"
	"slices"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
	"github.com/dunlindb/dunlin/internal/format/labelset"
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

	overflow    labelset.Overflow
	byLine      bool   // see Program.SelectsByLine
	statedLevel []byte // the stream's label detected_level
}

// setStream reads a name that the program's selector matches. The labels alias that name.
func (l *pushedLabels) setStream(p *Program, name []byte) {
	l.stream, _ = labelset.AppendLabels(l.stream[:0], name)
	l.overflow = labelset.OverflowOf(l.stream...)
	l.byLine = l.overflow != nil && p.needsLine(l.stream)
	l.statedLevel = labelset.Value(l.stream, fixedNames[levelSlot])
	renameLabels(l.stream, func(l rawLabel) bool { return isReserved(l.Name) })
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
	r.renameMetadata()
}

// addMetadata returns false at the limit on an event's labels.
func (r *Runner) addMetadata(name, value []byte) bool {
	if !r.reserve(len(name) + len(value) + labelOverhead) {
		return false
	}
	value = jsonwalk.Text(value, &r.scratch)
	if len(value) == 0 {
		return true
	}
	from := len(r.scratch)
	r.scratch = append(r.scratch, name...)
	label := rawLabel{Name: r.scratch[from:], Value: value}
	r.pushed.metadata = append(r.pushed.metadata, label)
	r.fillSlot(label)
	return true
}

// fillSlot gives metadata to the slot of its name, unless the line has another label of that name.
func (r *Runner) fillSlot(metadata rawLabel) {
	if slot, hasSlot := r.program.slots[string(metadata.Name)]; hasSlot && !r.taken[slot] {
		r.values[slot], r.taken[slot] = metadata.Value, true
	}
}

// listPushedLabels adds the pushed labels without a slot to the list, unless keep has removed them.
func (r *Runner) listPushedLabels() {
	if !r.program.allPushed {
		return
	}
	for _, labels := range [...][]rawLabel{r.pushed.stream, r.pushed.metadata} {
		for _, l := range labels {
			if _, hasSlot := r.program.slots[string(l.Name)]; !hasSlot && !r.isRedundant(l) {
				r.list = append(r.list, l)
			}
		}
	}
}

// isRedundant reports whether a result shows a label only if the query names that label. The sender
// has sent neither the label of an overflow, nor its level under two names.
func (r *Runner) isRedundant(l rawLabel) bool {
	switch string(l.Name) {
	case labelset.OverflowLabel:
		return r.pushed.overflow != nil
	case "detected_level" + extractedSuffix:
		return bytes.Equal(l.Value, r.pushed.statedLevel) && bytes.Equal(l.Value, r.values[levelSlot])
	}
	return false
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
	case string(label.Name) == fixedNames[levelSlot] && bytes.Equal(l.statedLevel, label.Value):
		return &e.Labels
	case l.overflow.Has(string(label.Name)) && bytes.Equal(find(l.metadata, label.Name), label.Value):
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
