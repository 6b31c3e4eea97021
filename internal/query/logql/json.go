package logql

import (
	"bytes"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/query/logql/jsontext"
	"github.com/dunlindb/dunlin/internal/query/logql/pattern"
)

// The json stage never overwrites a label: of two fields with one name, the first that is not empty
// counts. A walk can therefore stop as soon as it has found the fields that the program names.

const extractedSuffix = "_extracted"

// extractedName returns the label of a field. A field cannot replace a label of the event itself.
func extractedName(name []byte) []byte {
	if slices.Contains(fixedNames[:], string(name)) {
		return append(name[:len(name):len(name)], extractedSuffix...)
	}
	return name
}

// wantedFields are the fields that have a slot.
type wantedFields struct {
	names *jsontext.Names
	slots map[string]int     // by the field's name, before extractedName
	hints []*pattern.Pattern // by slot
}

// maxHints is the number of fields up to which a search for each is cheaper than a full walk.
const maxHints = 4

func newWantedFields(labels []string) *wantedFields {
	w := &wantedFields{slots: map[string]int{}, hints: make([]*pattern.Pattern, len(labels))}
	var names []string
	for slot := fixedSlots; slot < len(labels); slot++ {
		name := labels[slot]
		w.slots[name], names = slot, append(names, name)
		if base := strings.TrimSuffix(name, extractedSuffix); slices.Contains(fixedNames[:], base) {
			name = base
			w.slots[name], names = slot, append(names, name)
		}
		hint := ""
		if len(labels)-fixedSlots <= maxHints {
			hint = jsontext.Hint(name)
		}
		w.hints[slot] = pattern.Literal(hint, false)
	}
	w.names = jsontext.NewNames(names)
	return w
}

// flatStage is json without parameters. It fills the slots; Runner.labels finds the other fields.
type flatStage struct{ wanted *wantedFields }

func (s *flatStage) run(r *Runner) bool {
	object := r.object()
	if object == nil {
		return true
	}
	// Streams mix kinds of events, so a field is often absent. A search shows that faster than a walk.
	missing := 0
	for slot := fixedSlots; slot < len(r.values); slot++ {
		if len(r.values[slot]) == 0 && (s.wanted.hints[slot].Match(object) || bytes.Contains(object, []byte(`\u`))) {
			missing++
		}
	}
	if missing == 0 {
		return true
	}
	r.walker.Flatten(object, s.wanted.names, func(name, value []byte) bool {
		if slot, ok := s.wanted.slots[string(name)]; ok && r.extract(slot, value) {
			missing--
		}
		return missing > 0
	})
	return true
}

// pathStage is json with parameters.
type pathStage struct {
	paths jsontext.Paths // their ids are slots
	slots []int
}

func (s *pathStage) run(r *Runner) bool {
	object := r.object()
	if object == nil {
		return true
	}
	missing := len(s.slots)
	r.walker.Follow(object, &s.paths, func(slot int, value []byte) bool {
		if r.extract(slot, value) {
			missing--
		}
		return missing > 0
	})
	return true
}

// Field is a label that the json stage extracts.
type Field struct {
	Name, Value string
	Type        string   // "string", "int", "float" or "boolean"
	Path        []string // the keys that lead to the value
}

// Fields returns the labels that json without parameters extracts from an event's data, in the
// order of the data. It stops at the limit on the bytes of an event's labels.
func Fields(data []byte) []Field {
	r := Runner{values: make([][]byte, fixedSlots)}
	r.setLine(data)
	object := r.object()
	if object == nil {
		return nil
	}
	var fields []Field
	seen, size := map[string]bool{}, 0
	r.walker.Flatten(object, nil, func(name, value []byte) bool {
		f := Field{Name: string(extractedName(name)), Value: string(jsontext.Text(value, &r.scratch)), Path: r.walker.Keys()}
		if size += len(name) + len(value) + labelOverhead*len(f.Path); size > maxLabelBytes {
			return false
		}
		if f.Value != "" && !seen[f.Name] {
			f.Type = fieldType(value)
			seen[f.Name], fields = true, append(fields, f)
		}
		return true
	})
	return fields
}

func fieldType(value []byte) string {
	switch {
	case value[0] == '"':
		return "string"
	case value[0] == 't' || value[0] == 'f':
		return "boolean"
	case bytes.ContainsAny(value, ".eE"):
		return "float"
	}
	return "int"
}
