package logql

import (
	"bytes"
	"slices"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
	"github.com/dunlindb/dunlin/internal/format/labelset"
)

// This file has what an erasure adds to a program (ADR 94). Each member of an erasure reports its own
// matches, and none compares digests, so these additions need no new version of the language.

// The results of Runner.Doubt.
const (
	// DoubtNoParser is a label filter that has passed an event because no parser has extracted the label.
	DoubtNoParser = "ParserMissing"
	// DoubtNoStreamLabel is a matcher that has passed an event because its label is not one of the stream.
	DoubtNoStreamLabel = "NotAStreamLabel"
	// DoubtPushedLabel is a comparison that has passed an event because a selector on names hides its pushed labels.
	DoubtPushedLabel = "PushedLabelHidden"
	// DoubtShadowedType is a comparison that has read an event's type, while a field of that name has the excluded value.
	DoubtShadowedType = "TypeShadowed"
)

// maxDecodings is enough for a JSON line in a container's JSON record, in a line that quotes this record,
// as it is stored beside its metadata.
const maxDecodings = 4

// erasureState is a runner's memory for an erasure.
type erasureState struct {
	decoded [2][]byte // the input and the output of a decoding
	member  []byte    // a decoded name or value of the metadata

	watching bool
	unjudged []*watchedFilter // those that have passed the current event without their label
}

// PrepareErasure makes line filters look at a line's decoded escapes too, and enables Runner.Doubt.
// A positive filter then finds more, and a negated one spares more. It must be called before the program is used.
func (p *Program) PrepareErasure() {
	p.erases = true
	for i := range p.typeMatchers {
		p.watchType(&p.typeMatchers[i])
	}
	parsed := false
	for i, s := range p.stages {
		switch s.(type) {
		case *flatStage, *pathStage, *logfmtStage, *logfmtKeysStage, *patternStage, *regexpStage, *labelFormatStage:
			parsed = true
		default:
			p.stages[i] = p.watch(s, parsed)
		}
	}
}

// HasLineFilters reports whether the pipeline filters lines by their text.
func (p *Program) HasLineFilters() bool { return len(p.allLineFilters()) > 0 }

func (p *Program) allLineFilters() (filters []*lineFilter) {
	for i := range p.lineFilters {
		filters = append(filters, &p.lineFilters[i])
	}
	for _, s := range p.stages {
		if f, ok := s.(*lineFilter); ok {
			filters = append(filters, f)
		}
	}
	return filters
}

// OverlooksMetadata reports whether the program seeks a text in pushed lines, and not in their structured metadata.
func (p *Program) OverlooksMetadata() bool {
	seeks := func(f *lineFilter) bool { return !f.negated }
	return p.onLabels && !p.searchesMetadata && slices.ContainsFunc(p.allLineFilters(), seeks)
}

// SearchMetadata lets the positive line filters of an erasure also find their text in a name or a value of
// structured metadata. Negated filters still see only the line, so the program loses no match. It must be
// called before the program is used or encoded.
func (p *Program) SearchMetadata() { p.searchesMetadata = true }

// erasureFinds looks for a filter's text where only an erasure looks.
func (r *Runner) erasureFinds(f *lineFilter) bool {
	if r.matchesDecoded(f, r.line) {
		return true
	}
	if !r.program.searchesMetadata || f.negated || r.metadata == nil {
		return false
	}
	has := func(text []byte) bool { return f.matches(text) || r.matchesDecoded(f, text) }
	buffer := &r.erasure.member
	for name, value := range jsonwalk.Items(r.metadata) {
		*buffer = (*buffer)[:0]
		if has(jsonwalk.Unescaped(name, buffer)) || has(jsonwalk.Text(value, buffer)) {
			return true
		}
	}
	return false
}

// matchesDecoded reports whether a pattern of a filter matches a text once its escapes are decoded.
// The program's words stay valid, for the reasons in words.HasOtherSpelling.
func (r *Runner) matchesDecoded(f *lineFilter, text []byte) bool {
	for i := 0; i < maxDecodings && bytes.IndexByte(text, '\\') >= 0; i++ {
		buffer := &r.erasure.decoded[i%2]
		*buffer = appendDecoded((*buffer)[:0], text)
		if len(*buffer) == len(text) {
			return false
		}
		text = *buffer
		if f.matches(text) {
			return true
		}
	}
	return false
}

