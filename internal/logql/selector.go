package logql

import (
	"slices"

	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/logql/syntax"
)

// This file decides which streams a program reads. There are two kinds of selectors:
//
//	{stream=~"shop/.*", type="ERROR"}    on names: any stream, with its events as they are stored
//	{app="cart", stream="stdout"}        on labels: the tenant's label sets, as Loki shows them
//
// A selector is on labels if it requires a label that an ordinary event lacks.

// labelMatcher tests a label in the name of a stream.
type labelMatcher struct {
	name string
	matcher
}

func (b *builder) selector(s *syntax.Selector) error {
	if len(s.Matchers) == 0 {
		return syntax.Errorf(s.Pos, `the selector is empty: for all streams, write {stream=~".+"}`)
	}
	var matchers []labelMatcher
	for _, c := range s.Matchers {
		if c.String == nil || !isStringOperator(c.Operator.Value) {
			return syntax.Errorf(c.Operator.Pos, "a selector compares a label with a string in quotes, by =, !=, =~ or !~")
		}
		m, err := b.matcher(c.Operator.Value, *c.String)
		if err != nil {
			return err
		}
		matchers = append(matchers, labelMatcher{c.Name.Value, m})
	}
	needsLabel := slices.ContainsFunc(matchers, func(m labelMatcher) bool {
		return !slices.Contains(fixedNames[:errorSlot], m.name) && !m.matches(nil)
	})
	b.p.setTenant(b.tenant, needsLabel)
	for _, m := range matchers {
		b.p.addMatcher(m)
	}
	return nil
}

func (p *Program) setTenant(tenant string, onLabels bool) {
	p.tenant = tenant
	if onLabels || tenant != "" {
		p.tenantPrefix = labelset.Prefix(tenant)
	}
	if !onLabels {
		return
	}
	p.onLabels, p.allPushed = true, true
	// Kubernetes shippers send stream="stdout", so these two are labels like any other.
	for _, slot := range []int{streamSlot, typeSlot} {
		delete(p.slots, p.names[slot])
		p.names[slot] = ""
	}
}

func (p *Program) addMatcher(m labelMatcher) {
	switch {
	case m.name == fixedNames[levelSlot]:
		p.levelMatchers, p.usesLevel = append(p.levelMatchers, m.matcher), true
	case p.onLabels:
		p.labelMatchers = append(p.labelMatchers, m)
	case m.name == fixedNames[streamSlot]:
		p.streamMatchers = append(p.streamMatchers, m.matcher)
	case m.name == fixedNames[typeSlot]:
		p.typeMatchers = append(p.typeMatchers, m.matcher)
	}
}

// OnLabels reports whether the selector is on pushed labels, and not on the names of streams.
func (p *Program) OnLabels() bool { return p.onLabels }

// Streams returns the sorted names that the selector matches, which may be none.
// If exact is nil, any name with the prefix may match.
func (p *Program) Streams() (exact []string, prefix string) {
	if p.onLabels {
		return nil, p.labelsPrefix()
	}
	for _, m := range p.streamMatchers {
		if m.negated {
			continue
		}
		if names := m.pattern.Exact(); names != nil {
			return slices.DeleteFunc(names, func(name string) bool { return name == "" || !p.MatchesStream([]byte(name)) }), ""
		}
		if own := m.pattern.Prefix(); len(own) > len(prefix) {
			prefix = own
		}
	}
	return nil, prefix
}

// labelsPrefix narrows the tenant's streams to a group, if the selector has one namespace.
func (p *Program) labelsPrefix() string {
	for _, m := range p.labelMatchers {
		if m.name != labelset.GroupLabel || m.negated {
			continue
		}
		if values := m.pattern.Exact(); len(values) == 1 && values[0] != "" {
			if len(values[0]) > labelset.MaxFixedGroup {
				break // such a namespace may be in an overflow, without a group
			}
			return labelset.GroupPrefix(p.tenant, values[0])
		}
	}
	return p.tenantPrefix
}

// MatchesStream reports whether the selector admits a stream. See SelectsByLine for an exception.
func (p *Program) MatchesStream(name []byte) bool {
	if !p.onLabels {
		isForeign := p.tenantPrefix != "" && labelset.IsForeign(p.tenantPrefix, name)
		return !isForeign && matchAll(p.streamMatchers, name)
	}
	if !hasPrefix(name, p.tenantPrefix) {
		return false
	}
	var room [labelset.UsualLabels]labelset.RawLabel
	labels, ok := labelset.AppendLabels(room[:0], name)
	if !ok {
		return false
	}
	for i := range p.labelMatchers {
		m := &p.labelMatchers[i]
		if !m.matches(streamLabel(labels, m.name)) && !m.needsLine(labels, labelset.OverflowOf(labels...)) {
			return false
		}
	}
	return true
}

func hasPrefix(name []byte, prefix string) bool {
	return len(name) >= len(prefix) && string(name[:len(prefix)]) == prefix
}
