package parse

import "slices"

// write reads INSERT, UPDATE or DELETE. expected is for the error if none comes.
func (p *parser) write(expected string) (s Statement) {
	switch {
	case p.accept("INSERT", "INTO"):
		s = p.insert()
	case p.accept("UPDATE"):
		s = p.update()
	case p.accept("DELETE"):
		s = p.delete()
	default:
		p.noneOf(expected)
	}
	return s
}

func (p *parser) insert() *Insert {
	s := &Insert{Table: p.qualified()}
	if p.accept("JSON") {
		s.JSON = p.markerOr(String)
		if s.DefaultUnset = p.accept("DEFAULT") && !p.accept("NULL"); s.DefaultUnset {
			p.expect("UNSET")
		}
	} else {
		s.Columns = enclosed(p, p.name)
		p.expect("VALUES")
		s.Values = enclosed(p, p.term)
	}
	s.IfNotExists = p.accept("IF", "NOT", "EXISTS")
	s.Using = p.using()
	return s
}

func (p *parser) using() (u Using) {
	for more := p.accept("USING"); more; more = p.accept("AND") {
		switch {
		case u.Timestamp == nil && p.accept("TIMESTAMP"):
			u.Timestamp = p.markerOr(Integer)
		case u.TTL == nil && p.accept("TTL"):
			u.TTL = p.markerOr(Integer)
		default:
			p.noneOf("TIMESTAMP or TTL, each at most once")
		}
	}
	return u
}

func (p *parser) update() *Update {
	s := &Update{Table: p.qualified(), Using: p.using()}
	p.expect("SET")
	s.Set = separated(p, ",", p.assignment)
	s.Where = p.where()
	s.If = p.conditions()
	return s
}

func (p *parser) target() Expr { return p.part(p.column()) }

func (p *parser) assignment() Assignment {
	target := p.target()
	column, whole := target.(*Column)
	if whole && (p.tok.is("+=") || p.tok.is("-=")) {
		return Assignment{target, binary(target, p.next(), p.term())}
	}
	p.expect("=")
	if whole && p.isColumn(p.tok) {
		if op := p.after(p.tok); op.is("+") || op.is("-") {
			return Assignment{target, binary(p.again(column, "X "+op.text+"<value>"), p.next(), p.term())}
		}
	}
	value := p.term()
	if whole && p.tok.is("+") {
		value = binary(value, p.next(), p.again(column, "<value> + X"))
	}
	return Assignment{target, value}
}

// again reads the column that is assigned to, on the right side.
func (p *parser) again(c *Column, form string) Expr {
	if p.tok.value() != c.Name {
		p.syntaxf("Only expressions of the form X = %s are supported.", form)
	}
	return p.column()
}

func (p *parser) delete() *Delete {
	s := &Delete{}
	if !p.tok.is("FROM") {
		s.Targets = separated(p, ",", p.target)
	}
	p.expect("FROM")
	s.Table = p.qualified()
	if p.accept("USING", "TIMESTAMP") {
		s.Using.Timestamp = p.markerOr(Integer)
	}
	s.Where = p.where()
	s.If = p.conditions()
	return s
}

func (p *parser) conditions() Conditions {
	switch {
	case !p.accept("IF"):
		return Conditions{}
	case p.tok.is("EXISTS") && endsWrite(p.after(p.tok)): // else it names a column
		p.next()
		return Conditions{Exists: true}
	}
	return Conditions{Columns: slices.Concat(separated(p, "AND", p.condition)...)}
}

// endsWrite reports whether a token may follow an INSERT, UPDATE or DELETE.
func endsWrite(t token) bool {
	return t.kind == tokenEnd || t.is(";") || t.is("INSERT") || t.is("UPDATE") || t.is("DELETE") || t.is("APPLY")
}

func (p *parser) condition() []Relation {
	left := p.target()
	switch {
	case !p.accept("CONTAINS"):
		return p.listedOrCompared(left, p.term)
	case p.accept("KEY"):
		return []Relation{{left, ContainsKey, p.term()}}
	}
	return []Relation{{left, Contains, p.term()}}
}

func (p *parser) batch() *Batch {
	s := &Batch{Unlogged: p.accept("UNLOGGED")}
	s.Counter = !s.Unlogged && p.accept("COUNTER")
	p.expect("BATCH")
	s.Using = p.using()
	for !p.accept("APPLY", "BATCH") {
		s.Statements = append(s.Statements, p.write("INSERT, UPDATE, DELETE or APPLY BATCH"))
		p.accept(";")
	}
	return s
}