// appendDecoded decodes JSON's escapes in a line that need not be JSON. Any other backslash stays.
func appendDecoded(dst, line []byte) []byte {
	quoted := false
	for i := 0; i < len(line); {
		if startsEscape(line[i:], quoted) {
			r, size := jsonwalk.Escape(line[i:])
			dst = utf8.AppendRune(dst, r)
			i += size
			continue
		}
		quoted = quoted || line[i] == '"'
		dst = append(dst, line[i])
		i++
	}
	return dst
}

// startsEscape accepts the escapes of control characters only after a quote, so that C:\temp has no tab.
func startsEscape(text []byte, quoted bool) bool {
	if len(text) < 2 || text[0] != '\\' {
		return false
	}
	switch text[1] {
	case '"', '\\', '/':
		return true
	case 'b', 'f', 'n', 'r', 't':
		return quoted
	case 'u':
		_, size := jsonwalk.Escape(text)
		return size > len(`\u`)
	}
	return false
}

// watchedFilter is a label filter that passes an event without its label, such as user!="bob".
type watchedFilter struct {
	*matcher
	parsed bool // a stage that sets labels precedes the filter
}

// watch replaces such filters in a stage. The labels that every event has need no parser.
func (p *Program) watch(s stage, parsed bool) stage {
	var parts []stage
	switch s := s.(type) {
	case *matcher:
		if s.slot == typeSlot {
			p.watchType(s)
		}
		if s.slot >= fixedSlots && s.slot != p.details && s.matches(nil) {
			return &watchedFilter{matcher: s, parsed: parsed}
		}
	case allOf:
		parts = s
	case anyOf:
		parts = s
	}
	for i, part := range parts {
		parts[i] = p.watch(part, parsed)
	}
	return s
}

func (p *Program) watchType(m *matcher) {
	if !p.onLabels && m.negated && !m.asksForAbsence() {
		p.excludedTypes = append(p.excludedTypes, m)
	}
}

func (f *watchedFilter) run(r *Runner) bool {
	if r.erasure.watching && len(r.values[f.slot]) == 0 {
		r.erasure.unjudged = append(r.erasure.unjudged, f)
	}
	return f.matcher.run(r)
}

// asksForAbsence reports whether the matcher is !~".+", by which a user means the events without a label.
func (m *matcher) asksForAbsence() bool { return m.negated && m.pattern.MatchesAllNames() }

// Doubt says why a match is probably not meant, or returns "". The text of a query cannot show these
// mistakes, since a label of a pushed line may come from its stream, from its metadata or from a parser.
func (r *Runner) Doubt(stream, typ, data []byte) string {
	p := r.program
	r.erasure.watching, r.erasure.unjudged = true, r.erasure.unjudged[:0]
	matches := r.Matches(stream, typ, data)
	r.erasure.watching = false
	if !matches {
		return ""
	}
	var fields []Field
	wouldSpare := func(m *matcher, label string) bool {
		if fields == nil {
			fields = p.Fields(stream, data)
		}
		return slices.ContainsFunc(fields, func(f Field) bool { return f.Name == label && !m.matches([]byte(f.Value)) })
	}
	for _, m := range p.labelMatchers {
		lacking := m.matches(nil) && labelset.Value(r.pushed.stream, m.name) == nil && !m.needsLine(r.pushed.stream, r.pushed.overflow)
		if lacking && !m.asksForAbsence() && wouldSpare(&m.matcher, m.name) {
			return DoubtNoStreamLabel
		}
	}
	var hidden []labelset.RawLabel
	if !p.onLabels {
		hidden, _ = labelset.AppendLabels(nil, stream)
	}
	excludesHidden := func(m *matcher, label string) bool {
		value := labelset.Value(hidden, label)
		return value != nil && !m.matches(value)
	}
	for _, m := range p.excludedTypes {
		if excludesHidden(m, "type") {
			return DoubtPushedLabel
		}
		if wouldSpare(m, "type"+extractedSuffix) {
			return DoubtShadowedType
		}
	}
	for _, f := range r.erasure.unjudged {
		if excludesHidden(f.matcher, p.names[f.slot]) {
			return DoubtPushedLabel
		}
		if (!f.parsed && !f.asksForAbsence()) || wouldSpare(f.matcher, p.names[f.slot]) {
			return DoubtNoParser
		}
	}
	return ""
}
