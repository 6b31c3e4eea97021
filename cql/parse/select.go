package parse

import "github.com/dunlindb/dunlin/cql/wire"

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
	return separated(p, "AND", p.relation)
}

func (p *parser) relation() Relation {
	switch at := p.pos(); {
	case p.accept("TOKEN"):
		return Relation{&Call{Pos: at, Name: "token", Args: enclosed(p, p.column)}, p.comparison(), p.term()}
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

func (p *parser) columnRelation() Relation {
	left := p.column()
	p.lacks(likes, "LIKE")
	switch {
	case p.tok.is("["):
		left = p.part(left)
	case p.accept("IN"):
		return Relation{left, In, p.choices(p.term)}
	case p.accept("CONTAINS"):
		if p.accept("KEY") {
			return Relation{left, ContainsKey, p.term()}
		}
		return Relation{left, Contains, p.term()}
	case p.accept("IS", "NOT", "NULL"): // only for the definitions of views
		p.fail(wire.Invalidf("Unsupported restriction: %s IS NOT NULL", left))
	}
	return Relation{left, p.comparison(), p.term()}
}

func (p *parser) tupleRelation() Relation {
	left := &Tuple{p.pos(), enclosed(p, p.column)}
	if p.accept("IN") {
		return Relation{left, In, p.choices(p.tuple)}
	}
	return Relation{left, p.comparison(), p.tuple()}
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
