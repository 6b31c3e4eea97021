package logql

import (
	"bytes"

	"github.com/dunlindb/dunlin/internal/format/jsontext"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/logql/pattern"
)

// This file applies line filters.
//
// JSON has several spellings of a text: Python stores Müller as M\u00fcller. So a
// filter looks at two forms of the data: as stored, and with its escapes decoded. One form is the
// line, and Runner.otherForm returns the other. Data that is one string has no quotes in either
// form, so that ^ and $ match at the ends of the text.
//
// A selector on labels matches a line only as it was sent, as Loki does. An erasure looks at further
// forms: see erasure.go.

// lineFilter passes an event that matches any pattern or, if negated, none.
type lineFilter struct {
	patterns []*pattern.Pattern
	negated  bool
}

func (f *lineFilter) matches(text []byte) bool {
	for _, p := range f.patterns {
		if p.Match(text) {
			return true
		}
	}
	return false
}

// run applies a filter that follows a change of the line. Such a line has no stored form.
func (f *lineFilter) run(r *Runner) bool {
	found := f.matches(r.line) || (r.program.erases && r.matchesDecoded(f))
	return found != f.negated
}

func (r *Runner) setLine(data []byte) {
	if r.program.onLabels {
		data, _ = labelset.SplitData(data)
	}
	r.line, r.stored, r.unchecked = data, data, false
	if value := jsontext.Trim(data); len(value) > 0 && value[0] == '"' {
		if value[len(value)-1] != '"' {
			value = bytes.TrimSpace(value)
		}
		r.line, r.unchecked = jsontext.Text(value, &r.scratch), true
		r.stored = value[1:max(len(value)-1, 1)]
	}
}

// lineMatches applies the filters on the stored line. It needs the other form only if a filter misses the line.
func (r *Runner) lineMatches() bool {
	var other []byte
	otherKnown := r.program.onLabels
	for i := range r.program.lineFilters {
		f := &r.program.lineFilters[i]
		found := f.matches(r.line)
		if !found && !otherKnown {
			other, otherKnown = r.otherForm(), true
		}
		if !found && other != nil {
			found = f.matches(other)
		}
		if !found && r.program.erases {
			found = r.matchesDecoded(f)
		}
		if found == f.negated {
			return false
		}
	}
	return true
}

// otherForm returns the form of the data that is not the line, or nil if the data has no escape.
func (r *Runner) otherForm() []byte {
	switch {
	case len(r.stored) != len(r.line): // a string, whose escapes setLine has decoded
		return r.stored
	case r.unchecked || bytes.IndexByte(r.stored, '\\') < 0:
		return nil
	}
	return jsontext.Unescaped(r.stored, &r.scratch)
}
