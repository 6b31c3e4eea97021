package logql

import (
	"bytes"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/format/labelset"
)

// No pushed label or metadata hides another. A name that is taken gets extractedSuffix,
// as often as it takes to be free. The language's own labels come first, then the stream's, and then
// the metadata. A label whose name is free always keeps that name:
//
//	{app="a"} with the metadata app="b" and app_extracted="c"
//	{app="a", app_extracted="c", app_extracted_extracted="b"}

// isReserved reports whether a program on labels sets a label itself.
func isReserved(name []byte) bool {
	return string(name) == fixedNames[levelSlot] || string(name) == ErrorLabel
}

// freeName returns the name under which a query sees a stream's label with a reserved name.
func freeName(labels []rawLabel, reserved []byte) string {
	name := string(reserved) + extractedSuffix
	for labelset.Value(labels, name) != nil {
		name += extractedSuffix
	}
	return name
}

// renameLabels gives free names to some of a stream's labels, and keeps the labels sorted.
func renameLabels(labels []rawLabel, collides func(rawLabel) bool) {
	if !slices.ContainsFunc(labels, collides) {
		return
	}
	for i, l := range labels {
		if collides(l) {
			labels[i].Name = []byte(freeName(labels, l.Name))
		}
	}
	slices.SortFunc(labels, compareNames)
}

// RenameListed gives a stream's labels the names by which a selector finds them, for lists of labels.
// A label such as detected_level="error" keeps its name, because it has decided the level of its lines.
func RenameListed(labels []labelset.RawLabel) {
	renameLabels(labels, func(l rawLabel) bool {
		return isReserved(l.Name) && (string(l.Name) == ErrorLabel || PushedLevel(l.Value) != string(l.Value))
	})
}

// streamLabel returns the value that a selector sees under a name, among labels that are not renamed.
func streamLabel(labels []rawLabel, name string) []byte {
	value := labelset.Value(labels, name)
	if value != nil || !strings.HasSuffix(name, extractedSuffix) {
		return value
	}
	for _, l := range labels {
		if isReserved(l.Name) && freeName(labels, l.Name) == name {
			return l.Value
		}
	}
	return nil
}

// renameMetadata resolves the collisions of the current line's sorted metadata.
func (r *Runner) renameMetadata() {
	l := &r.pushed
	free, colliding := l.metadata[:0], r.list[:0]
	for _, m := range l.metadata {
		isRepeat := len(free) > 0 && bytes.Equal(free[len(free)-1].Name, m.Name)
		if isRepeat || isReserved(m.Name) || find(l.stream, m.Name) != nil {
			colliding = append(colliding, m)
		} else {
			free = append(free, m)
		}
	}
	l.metadata, r.list = free, colliding
	for _, m := range colliding {
		from := len(r.scratch)
		r.scratch = append(append(r.scratch, m.Name...), extractedSuffix...)
		for l.has(r.scratch[from:]) {
			if !r.reserve(len(r.scratch) - from) { // thousands of repeats would take cubic time
				return
			}
			r.scratch = append(r.scratch, extractedSuffix...)
		}
		m.Name = r.scratch[from:]
		at, _ := slices.BinarySearchFunc(l.metadata, m, compareNames)
		l.metadata = slices.Insert(l.metadata, at, m)
		r.fillSlot(m)
	}
}
