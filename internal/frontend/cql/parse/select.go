package parse

import (
	"slices"

	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

func (p *parser) selection() *Select {
	s := &Select{JSON: p.modifier("JSON"), Distinct: p.modifier("DISTINCT")}
	if !p.accept("*") {
		s.Selectors = separated(p, ",", p.aliased)
	}
	p.expect("FROM")
	s.Table = p.qualified()
	if p.tok.is("WHERE") {
		s.Where = p.where()
	}
	if p.accept("GROUP", "BY") {
		s.GroupBy = separated(p, ",", p.selector)
	}
	if p.accept("ORDER", "BY") {
		s.OrderBy = separated(p, ",", p.ordering)
	}
	if p.accept("PER", "PARTITION", "LIMIT") {
		s.PerPartitionLimit = p.markerOr(Integer)
	}
	if p.accept("LIMIT") {
		s.Limit = p.markerOr(Integer)
	}
	s.AllowFiltering = p.accept("ALLOW", "FILTERING")
	return s
}

// modifier takes JSON or DISTINCT, unless what follows makes it the name of a column.
func (p *parser) modifier(word string) bool {
	if !p.tok.is(word) {
		return false
	}
	switch t := p.after(p.tok); {
	case t.is("FROM"), t.is("AS"), t.is(","), t.is("."), t.is("+"), t.is("/"), t.is("%"), t.is("*") && !p.after(t).is("FROM"):
		return false
	}
	return p.accept(word)
}

func (p *parser) aliased() Selector {
	s := Selector{Expr: p.selector()}
	if p.accept("AS") {
		s.Alias = p.name()
	}
	return s
}

func (p *parser) ordering() Ordering {
	column := p.name()
	p.lacks(vectors, "ANN")
	return Ordering{column, !p.accept("ASC") && p.accept("DESC")}
}

func (p *parser) where() []Relation {
	p.expect("WHERE")
	return slices.Concat(separated(p, "AND", p.relation)...)
}

// relation reads one relation, which for BETWEEN is two.
func (p *parser) relation() []Relation {
	switch at := p.pos(); {
	case p.accept("TOKEN"):
		return p.compared(&Call{Pos: at, Name: "token", Args: enclosed(p, p.column)}, p.term)
	case p.tok.is("EXPR") && p.after(p.tok).is("("):
		p.fail(likes.refusal())
	case !p.tok.is("("):
		return p.columnRelation()
	}
	if t := p.after(p.after(p.tok)); t.is(",") || t.is(")") {
		return p.tupleRelation()
	}
	p.descend()
	p.expect("(")
	r := p.relation()
	p.expect(")")
	p.ascend()
	return r
}

func (p *parser) columnRelation() []Relation {
	left := p.column()
	p.lacks(likes, "LIKE")
	switch {
	case p.tok.is("["):
		return p.compared(p.part(left), p.term)
	case p.accept("CONTAINS"):
		if p.accept("KEY") {
			return []Relation{{left, ContainsKey, p.term()}}
		}
		return []Relation{{left, Contains, p.term()}}
	case p.accept("IS", "NOT", "NULL"): // only for the definitions of views
		p.fail(wire.Invalidf("Unsupported restriction: %s IS NOT NULL", left))
	}
	return p.listedOrCompared(left, p.term)
}

func (p *parser) tupleRelation() []Relation {
	return p.listedOrCompared(&Tuple{p.pos(), enclosed(p, p.column)}, p.tuple)
}

func (p *parser) listedOrCompared(left Expr, value func() Expr) []Relation {
	switch {
	case p.accept("IN"):
		return []Relation{{left, In, p.choices(value)}}
	case p.accept("NOT", "IN"):
		return []Relation{{left, NotIn, p.choices(value)}}
	}
	return p.compared(left, value)
}

// compared reads an operator and its operands. As in SQL, x BETWEEN a AND b is x >= a AND x <= b,
// so nothing after the parser needs to know it.
func (p *parser) compared(left Expr, value func() Expr) []Relation {
	if !p.accept("BETWEEN") {
		return []Relation{{left, p.comparison(), value()}}
	}
	low := value()
	p.expect("AND")
	return []Relation{{left, GreaterOrEqual, low}, {left, LessOrEqual, value()}}
}

func (p *parser) tuple() Expr {
	if p.tok.isMarker() {
		return p.marker()
	}
	return &Tuple{p.pos(), enclosed(p, p.term)}
}

// choices reads what follows IN.
func (p *parser) choices(choice func() Expr) Expr {
	if p.tok.isMarker() {
		return p.marker()
	}
	t := &Tuple{Pos: p.pos()}
	if p.expect("("); !p.tok.is(")") {
		t.Elements = separated(p, ",", choice)
	}
	p.expect(")")
	return t
}

func (p *parser) comparison() Op {
	switch Op(p.tok.text) {
	case Equal, NotEqual, Less, LessOrEqual, Greater, GreaterOrEqual:
	default:
		p.noneOf("an operator such as =")
	}
	return Op(p.next().text)
}
