package logql

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/dunlindb/dunlin/internal/logql/pattern"
	"github.com/dunlindb/dunlin/internal/logql/syntax"
	"github.com/dunlindb/dunlin/internal/logql/template"
)

// This file has the stages that write text: line_format, decolorize and label_format.
//
// A query may have hundreds of them, and each result stays in memory until the next event. So all
// of them charge their bytes to Runner.machine. A stage that fails leaves its line or label as it was.

// replaceLine gives the later stages a new line.
func (r *Runner) replaceLine(line []byte) { r.line, r.unchecked = line, true }

// replaceLineFrom makes the end of scratch the line, if the event's limit on text allows that.
func (r *Runner) replaceLineFrom(from int) {
	if !r.machine.Charge(len(r.scratch) - from) {
		r.scratch = r.scratch[:from]
		r.fail(lineSizeError)
		return
	}
	r.replaceLine(r.scratch[from:])
}

// templateEnvironment lets a template name labels and compile regular expressions.
type templateEnvironment struct{ b *builder }

func (e templateEnvironment) Slot(label string) int                       { return e.b.slot(label) }
func (e templateEnvironment) Regexp(expr string) (*pattern.Finder, error) { return e.b.finder(expr) }

func (b *builder) template(t syntax.Token) (*template.Template, error) {
	text, err := syntax.Unquote(t)
	if err != nil {
		return nil, err
	}
	compiled, err := template.Compile(text, templateEnvironment{b})
	if err != nil {
		return nil, syntax.Errorf(t.Pos, "in the template, %v", err)
	}
	b.p.templates = append(b.p.templates, compiled)
	b.p.needsData = b.p.needsData || compiled.UsesLine()
	return compiled, nil
}

// expand returns the text of a template for the current event, or sets the error label.
func (r *Runner) expand(t *template.Template) (text []byte, ok bool) {
	text, err := r.machine.Run(t, template.Event{Labels: r.values, Line: r.line, Time: r.Time()})
	if err != nil {
		r.fail(templateError)
	}
	return text, err == nil
}

func (b *builder) formatStage(t syntax.Token) (stage, error) {
	text, err := syntax.Unquote(t)
	if err != nil {
		return nil, err
	}
	if s, isPlain := b.plainFormatStage(text); isPlain {
		return s, nil
	}
	compiled, err := b.template(t)
	return &templateStage{compiled}, err
}

// templateStage is line_format.
type templateStage struct{ template *template.Template }

func (s *templateStage) run(r *Runner) bool {
	if line, ok := r.expand(s.template); ok {
		r.replaceLine(line)
	}
	return true
}

// plainFormatStage is line_format with no action but {{.name}}. Most templates are of this kind.
type plainFormatStage struct {
	parts []formatPart
	tail  string
}

// formatPart is a text and the label that follows it.
type formatPart struct {
	text string
	slot int
}

