package parse

import (
	"regexp"

	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/types"
)

func (p *parser) pos() Pos { return Pos(p.tok.at) }

func (p *parser) term() Expr     { return p.exprOf(false) }
func (p *parser) selector() Expr { return p.exprOf(true) }

func (p *parser) exprOf(columns bool) Expr {
	outer := p.selecting
	p.selecting = columns
	e := p.expr()
	p.selecting = outer
	return e
}

// expr reads a sum. A term ends before "+ column", which belongs to an assignment.
func (p *parser) expr() Expr {
	outer := p.deepest
	p.deepest = p.depth
	e := p.product()
	for p.tok.is("-") || p.tok.is("+") && (p.selecting || !p.isColumn(p.after(p.tok))) {
		e = binary(e, p.next(), p.product())
		p.sink()
	}
	p.reach(outer)
	return e
}

func (p *parser) product() Expr {
	e := p.operand()
	for p.tok.is("*") || p.tok.is("/") || p.tok.is("%") {
		e = binary(e, p.next(), p.operand())
		p.sink()
	}
	return e
}

func binary(left Expr, op token, right Expr) Expr {
	return &Binary{Pos(left.Offset()), op.text[0], left, right}
}

func (p *parser) operand() Expr {
	p.descend()
	e := p.primary()
	for p.selecting && (p.tok.is(".") || p.tok.is("[")) {
		e = p.part(e)
		p.sink()
	}
	p.ascend()
	return e
}

// part reads the field, element or, in a selector, slice of something, if one comes next.
func (p *parser) part(of Expr) Expr {
	at := Pos(of.Offset())
	if p.accept(".") {
		return &Field{at, of, p.name()}
	}
	if !p.accept("[") {
		return of
	}
	var from, to Expr
	if !p.selecting || !p.tok.is("..") {
		from = p.term()
	}
	if !p.selecting || !p.accept("..") {
		p.expect("]")
		return &Element{at, of, from}
	}
	if from == nil || !p.tok.is("]") {
		to = p.term()
	}
	p.expect("]")
	return &Slice{at, of, from, to}
}

func (p *parser) primary() Expr {
	if l := p.literal(); l != nil {
		return l
	}
	switch at := p.pos(); {
	case p.tok.isMarker():
		return p.marker()
	case p.accept("NULL"):
		return &Null{at}
	case p.accept("-"):
		return &Negation{at, p.operand()}
	case p.accept("["):
		return &List{at, p.until("]")}
	case p.accept("{"):
		return p.braces(at)
	case p.tok.is("(") && p.isHint():
		p.next()
		t := p.typ()
		p.expect(")")
		return &Hint{at, t, p.operand()}
	case p.tok.is("("):
		return &Tuple{at, enclosed(p, p.expr)}
	case p.isCall(p.tok):
		return p.call()
	case !p.selecting:
		p.noneOf("a value; strings need single quotes")
	}
	return p.column()
}

func (p *parser) column() Expr { return &Column{p.pos(), p.name()} }

// until reads any number of expressions, and the bracket behind them.
func (p *parser) until(bracket string) (all []Expr) {
	if !p.tok.is(bracket) {
		all = separated(p, ",", p.expr)
	}
	p.expect(bracket)
	return all
}

var isoDuration = regexp.MustCompile(`^P(\d+W|(\d+Y)?(\d+M)?(\d+D)?(T(\d+H)?(\d+M)?(\d+S)?)?)$`)

// literal returns the constant that a token is. The kind is empty if it is none.
func (t token) literal() (Kind, string) {
	switch {
	case t.kind >= tokenString:
		return literalKinds[t.kind], t.value()
	case t.kind != tokenWord:
	case t.isBoolean():
		return Boolean, t.value()
	case t.is("NaN"):
		return Float, "NaN"
	case t.is("Infinity"):
		return Float, "Infinity"
	case t.text[0] == 'P' && len(t.text) > len("PT") && isoDuration.MatchString(t.text):
		return Duration, t.text
	}
	return "", ""
}

// literal reads a constant with its sign; nil if none comes next.
func (p *parser) literal() *Literal {
	at, t, negative := p.pos(), p.tok, p.tok.is("-")
	if negative {
		t = p.after(t)
	}
	kind, text := t.literal()
	if kind == "" || negative && kind != Integer && kind != Float && kind != Duration {
		return nil
	}
	if p.accept("-") && text != "NaN" {
		text = "-" + text
	}
	p.next()
	return &Literal{at, kind, text}
}

func (t token) isMarker() bool { return t.is("?") || t.is(":") }

func (p *parser) marker() Expr {
	m := &Marker{Pos: p.pos(), Index: p.markers}
	if p.markers++; p.markers > markersMax {
		p.fail(wire.Invalidf("Too many markers(?). %d markers exceed the allowed maximum of %d", p.markers, markersMax))
	}
	if p.next().is(":") {
		m.Name = p.name()
	}
	return m
}

