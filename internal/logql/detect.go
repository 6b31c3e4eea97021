package logql

import (
	"bytes"
	"slices"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
	"github.com/dunlindb/dunlin/internal/logql/logfmt"
	"github.com/dunlindb/dunlin/internal/logql/quantity"
)

// This file tells which fields an event has, for completion and for warnings.

// Field is a label that a parser without parameters extracts, or an item of structured metadata.
type Field struct {
	Name, Value string
	Type        string   // "string", "int", "float", "boolean", "duration" or "bytes"
	Path        []string // for json, the keys that lead to the value
	Parser      string   // "json", "logfmt", or "" for structured metadata
}

// Fields returns the labels that json without parameters extracts from an ordinary event's data.
func Fields(data []byte) []Field {
	d := detector{Runner: (&planner{}).newBuilder().p.NewRunner()}
	d.setLine(data)
	if object := d.object(); object != nil {
		d.addJSON(object)
	}
	return d.fields
}

// Fields returns the fields of an event that the program's selector matches, in the order of the
// event: on labels its structured metadata, and then the labels from json or, if the line is no
// JSON object, from logfmt. It ignores the pipeline, and stops at the limit on an event's labels.
func (p *Program) Fields(stream, data []byte) []Field {
	d := detector{Runner: p.NewRunner()}
	if p.onLabels {
		d.pushed.setStream(p, stream)
		d.setPushedLabels(data, true)
	}
	for _, l := range d.pushed.metadata {
		d.add(Field{Name: string(l.Name), Value: string(l.Value), Type: typeOfText(l.Value)})
	}
	d.setLine(data)
	if object := d.object(); object != nil {
		d.addJSON(object)
	} else {
		d.addLogfmt()
	}
	return d.fields
}

// detector collects the fields of one event.
type detector struct {
	*Runner
	fields []Field
	seen   map[string]bool
	size   int
}

// add returns false at the limit on an event's labels.
func (d *detector) add(f Field) bool {
	d.size += len(f.Name) + len(f.Value) + labelOverhead*max(len(f.Path), 1)
	if d.size > maxLabelBytes {
		return false
	}
	if d.seen == nil {
		d.seen = map[string]bool{}
	}
	if f.Name != "" && f.Value != "" && !d.seen[f.Name] {
		d.seen[f.Name], d.fields = true, append(d.fields, f)
	}
	return true
}

// label returns the name of a field's label.
func (d *detector) label(name []byte) string {
	if len(name) > 0 && slices.Contains(d.program.names[:fixedSlots], string(name)) || d.pushed.has(name) {
		return string(name) + extractedSuffix
	}
	return string(name)
}

func (d *detector) addJSON(object []byte) {
	d.walker.Flatten(object, nil, func(name, value []byte) bool {
		text := jsonwalk.Text(value, &d.scratch)
		f := Field{Name: d.label(name), Value: string(text), Type: typeOfJSON(value), Path: d.walker.Keys(), Parser: "json"}
		if d.program.onLabels { // Loki knows only the text of a value
			f.Type = typeOfText(text)
		}
		return d.add(f)
	})
}

func (d *detector) addLogfmt() {
	for pairs := logfmt.NewScanner(d.line); pairs.Next(); {
		text := pairs.Value(&d.scratch)
		if len(text) > 0 && !d.add(Field{Name: d.label(d.labelOf(pairs.Key)), Value: string(text), Type: typeOfText(text), Parser: "logfmt"}) {
			return
		}
	}
}

func typeOfJSON(value []byte) string {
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

// typeOfText returns the first kind of label filter that can read a text.
func typeOfText(text []byte) string {
	readsAs := func(unit quantity.Unit) bool {
		_, ok := unit.Parse(text)
		return ok
	}
	switch {
	case string(text) == "true" || string(text) == "false", readsAs(quantity.Plain):
		return typeOfJSON(text)
	case readsAs(quantity.Seconds):
		return "duration"
	case readsAs(quantity.Bytes) && text[len(text)-1]|0x20 == 'b': // not an id such as 12e
		return "bytes"
	}
	return "string"
}
