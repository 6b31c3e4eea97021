package logql

import (
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/format/words"
)

// This file finds the words that the data of a match must have, so that a scan can skip packs.
//
// Replicas have different packs, and so skip different rows. They agree only if no row without the
// words is a candidate. So each filter that gives words also chooses the candidates, and must depend
// on the data cell alone. Line filters on the stored line always do both, and so may a label filter:
//
//	| json | user="bob" | took > 5 | line_format "{{.msg}}" | logfmt | op="put"
//
// Here the words are "bob", and a candidate passes | json | user="bob". Replicas must agree on which
// label filters choose candidates, so a change to that needs a new version of the language.
//
// On labels, a value may also come from the stream's name, which a pack's text lacks. So there a label
// filter gives words only after AssumeAbsent. The value then comes from the metadata or from a parser.

// WordSet returns a condition that the data of every candidate satisfies, or nil if none is known.
func (p *Program) WordSet() *words.Set { return p.words }

// SoughtLabels returns the labels whose filters would give words after AssumeAbsent.
func (p *Program) SoughtLabels() (names []string) {
	if !p.onLabels {
		return nil
	}
	for _, slot := range filteredSlots(p.planFields(p.names).test) {
		names = append(names, p.names[slot])
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// AssumeAbsent says that no selected stream has any of some labels in its name. That changes the words
// and the candidates, and no match. It must be called before the program is used.
func (p *Program) AssumeAbsent(labels []string) {
	if len(labels) > 0 {
		p.planWords(labels...)
	}
}

// planWords sets the words and the fieldTest of a finished program.
func (p *Program) planWords(absent ...string) {
	var groups [][]words.Word
	for _, f := range p.lineFilters {
		groups = append(groups, f.words()...)
	}
	fields := p.planFields(absent)
	p.fieldTest = fields.test
	p.words = words.New(words.Best(append(groups, fields.groups...)))
}

func (f *lineFilter) words() [][]words.Word {
	if f.negated {
		return nil
	}
	var alternatives [][][]words.Word
	for _, p := range f.patterns {
		alternatives = append(alternatives, p.Words())
	}
	return words.Either(alternatives)
}

func (p *Program) planFields(absent []string) fieldPlan {
	f := fieldPlan{parsed: p.onLabels}
	f.fromData = func(slot int) bool {
		// What the label a_extracted has depends on whether the stream has the label a.
		name := p.names[slot]
		return !p.onLabels || (slices.Contains(absent, name) && !strings.HasSuffix(name, extractedSuffix))
	}
	if p.details == noSlot { // every failed filter fills __error_details__
		f.add(p.stages)
	}
	return f
}

// pushedFieldsMatch is fieldsMatch on labels. It runs the test as for a stream without labels, so that
// the data alone decides.
func (r *Runner) pushedFieldsMatch(data []byte) bool {
	if r.unlabeled == nil {
		r.unlabeled = r.program.NewRunner()
		r.unlabeled.admit(nil)
	}
	u := r.unlabeled
	u.scratch, u.line, u.unchecked = u.scratch[:0], r.line, r.unchecked
	u.clearLabels()
	u.setPushedLabels(data, false)
	// With the stream's labels, fewer fields are extracted, and these may stay within the limit.
	return u.program.fieldTest.run(u) || u.extracted > maxLabelBytes
}

// fieldPlan collects the label filters that give words.
//
// A parser gives a label a part of the line, with at most JSON's escapes decoded. That holds for
// numbers, booleans, arrays and objects too, which keep their spelling. A line that a parser cannot
// read leaves the label empty, and no filter with a word passes an empty label.
type fieldPlan struct {
	groups [][]words.Word
	// test has those filters, and the stages before them that set or remove labels. It lacks the
	// other filters, which may look at the type, and which change no field.
	test    allOf
	pending allOf // such stages after the last of those filters
	parsed  bool  // a parser or the metadata may have filled slots
	// fromData reports whether only the data fills a slot, until a stage formats.
	fromData func(slot int) bool
}

// add takes stages that every match passes. It stops at the first stage that may give a
// label or the line a text that the data lacks.
func (f *fieldPlan) add(stages []stage) {
	for _, s := range stages {
		switch s := s.(type) {
		case *flatStage, *pathStage, *logfmtStage, *logfmtKeysStage, *patternStage, *regexpStage:
			f.pending, f.parsed = append(f.pending, s), true
		case *choiceStage:
			f.pending = append(f.pending, s)
		case *matcher:
			f.addFilter(s)
		case allOf:
			f.add(s) // it has only filters
		case anyOf, *numberFilter, *idFilter, unwrapStage:
		default:
			return
		}
	}
}

// maxFieldWords limits the alternatives of a label filter. A search for more costs more than the parser.
const maxFieldWords = 16

func (f *fieldPlan) addFilter(m *matcher) {
	if !f.parsed || m.negated || m.slot < fixedSlots || !f.fromData(m.slot) {
		return
	}
	useless := func(group []words.Word) bool { return words.IsWeak(group) || len(group) > maxFieldWords }
	groups := slices.DeleteFunc(slices.Clone(m.pattern.Words()), useless)
	if len(groups) == 0 {
		return
	}
	f.groups = append(f.groups, groups...)
	f.test = append(append(f.test, f.pending...), m)
	f.pending = nil
}