// markerOr reads a marker, or a literal of a kind.
func (p *parser) markerOr(kind Kind) Expr {
	if p.tok.isMarker() {
		return p.marker()
	}
	return p.literalOf(kind)
}

func (p *parser) literalOf(kind Kind) *Literal {
	first := p.tok
	l := p.literal()
	if l == nil || l.Kind != kind {
		p.tok = first
		p.expected(string(kind))
	}
	return l
}

// braces reads what follows {.
func (p *parser) braces(at Pos) Expr {
	if p.tok.isName() && p.after(p.tok).is(":") {
		u := &UDT{Pos: at}
		u.Values = separated(p, ",", func() Expr {
			u.Fields = append(u.Fields, p.name())
			p.expect(":")
			return p.expr()
		})
		p.expect("}")
		return u
	}
	b := &Braces{Pos: at}
	for more := !p.tok.is("}"); more; more = p.accept(",") {
		b.Keys = append(b.Keys, p.expr())
		if b.Values != nil || len(b.Keys) == 1 && p.tok.is(":") {
			p.expect(":")
			b.Values = append(b.Values, p.expr())
		}
	}
	p.expect("}")
	return b
}

// afterName returns the token behind the a or a.b that begins with t.
func (p *parser) afterName(t token) token {
	if t = p.after(t); t.is(".") {
		return p.after(p.after(t))
	}
	return t
}

func (p *parser) isCall(t token) bool {
	return p.afterName(t).is("(") && (t.is("TOKEN") || t.isName())
}

func (p *parser) isColumn(t token) bool {
	if !t.isName() {
		return false
	}
	kind, _ := t.literal()
	return kind == "" && !p.isCall(t)
}

// isHint tells (type)x from a tuple. In a selector (a) may be a column: what follows decides.
func (p *parser) isHint() bool {
	first := p.after(p.tok)
	if !first.is("SET") && !p.isColumn(first) {
		return false
	}
	t := p.afterName(first)
	if !t.is(")") {
		return t.is("<")
	}
	switch t = p.after(t); {
	case !p.selecting, t.isMarker(), t.is("("), t.is("{"), t.is("NULL"), t.is("TOKEN"):
		return true
	case t.is("-"):
		return first.isNativeType()
	}
	kind, _ := t.literal()
	return kind != "" || t.isName() && !t.is("AS") && !t.is("PER")
}

func (p *parser) call() Expr {
	at := p.pos()
	if p.tok.is("CAST") && p.after(p.tok).is("(") {
		p.expect("CAST", "(")
		c := &Cast{Pos: at, Expr: p.expr()}
		p.expect("AS")
		if !p.tok.isNativeType() {
			p.noneOf("a native type")
		}
		c.Type = p.typ()
		p.expect(")")
		return c
	}
	c := &Call{Pos: at, Name: p.functionName()}
	if p.accept(".") {
		c.Keyspace, c.Name = c.Name, p.functionName()
	}
	p.expect("(")
	switch constant, _ := p.tok.literal(); {
	case !p.selecting:
	case c.Name == "count" && c.Keyspace == "" && (p.tok.is("*") || constant != "") && p.after(p.tok).is(")"):
		p.next()
		c.Star = true
	case c.Name == "count_rows" && (c.Keyspace == "" || c.Keyspace == "system") && p.tok.is(")"):
		c.Keyspace, c.Name, c.Star = "", "count", true
	}
	c.Args = p.until(")")
	return c
}

func (p *parser) functionName() string {
	if p.accept("TOKEN") {
		return "token"
	}
	return p.name()
}

func (t token) isNativeType() bool { return t.kind == tokenWord && types.Named(t.value()) != nil }

func (p *parser) typ() *Type {
	switch next := p.after(p.tok); {
	case p.tok.kind == tokenString:
		p.fail(customTypes.refusal())
	case next.is("<"):
		return p.composedType()
	case !next.is("."):
		if p.tok.isNativeType() {
			return &Type{Name: p.next().value()}
		}
	}
	if !p.tok.isName() {
		p.noneOf("a type")
	}
	name := p.qualified()
	return &Type{Keyspace: name.Keyspace, Name: name.Name, User: true}
}

func (p *parser) composedType() *Type {
	p.lacks(vectors, "VECTOR")
	if t := p.tok; !t.is("LIST") && !t.is("SET") && !t.is("MAP") && !t.is("TUPLE") && !t.is("FROZEN") {
		p.noneOf("list, set, map, tuple or frozen")
	}
	t := &Type{Name: p.next().value()}
	p.descend()
	p.expect("<")
	t.Of = []*Type{p.typ()}
	for t.Name == "map" && len(t.Of) < 2 || t.Name == "tuple" && p.tok.is(",") {
		p.expect(",")
		t.Of = append(t.Of, p.typ())
	}
	p.expect(">")
	p.ascend()
	return t
}
