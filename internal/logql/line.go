package logql

import (
	"bytes"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/logql/pattern"
)

// This file applies line filters.
//
// Data that is one string has one form: its text, without quotes or escapes. How the string is spelled
// in storage is an accident, so 001 does not match the \u001b of a colored line.
//
// Other data is a line of JSON, whose escapes a reader sees. But Python writes Müller as M\u00fcller, so a
// filter also looks at such a line with its escapes decoded.
//
// A selector on labels matches a line only as it was sent, as Loki does. A selector on names sees a pushed
// line together with its metadata. Dunlin has spelled those strings, so they too have only their text.
//
// An erasure looks at further forms: see erasure.go.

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

// run applies a filter that follows a change of the line. Such a line has no other form.
func (f *lineFilter) run(r *Runner) bool {
	found := f.matches(r.line) || (r.program.erases && r.erasureFinds(f))
	return found != f.negated
}

func (r *Runner) setLine(data []byte) {
	if r.program.onLabels {
		data, r.metadata = labelset.SplitData(data)
	}
	r.line, r.unchecked = data, false
	if value := jsonwalk.Trim(data); len(value) > 0 && value[0] == '"' {
		if value[len(value)-1] != '"' {
			value = bytes.TrimSpace(value)
		}
		r.line, r.unchecked = jsonwalk.Text(value, &r.scratch), true
	}
}

// lineMatches applies the filters on the stored line. It decodes the line only if a filter misses it.
func (r *Runner) lineMatches() bool {
	if len(r.program.lineFilters) == 0 {
		return true
	}
	isJSON := !r.program.onLabels && !r.unchecked
	sent := r.line
	if isJSON && len(sent) > 0 && sent[0] == '[' {
		sent = r.withoutOwnEscapes(sent)
	}
	var decoded []byte
	mayDecode := isJSON
	for i := range r.program.lineFilters {
		f := &r.program.lineFilters[i]
		found := f.matches(sent)
		if !found && mayDecode {
			decoded, mayDecode = r.decodedLine(), false
		}
		if !found && decoded != nil {
			found = f.matches(decoded)
		}
		if !found && r.program.erases {
			found = r.erasureFinds(f)
		}
		if found == f.negated {
			return false
		}
	}
	return true
}

// decodedLine returns a line of JSON with its escapes decoded, or nil if it has none.
func (r *Runner) decodedLine() []byte {
	if bytes.IndexByte(r.line, '\\') < 0 {
		return nil
	}
	return jsonwalk.Unescaped(r.line, &r.scratch)
}

// withoutOwnEscapes decodes the escapes with which Dunlin has stored a pushed line and its metadata. A line
// that is an object was sent with its escapes, and keeps them. Any other data is returned as it is.
func (r *Runner) withoutOwnEscapes(data []byte) []byte {
	if bytes.IndexByte(data, '\\') < 0 {
		return data
	}
	line, metadata := labelset.SplitData(data)
	switch {
	case metadata == nil:
		return data
	case line[0] == '"':
		return jsonwalk.Unescaped(data, &r.scratch)
	}
	lineEnd := len("[") + len(line)
	rest := jsonwalk.Unescaped(data[lineEnd:], &r.scratch)
	from := len(r.scratch)
	r.scratch = append(r.scratch, data[:lineEnd]...)
	r.scratch = append(r.scratch, rest...)
	return r.scratch[from:]
}
