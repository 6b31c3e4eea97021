package logql

import (
	"github.com/dunlindb/dunlin/internal/format/words"
	"github.com/dunlindb/dunlin/internal/logql/pattern"
	"github.com/dunlindb/dunlin/internal/logql/template"
)

// Each label that a program names has a slot: an index into a runner's values.
// These slots always exist. In a program on labels, the first two have no name and stay empty.
const (
	streamSlot = iota
	typeSlot
	levelSlot
	errorSlot
	fixedSlots

	noSlot = -1
)

// ErrorLabel marks an event that a stage could not process.
const ErrorLabel = "__error__"

const detailsLabel = "__error_details__"

var fixedNames = [fixedSlots]string{"stream", "type", "detected_level", ErrorLabel}

// Program is the part of a query that runs on each event of one scan. It is safe for concurrent use.
type Program struct {
	text string

	// The selector; see selector.go.
	tenant         string
	tenantPrefix   string // "": the selector may match the streams of all tenants
	onLabels       bool
	labelMatchers  []labelMatcher
	streamMatchers []matcher
	typeMatchers   []matcher
	levelMatchers  []matcher

	// The line filters before the first stage that changes the line run first, and choose the candidates.
	// Later line filters are stages.
	lineFilters []lineFilter
	stages      []stage
	// fieldTest is the part of the stages that also chooses the candidates; see plan_words.go.
	fieldTest allOf
	words     *words.Set

	patterns  []*pattern.Pattern // all regular expressions
	templates []*template.Template

	names     []string // by slot
	slots     map[string]int
	renamed   []int         // by slot: the slot of that name with extractedSuffix, or noSlot
	wanted    *wantedFields // nil without a parser of all fields
	details   int           // the slot of __error_details__, or noSlot: only a query that names that label has it
	usesLevel bool
	formatted bool // a stage changes the line
	needsData bool
	erases    bool // see PrepareErasure
	// searchesMetadata lets an erasure's line filters see structured metadata: see SearchMetadata.
	searchesMetadata bool
	// excludedTypes are the negated comparisons of the event's type, for Runner.Doubt.
	excludedTypes []*matcher
	// allFields says that the result has the parsed fields without a slot too, and allPushed says
	// the same of pushed labels and metadata.
	allFields, allPushed bool
	showsEmpty           bool // entries have the empty fields of logfmt --keep-empty

	// For a metric.
	function  *rangeFunction
	window    int64
	offset    int64   // the point at t covers (t - offset - window, t - offset]
	phi       float64 // of a quantile
	unwrap    int     // the slot of the sample
	kept      []int   // the slots that identify a series, in the order of their names
	keepsRest bool    // labels without a slot identify it too
	textLines textPolicy
}

// Chooser is the one column that decides whether a row is a candidate. Two columns cannot:
// writes with equal timestamps may merge into a row with the type of one and the data of the other.
//
// With ByType and a selector on the level, a row is also a candidate if its data alone has that
// level. That is safe, because either column suffices without the other.
type Chooser uint8

// The choosers.
const (
	Every Chooser = iota
	ByType
	ByData
)

// matcher tests the value of a label.
type matcher struct {
	slot    int
	pattern *pattern.Pattern
	negated bool
}

func (m *matcher) matches(value []byte) bool { return m.pattern.Match(value) != m.negated }

func matchAll(matchers []matcher, value []byte) bool {
	for i := range matchers {
		if !matchers[i].matches(value) {
			return false
		}
	}
	return true
}

// Text returns the program's part of the query.
func (p *Program) Text() string { return p.text }

// IsMetric reports whether the program yields cells, and not events.
func (p *Program) IsMetric() bool { return p.function != nil }

// InterruptOn makes regular expressions and templates give up once done is closed. Results from then
// on are meaningless. It must be called before the program is used.
func (p *Program) InterruptOn(done <-chan struct{}) {
	for _, pattern := range p.patterns {
		pattern.InterruptOn(done)
	}
	for _, template := range p.templates {
		template.InterruptOn(done)
	}
}

// Size grows with what an event can cost at worst. A program with a few simple stages has about 32.
func (p *Program) Size() int {
	size := len(p.text) / 8 // for its literals and stages
	for _, pattern := range p.patterns {
		size += pattern.Size()
	}
	for _, template := range p.templates {
		size += template.Size()
	}
	return size
}

// HasLineFormat reports whether the pipeline rewrites the line, by line_format or decolorize.
func (p *Program) HasLineFormat() bool { return p.formatted }

// NeedsData reports whether Matches and Add look at the data of every event. A program with
// detected_level also looks at the data of an event whose type names no level.
func (p *Program) NeedsData() bool { return p.needsData || p.onLabels }

// Span returns the event times [from, to) that a metric needs. For a log query they are the grid's own.
func (p *Program) Span(g Grid) (from, to int64) {
	if !p.IsMetric() {
		return g.Start, g.End
	}
	b := newBuckets(g, p.window, p.offset)
	return b.from, b.to
}

// Chooser returns the column that Runner.Candidate looks at.
func (p *Program) Chooser() Chooser {
	switch {
	case len(p.lineFilters) > 0, len(p.fieldTest) > 0:
		return ByData
	case len(p.typeMatchers) > 0, len(p.levelMatchers) > 0:
		return ByType
	}
	return Every
}
