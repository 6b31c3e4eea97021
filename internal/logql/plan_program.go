package logql

import (
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/logql/pattern"
	"github.com/dunlindb/dunlin/internal/logql/syntax"
)

// builder makes one program.
type builder struct {
	*planner
	p *Program

	unwrapped bool
	parsesAll bool // a parser extracts fields of any name
	setsID    bool // a stage may have set the label id
}

func (pl *planner) newBuilder() *builder {
	b := &builder{planner: pl, p: &Program{details: noSlot, slots: map[string]int{}}}
	for _, name := range fixedNames {
		b.slot(name)
	}
	b.p.usesLevel = false
	return b
}

func (b *builder) slot(name string) int {
	slot, ok := b.p.slots[name]
	if !ok {
		slot = len(b.p.names)
		b.p.slots[name], b.p.names = slot, append(b.p.names, name)
	}
	b.p.usesLevel = b.p.usesLevel || slot == levelSlot
	return slot
}

// fieldSlot returns the slot for a field that a stage extracts by name. Runner.setField takes it.
func (b *builder) fieldSlot(name string) int {
	if b.p.onLabels || slices.Contains(fixedNames[:], name) {
		b.slot(name + extractedSuffix)
	}
	b.setsID = b.setsID || name == idLabel
	return b.slot(name)
}

func (pl *planner) logProgram(selector *syntax.Selector, suffixes []*syntax.Suffix) (*Program, error) {
	for _, s := range suffixes {
		switch {
		case s.Range != nil:
			return nil, syntax.Errorf(s.Pos, "a range needs a function around it, as in count_over_time({…}[5m])")
		case s.Stage != nil && s.Stage.Unwrap != nil:
			return nil, syntax.Errorf(s.Pos, "unwrap needs a function around it, as in sum_over_time({…} | json | unwrap bytes [5m])")
		}
	}
	b := pl.newBuilder()
	if err := b.pipeline(selector, suffixes); err != nil {
		return nil, err
	}
	b.p.text = pl.text
	b.finish(grouping{without: true})
	return b.p, nil
}

func (pl *planner) metricProgram(c *syntax.Call, f *rangeFunction, g grouping) (*Program, error) {
	name := c.Name.Value
	selector, suffixes := logQuery(rangeArgument(c))
	at := slices.IndexFunc(suffixes, func(s *syntax.Suffix) bool { return s.Range != nil })
	if selector == nil || at < 0 {
		return nil, syntax.Errorf(c.Name.Pos, "%s needs a log query and a range, as in %[1]s(%s{…}[5m])", name, f.exampleParameter())
	}
	if at != 0 && at != len(suffixes)-1 {
		return nil, syntax.Errorf(suffixes[at].Pos, "the range must directly follow the selector, or end the pipeline")
	}
	b := pl.newBuilder()
	if err := b.timeRange(suffixes[at]); err != nil {
		return nil, err
	}
	if err := b.pipeline(selector, slices.Concat(suffixes[:at], suffixes[at+1:])); err != nil {
		return nil, err
	}
	if err := b.rangeFunction(c, f); err != nil {
		return nil, err
	}
	b.finish(g)
	b.p.textLines = b.textPolicy(g)
	return b.p, nil
}

// finish completes what depends on all the names in the program.
func (b *builder) finish(g grouping) {
	p := b.p
	for _, name := range g.names {
		b.slot(name)
	}
	b.linkRenamed()
	// Series lose the unwrapped label, unless the grouping asks for that label by name.
	losesUnwrapped := b.unwrapped && g.without
	for slot, name := range p.names {
		if g.keeps(name) && !(losesUnwrapped && slot == p.unwrap) {
			p.kept = append(p.kept, slot)
		}
	}
	slices.SortFunc(p.kept, func(a, b int) int { return strings.Compare(p.names[a], p.names[b]) })
	p.keepsRest = g.without && (p.allFields || p.allPushed)
	p.usesLevel = p.usesLevel || p.IsMetric() && slices.Contains(p.kept, levelSlot)
	if b.parsesAll {
		p.wanted = newWantedFields(p)
	}
	if slot, named := p.slots[detailsLabel]; named {
		p.details = slot
	}
	p.showsEmpty = p.showsEmpty && !p.IsMetric()
	p.planWords()
}

// linkRenamed lets a field whose label is taken find the slot of that name with extractedSuffix.
func (b *builder) linkRenamed() {
	p := b.p
	if p.onLabels { // any label may be taken, and needs a slot to say so
		for _, name := range p.names {
			if base, found := strings.CutSuffix(name, extractedSuffix); found && base != "" {
				b.slot(base)
			}
		}
	}
	for _, name := range p.names {
		slot, found := p.slots[name+extractedSuffix]
		if !found || name == "" {
			slot = noSlot
		}
		p.renamed = append(p.renamed, slot)
	}
}

func (b *builder) pipeline(selector *syntax.Selector, suffixes []*syntax.Suffix) error {
	if err := b.selector(selector); err != nil {
		return err
	}
	for _, s := range suffixes {
		var err error
		switch {
		case s.Range != nil:
			err = syntax.Errorf(s.Pos, "the log query has two ranges: remove one")
		case b.unwrapped && (s.Stage == nil || s.Stage.Filter == nil):
			err = syntax.Errorf(s.Pos, "only label filters may follow unwrap: move this stage before it")
		case s.LineFilter != nil:
			err = b.lineFilter(s.LineFilter)
		default:
			err = b.stage(s.Stage)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func isStringOperator(operator string) bool {
	return operator == "=" || operator == "!=" || operator == "=~" || operator == "!~"
}

// matcher returns a matcher without its slot.
func (b *builder) matcher(operator string, value syntax.Token) (matcher, error) {
	p, err := b.pattern(operator, value, true)
	return matcher{pattern: p, negated: operator[0] == '!'}, err
}

func (b *builder) pattern(operator string, value syntax.Token, whole bool) (*pattern.Pattern, error) {
	text, err := syntax.Unquote(value)
	if err != nil {
		return nil, err
	}
	if !strings.HasSuffix(operator, "~") {
		return pattern.Literal(text, whole), nil
	}
	p, err := pattern.Regexp(text, whole, maxPatternSize-b.patternSize)
	if err != nil {
		return nil, syntax.Errorf(value.Pos, "%v", err)
	}
	b.addPattern(p)
	return p, nil
}

// finder compiles a regular expression whose groups a stage or a template needs.
func (b *builder) finder(expr string) (*pattern.Finder, error) {
	f, err := pattern.NewFinder(expr, maxPatternSize-b.patternSize)
	if err != nil {
		return nil, err
	}
	b.addPattern(f.Pattern)
	return f, nil
}

func (b *builder) addPattern(p *pattern.Pattern) {
	b.patternSize += p.Size()
	b.p.patterns = append(b.p.patterns, p)
}

func (b *builder) lineFilter(f *syntax.LineFilter) error {
	filter := lineFilter{negated: f.Operator[0] == '!'}
	for _, literal := range f.Strings {
		p, err := b.pattern(f.Operator, literal.String, false)
		if err != nil {
			return err
		}
		filter.patterns = append(filter.patterns, p)
	}
	// Grafana's editor starts each query with an empty filter, which must not choose the candidates.
	if !filter.negated && slices.ContainsFunc(filter.patterns, (*pattern.Pattern).MatchesAll) {
		return nil
	}
	b.p.needsData = true
	if b.p.formatted {
		b.p.stages = append(b.p.stages, &filter)
	} else {
		b.p.lineFilters = append(b.p.lineFilters, filter)
	}
	return nil
}
