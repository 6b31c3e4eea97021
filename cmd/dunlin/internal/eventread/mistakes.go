package eventread

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/queryprint"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/logql"
)

// WarnOfRegexp is for a pattern such as 'shop/.*'. Without the slash, the dot is probably a separator.
func WarnOfRegexp(pattern string, loud io.Writer) {
	stem, dotted := strings.CutSuffix(pattern, ".*")
	if dotted && (stem == "" || strings.HasSuffix(stem, "/")) {
		fmt.Fprintf(loud, "Warning: %s is a prefix, not a regular expression, and selects only names that start with %q. Did you mean %s?\n",
			text.ShellWord(pattern), stem+".", text.ShellWord(stem+"*"))
	}
}

// ExplainSyntax adds the place of a syntax error to its message.
func ExplainSyntax(query string, err error) error {
	syntax, ok := errors.AsType[*logql.Error](err)
	if !ok {
		return err
	}
	return fmt.Errorf("query: %w\n%s", err, queryprint.Caret(query, syntax.Line, syntax.Column))
}
