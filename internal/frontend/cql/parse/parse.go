package parse

import (
	"fmt"
	"math"
	"strings"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// The bounds of a statement.
const (
	depthMax   = 200     // of its tree
	tokensMax  = 500_000 // and so the tree's memory
	markersMax = math.MaxUint16
	nameMax    = math.MaxUint16 // bytes: the protocol has no longer names
)

// Parse reads one statement, and counts its markers. The error is a *wire.Error.
func Parse(text string) (stmt Statement, markers int, err error) {
	if len(text) > math.MaxInt32 || !utf8.ValidString(text) {
		return nil, 0, wire.Syntaxf("line 1:0 a statement must be UTF-8 text of less than 2 GiB")
	}
	defer func() {
		switch r := recover().(type) {
		case nil:
		case failure:
			stmt, err = nil, r.err
		default:
			panic(r)
		}
	}()
	p := &parser{text: text}
	p.next()
	stmt = p.statement()
	for p.tok.is(";") {
		p.next()
	}
	if p.tok.kind != tokenEnd {
		p.expected("EOF")
	}
	return stmt, p.markers, nil
}

// parser descends by recursion. It looks a few tokens ahead and never goes back, so its
// time is linear. The first error ends it by a panic, which Parse recovers.
type parser struct {
	text            string
	tok             token // the next one
	tokens, markers int
	selecting       bool // expressions may have columns
	depth           int  // of what is being read
	deepest         int  // of all that was read of the innermost expression
}

type failure struct{ err error }

func (p *parser) fail(err error) { panic(failure{err}) }

// syntaxf fails at the next token. Lines count from 1 and columns from 0, as Cassandra's do.
func (p *parser) syntaxf(format string, args ...any) {
	before := p.text[:p.tok.at]
	column := utf8.RuneCountInString(before[strings.LastIndexByte(before, '\n')+1:])
	p.fail(wire.Syntaxf("line %d:%d %s", 1+strings.Count(before, "\n"), column, fmt.Sprintf(format, args...)))
}

func (p *parser) expected(what string) {
	p.syntaxf("mismatched input '%.64s' expecting %s", p.shown(), what)
}

func (p *parser) noneOf(what string) {
	p.syntaxf("no viable alternative at input '%.64s': expecting %s", p.shown(), what)
}

// shown is the next token for an error, unless it may be a password.
func (p *parser) shown() string {
	switch {
	case p.tok.kind == tokenEnd:
		return "<EOF>"
	case p.tok.kind == tokenString || HasPassword(p.text[:p.tok.at]):
		return "..."
	}
	return p.tok.text
}

// next takes the next token.
func (p *parser) next() token {
	t := p.tok
	if p.tok = p.after(t); p.tok.kind == tokenOpen {
		p.syntaxf("the string, name or comment that begins here is not closed")
	}
	if p.tokens++; p.tokens > tokensMax {
		p.fail(wire.Invalidf("The statement has more than %d tokens: split it, or bind large values to markers", tokensMax))
	}
	return t
}

func (p *parser) after(t token) token { return scan(p.text, t.end()) }

// accept takes a keyword or symbol if it comes next. The rest has to follow then.
func (p *parser) accept(first string, rest ...string) bool {
	if !p.tok.is(first) {
		return false
	}
	p.next()
	p.expect(rest...)
	return true
}

func (p *parser) expect(all ...string) {
	for _, text := range all {
		if !p.tok.is(text) {
			p.expected("'" + text + "'")
		}
		p.next()
	}
}

// separated reads one item or more.
func separated[T any](p *parser, by string, item func() T) []T {
	all := append(make([]T, 0, 4), item())
	for p.accept(by) {
		all = append(all, item())
	}
	return all
}

// enclosed reads (a, b).
func enclosed[T any](p *parser, item func() T) []T {
	p.expect("(")
	all := separated(p, ",", item)
	p.expect(")")
	return all
}

// descend goes one level down the tree, and ascend up again.
func (p *parser) descend() {
	p.depth++
	p.reach(p.depth)
}

func (p *parser) ascend() { p.depth-- }

// sink notes that what was read has become an operand: a+b+c is as deep as it is long.
func (p *parser) sink() { p.reach(p.deepest + 1) }

func (p *parser) reach(depth int) {
	if p.deepest = max(p.deepest, depth); depth > depthMax {
		p.fail(wire.Invalidf("The statement nests more than %d brackets and operators: simplify it", depthMax))
	}
}

func (t token) isBoolean() bool { return t.is("true") || t.is("false") }

func (t token) isName() bool {
	return t.kind == tokenQuoted && t.text != `""` || t.kind == tokenWord && !t.isBoolean() && !types.Reserved(t.value())
}

func (p *parser) name() string {
	switch {
	case len(p.tok.text) > nameMax:
		p.syntaxf("a name has at most %d bytes", nameMax)
	case p.tok.isName():
	case p.tok.kind == tokenWord:
		p.noneOf("a name; a reserved word must be in double quotes")
	default:
		p.noneOf("a name")
	}
	return p.next().value()
}

func (p *parser) qualified() Name {
	name := p.name()
	if p.accept(".") {
		return Name{name, p.name()}
	}
	return Name{Name: name}
}

func (p *parser) statement() Statement {
	switch {
	case p.accept("SELECT"):
		return p.selection()
	case p.accept("BEGIN"):
		return p.batch()
	case p.accept("USE"):
		return &Use{Keyspace: p.name()}
	case p.accept("CREATE"):
		return p.create()
	case p.accept("ALTER"):
		return p.alter()
	case p.accept("DROP"):
		return p.drop()
	case p.accept("TRUNCATE"):
		p.acceptTable()
		return &Truncate{Table: p.qualified()}
	case p.accept("DESCRIBE"), p.accept("DESC"):
		return p.describe()
	case p.accept("GRANT"):
		return p.grant(false, "TO")
	case p.accept("REVOKE"):
		return p.grant(true, "FROM")
	case p.accept("LIST"):
		return p.list()
	case p.accept("ADD", "IDENTITY"):
		p.fail(identities.refusal())
	}
	return p.write("a statement")
}
