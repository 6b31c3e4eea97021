package tidy

import (
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"slices"
	"strings"
	"testing"
)

// A habit is a way of writing that new code must avoid. Its file has one fingerprint for each instance that is
// older than the rule. Fingerprints have no path and no line, so code can move. The list only shrinks:
// -update deletes the fingerprints that are no longer used, and never adds any.
type habit struct {
	file string
	// most is the length of that list. Lower it with the list, and never raise it.
	most   int
	find   func(*ast.File) []ast.Node
	advice string
}

var mixedOperators = habit{
	"testdata/mixed_operators.txt", 485, mixedExpressions,
	"&& and || are mixed without brackets; add them, or name a part of the condition",
}

func TestMixedOperatorsHaveBrackets(t *testing.T) { mixedOperators.enforce(t) }

func (h habit) enforce(t *testing.T) {
	content, err := os.ReadFile(h.file)
	if err != nil {
		t.Fatal(err)
	}
	tolerated := strings.Fields(string(content))
	if len(tolerated) > h.most {
		t.Errorf("%s has grown: rewrite the new code instead", h.file)
	}
	refused, used := h.check(allSources(t), tolerated)
	for _, at := range refused {
		t.Errorf("%s: %s", at, h.advice)
	}
	switch {
	case len(used) == len(tolerated):
	case *update:
		if err := os.WriteFile(h.file, []byte(strings.Join(used, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	default:
		t.Errorf("%s lists code that is gone: run go test ./internal/test/tidy -update", h.file)
	}
}

// check returns the positions of the instances that are not tolerated, and the
// fingerprints that were used, sorted. A fingerprint tolerates one instance, so a copy is refused.
// Nothing tells a copy from its original, so both positions are returned.
func (h habit) check(files []sourceFile, tolerated []string) (refused, used []string) {
	positions := map[string][]string{}
	for _, f := range files {
		for _, n := range h.find(f.ast) {
			sum := fingerprint(n)
			positions[sum] = append(positions[sum], f.at(n.Pos()))
		}
	}
	allowed := map[string]int{}
	for _, sum := range tolerated {
		allowed[sum]++
	}
	for sum, at := range positions {
		if len(at) > allowed[sum] {
			refused = append(refused, at...)
		}
		used = append(used, slices.Repeat([]string{sum}, min(len(at), allowed[sum]))...)
	}
	slices.Sort(refused)
	slices.Sort(used)
	return refused, used
}

// mixedExpressions returns each || that has an && as a direct operand. Brackets are nodes of the tree,
// and && binds tighter, so no other shape mixes the two.
func mixedExpressions(file *ast.File) (found []ast.Node) {
	isAnd := func(e ast.Expr) bool {
		binary, ok := e.(*ast.BinaryExpr)
		return ok && binary.Op == token.LAND
	}
	ast.Inspect(file, func(n ast.Node) bool {
		if e, ok := n.(*ast.BinaryExpr); ok && e.Op == token.LOR && (isAnd(e.X) || isAnd(e.Y)) {
			found = append(found, e)
		}
		return true
	})
	return found
}

// fingerprint hashes the names, literals and operators of an expression. It leaves out the layout, the
// case of names, and what precedes a dot, which all change when code moves to another package:
// "isWord(c)" and "words.IsWord(c)" have the same fingerprint.
func fingerprint(e ast.Node) string {
	hash := sha256.New()
	qualifiers := map[ast.Node]bool{}
	ast.Inspect(e, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			qualifiers[n.X] = true
		case *ast.Ident:
			if !qualifiers[n] {
				fmt.Fprintln(hash, strings.ToLower(n.Name))
			}
		case *ast.BasicLit:
			fmt.Fprintln(hash, n.Value)
		case *ast.BinaryExpr:
			fmt.Fprintln(hash, n.Op)
		case *ast.UnaryExpr:
			fmt.Fprintln(hash, n.Op)
		}
		return true
	})
	return fmt.Sprintf("%x", hash.Sum(nil)[:6])
}

func TestTheRuleOfBrackets(t *testing.T) {
	const old = "isWord(c) && n > 0 || done"
	tolerated := []string{fingerprint(mixedExpressions(fileWith(t, "old.go", old).ast)[0])}
	for name, c := range map[string]struct {
		expressions   []string
		refused, used int
	}{
		"one operator":              {[]string{"a && b && c", "a || b || c"}, 0, 0},
		"brackets":                  {[]string{"(a && b) || c", "a && (b || c)", "f(a && b) || c"}, 0, 0},
		"&& first":                  {[]string{"a && b || c"}, 1, 0},
		"&& last":                   {[]string{"a || b || c && d"}, 1, 0},
		"inside brackets":           {[]string{"a && (b || c && d)"}, 1, 0},
		"the old one":               {[]string{old}, 0, 1},
		"the old one, moved":        {[]string{"words.IsWord(c) &&\n n > 0 || done"}, 0, 1},
		"the old one, changed":      {[]string{"isWord(c) && n > 1 || done"}, 1, 0},
		"the old one, negated":      {[]string{"!" + old}, 1, 0},
		"the old one and a new one": {[]string{old, "a && b || c"}, 1, 1},
		"the old one and its copy":  {[]string{old, old}, 2, 1},
	} {
		refused, used := mixedOperators.check([]sourceFile{fileWith(t, "other/any_test.go", c.expressions...)}, tolerated)
		if len(refused) != c.refused || len(used) != c.used {
			t.Errorf("%s: refused %v and tolerated %d, want %d and %d", name, refused, len(used), c.refused, c.used)
		}
	}
}

// fileWith returns a file whose function f evaluates the expressions.
func fileWith(t *testing.T, path string, expressions ...string) sourceFile {
	t.Helper()
	fset := token.NewFileSet()
	parsed, err := parser.ParseFile(fset, path, "package p\nfunc f() {\n_ = "+strings.Join(expressions, "\n_ = ")+"\n}", 0)
	if err != nil {
		t.Fatal(err)
	}
	return sourceFile{path: path, test: strings.HasSuffix(path, "_test.go"), ast: parsed, fset: fset}
}
