package parse

import "strings"

// Name returns the name of the result's column: the alias, or what Cassandra makes of the
// expression, in which a function has its keyspace, as in system.max(v).
func (s Selector) Name() string {
	if s.Alias != "" {
		return s.Alias
	}
	if c, ok := s.Expr.(*Column); ok {
		return c.Name
	}
	p := printer{heading: true}
	p.expr(s.Expr)
	return p.String()
}

func show(e Expr) string {
	var p printer
	p.expr(e)
	return p.String()
}

type printer struct {
	strings.Builder
	heading bool
}

// put writes strings and expressions. A nil expression is nothing.
func (p *printer) put(parts ...any) {
	for _, part := range parts {
		switch part := part.(type) {
		case string:
			p.WriteString(part)
		case Expr:
			p.expr(part)
		case []Expr:
			for i, e := range part {
				p.put(comma(i), e)
			}
		case *Type:
			p.put(Name{part.Keyspace, part.Name}.String())
			if len(part.Of) > 0 {
				p.put("<")
				for i, t := range part.Of {
					p.put(comma(i), t)
				}
				p.put(">")
			}
		}
	}
}

func comma(i int) string {
	if i == 0 {
		return ""
	}
	return ", "
}

func (p *printer) expr(e Expr) {
	switch e := e.(type) {
	case *Call:
		p.call(e)
	case *Cast:
		p.put("cast(", e.Expr, " as ", e.Type, ")")
	case *Hint:
		p.put("(", e.Type, ")", e.Expr)
	case *Binary:
		p.put(e.Left, " ", string(e.Op), " ", e.Right)
	case *Negation:
		p.put("-", e.Expr)
	case *List:
		p.put("[", e.Elements, "]")
	case *Tuple:
		p.put("(", e.Elements, ")")
	case *Braces:
		p.put("{")
		for i, key := range e.Keys {
			p.put(comma(i), key)
			if e.Values != nil {
				p.put(": ", e.Values[i])
			}
		}
		p.put("}")
	case *UDT:
		p.put("{")
		for i, field := range e.Fields {
			p.put(comma(i), field, ": ", e.Values[i])
		}
		p.put("}")
	case *Field:
		p.put(e.Of, ".", e.Name)
	case *Element:
		p.put(e.Of, "[", e.Key, "]")
	case *Slice:
		p.put(e.Of, "[", e.From, "..", e.To, "]")
	default:
		p.WriteString(e.String())
	}
}

func (p *printer) call(c *Call) {
	name := Name{c.Keyspace, c.Name}
	if p.heading && c.Keyspace == "" && !asksOfCell(c.Name) {
		name.Keyspace = "system"
	}
	switch {
	case c.Star && p.heading:
		p.put("count")
	case c.Star:
		p.put("count(*)")
	default:
		p.put(name.String(), "(", c.Args, ")")
	}
}

// asksOfCell reports the names that look like functions but belong to the grammar.
func asksOfCell(name string) bool {
	return name == "writetime" || name == "maxwritetime" || name == "ttl"
}

// String returns the type as it was written.
func (t *Type) String() string {
	var p printer
	p.put(t)
	return p.String()
}

// String returns the relation as errors show it.
func (r Relation) String() string {
	return r.Left.String() + " " + string(r.Op) + " " + r.Right.String()
}

// String returns the assignment as errors show it.
func (a Assignment) String() string { return a.Target.String() + " = " + a.Value.String() }

// String implements [Expr].
func (e *Literal) String() string {
	if e.Kind == String {
		return "'" + strings.ReplaceAll(e.Text, "'", "''") + "'"
	}
	return e.Text
}

// String implements [Expr].
func (*Null) String() string { return "NULL" }

// String implements [Expr].
func (*Marker) String() string { return "?" }

// String implements [Expr].
func (e *Column) String() string { return e.Name }

// String implements [Expr].
func (e *Call) String() string { return show(e) }

// String implements [Expr].
func (e *Cast) String() string { return show(e) }

// String implements [Expr].
func (e *Hint) String() string { return show(e) }

// String implements [Expr].
func (e *Binary) String() string { return show(e) }

// String implements [Expr].
func (e *Negation) String() string { return show(e) }

// String implements [Expr].
func (e *List) String() string { return show(e) }

// String implements [Expr].
func (e *Braces) String() string { return show(e) }

// String implements [Expr].
func (e *UDT) String() string { return show(e) }

// String implements [Expr].
func (e *Tuple) String() string { return show(e) }

// String implements [Expr].
func (e *Field) String() string { return show(e) }

// String implements [Expr].
func (e *Element) String() string { return show(e) }

// String implements [Expr].
func (e *Slice) String() string { return show(e) }