var placeholder = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^\{\{\s*\.([a-zA-Z_]\w*)\s*\}\}`)
})

func (b *builder) plainFormatStage(text string) (s *plainFormatStage, isPlain bool) {
	s = &plainFormatStage{}
	for {
		i := strings.Index(text, "{{")
		if i < 0 {
			s.tail = text
			return s, true
		}
		match := placeholder().FindStringSubmatch(text[i:])
		if match == nil {
			return nil, false
		}
		s.parts = append(s.parts, formatPart{text: text[:i], slot: b.slot(match[1])})
		text = text[i+len(match[0]):]
	}
}

func (s *plainFormatStage) run(r *Runner) bool {
	from := len(r.scratch)
	for _, part := range s.parts {
		if len(r.scratch)-from+len(r.values[part.slot]) > maxLabelBytes {
			r.scratch = r.scratch[:from]
			r.fail(lineSizeError)
			return true
		}
		r.scratch = append(append(r.scratch, part.text...), r.values[part.slot]...)
	}
	r.scratch = append(r.scratch, s.tail...)
	r.replaceLineFrom(from)
	return true
}

// decolorizeStage is decolorize.
type decolorizeStage struct{}

const escapeCharacter = 0x1b

func (decolorizeStage) run(r *Runner) bool {
	if bytes.IndexByte(r.line, escapeCharacter) < 0 {
		return true
	}
	from := len(r.scratch)
	r.scratch = AppendDecolorized(r.scratch, r.line, "")
	r.replaceLineFrom(from)
	return true
}

// AppendDecolorized appends a line, with a filler in place of each ANSI sequence.
func AppendDecolorized(dst, line []byte, filler string) []byte {
	for len(line) > 0 {
		text, after, found := bytes.Cut(line, []byte{escapeCharacter})
		dst = append(dst, text...)
		length := sequenceLength(after)
		switch {
		case length > 0:
			dst = append(dst, filler...)
		case found:
			dst = append(dst, escapeCharacter)
		}
		line = after[length:]
	}
	return dst
}

// sequenceLength returns the length of the ANSI sequence that follows an escape character, or 0.
// The sequences are those like [1;31m, and (B, with which some terminals end a colour.
func sequenceLength(text []byte) int {
	if bytes.HasPrefix(text, []byte("(B")) {
		return 2
	}
	if len(text) == 0 || text[0] != '[' {
		return 0
	}
	i := 1
	for i < len(text) && '0' <= text[i] && text[i] <= '?' {
		i++
	}
	if i < len(text) && '@' <= text[i] && text[i] <= '~' {
		return i + 1
	}
	return 0
}

// labelFormatStage is label_format.
type labelFormatStage struct{ assignments []assignment }

// assignment gives a label the text of a template or, without a template, renames the label source.
type assignment struct {
	slot, source int
	template     *template.Template
}

func (b *builder) labelFormatStage(parameters []*syntax.Assignment) (stage, error) {
	s := &labelFormatStage{}
	for _, p := range parameters {
		a := assignment{slot: b.slot(p.Name.Value), source: noSlot}
		if p.Source != nil {
			a.source = b.slot(p.Source.Value)
		}
		switch {
		case a.slot == errorSlot || a.source == errorSlot:
			return nil, syntax.Errorf(p.Name.Pos, `label_format cannot set or rename __error__: copy it with a="{{.__error__}}", or remove it with drop`)
		case slices.ContainsFunc(s.assignments, func(other assignment) bool { return other.slot == a.slot }):
			return nil, syntax.Errorf(p.Name.Pos, "label_format sets the label %s twice: use a second label_format", syntax.Show(p.Name.Value))
		case p.Template != nil:
			var err error
			if a.template, err = b.template(*p.Template); err != nil {
				return nil, err
			}
		}
		b.setsID = b.setsID || p.Name.Value == idLabel
		s.assignments = append(s.assignments, a)
	}
	return s, nil
}

// run reads all right sides before it changes a label, so that a=b, b=a swaps the two.
func (s *labelFormatStage) run(r *Runner) bool {
	r.assigned = r.assigned[:0]
	for _, a := range s.assignments {
		r.assigned = append(r.assigned, a.value(r))
	}
	for _, a := range s.assignments {
		if a.source != noSlot {
			r.values[a.source] = nil
		}
	}
	for i, a := range s.assignments {
		if value := r.assigned[i]; value != nil {
			r.values[a.slot] = value
		}
	}
	return true
}

// value returns nil if the label stays as it is: the source is missing, or the template has failed.
func (a assignment) value(r *Runner) []byte {
	if a.template == nil {
		value := r.values[a.source]
		if len(value) == 0 || !r.reserve(len(value)) { // a=x, b=x, … multiplies a value
			return nil
		}
		return value
	}
	text, ok := r.expand(a.template)
	switch {
	case !ok || !r.reserve(len(text)):
		return nil
	case len(text) == 0:
		return []byte{}
	}
	return text
}
