package syntax

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/alecthomas/participle/v2"
	"github.com/alecthomas/participle/v2/lexer"
)

// The limits of a query's text.
const (
	MaxText  = 8 << 10
	MaxDepth = 32
)

// Error is a refused query. Line and Column start at 1, and Column counts characters.
type Error struct {
	Line, Column int
	Message      string
}

func (e *Error) Error() string {
	if e.Line > 1 {
		return fmt.Sprintf("line %d, column %d: %s", e.Line, e.Column, e.Message)
	}
	return fmt.Sprintf("column %d: %s", e.Column, e.Message)
}

// Errorf returns an *Error.
func Errorf(at lexer.Position, format string, args ...any) error {
	return &Error{Line: max(at.Line, 1), Column: max(at.Column, 1), Message: fmt.Sprintf(format, args...)}
}

// parser is built on first use, because most commands parse no query.
var parser = sync.OnceValue(func() *participle.Parser[Expression] {
	tokens := lexer.MustSimple([]lexer.SimpleRule{
		{Name: "space", Pattern: `(?:\s|#[^\n]*)+`},
		{Name: "Name", Pattern: `[a-zA-Z_]\w*`},
		{Name: "String", Pattern: `"(?:\\.|[^"\\\n])*"|` + "`[^`]*`"},
		{Name: "Number", Pattern: `(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?[\wµ.]*`},
		{Name: "Flag", Pattern: `--(?:strict|keep-empty)\b`},
		{Name: "Symbol", Pattern: `\|[=~>]|![=~>]|=[=~]|[<>]=|.`},
	})
	// Without lookahead, a branch that has consumed a token is final, and errors point into it.
	return participle.MustBuild[Expression](participle.Lexer(tokens), participle.UseLookahead(0))
})

// Parse reads a query. Keywords and functions are in lower case in the tree. The error is an *Error.
func Parse(text string) (*Expression, error) {
	if len(text) > MaxText {
		return nil, Errorf(lexer.Position{}, "the query has %d bytes, and the limit is %d: shorten it", len(text), MaxText)
	}
	if !utf8.ValidString(text) {
		return nil, Errorf(lexer.Position{}, "the query is not valid UTF-8")
	}
	tokens, err := parser().Lex("", strings.NewReader(text))
	if err != nil {
		return nil, Errorf(lexer.Position{}, "the query cannot be read: %v", err)
	}
	text = lowerKeywords(text, tokens)
	tree, err := parse(text, tokens)
	if err != nil {
		return nil, cmp.Or(refuseFields(text, tokens), err)
	}
	return tree, nil
}

func parse(text string, tokens []Token) (*Expression, error) {
	if err := screen(tokens); err != nil {
		return nil, err
	}
	tree, err := parser().ParseString("", text)
	if err == nil {
		return tree, nil
	}
	var failure participle.Error
	if !errors.As(err, &failure) {
		return nil, Errorf(lexer.Position{}, "the query cannot be read: %v", err)
	}
	return nil, unexpected(tokens, failure.Position().Offset)
}

// Unquote returns the value of a string token.
func Unquote(t Token) (string, error) {
	if t.Value[0] == '`' {
		return t.Value[1 : len(t.Value)-1], nil
	}
	s, err := strconv.Unquote(t.Value)
	if err != nil {
		return "", Errorf(t.Pos, "the string has an invalid escape: double each backslash, or use backquotes, as in `\\d+`")
	}
	return s, nil
}

// Show quotes a user's text for a message, and shortens long text.
func Show(text string) string {
	const limit = 40
	if utf8.RuneCountInString(text) > limit {
		text = string([]rune(text)[:limit]) + "…"
	}
	return strconv.Quote(text)
}
