package tidy

import (
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// readersOfMessages are the functions that may search the text of an error, each with its reason.
// A function that depends on a library's words names the test that pins them.
var readersOfMessages = map[string]string{
	"dataDir.openError":       "Pebble has no type for an unknown format: TestNewerPebbleFormatIsRefused",
	"isLocked":                "Pebble has no type for its own lock: TestIdentity",
	"readBody":                "encoding/json has no type for an unknown field: TestChangesThatMakeNoSense",
	"explainNegativePosition": "pflag's words choose only the advice: TestMistakesAreExplainedOnce",
	"statement.locate":        `CQL has no field for a position, which is "line L:C" by convention: TestPositionsOfTheParserAreLocated`,
	"ranOutOfSpaceUnder":      "it looks for a path, and for no word",
	"letterPicker.add":        "the user gives the text, to pick dead letters by their handler's error",
}

// TestNoDecisionByWording sees direct searches only, and does not follow a text through a variable.
func TestNoDecisionByWording(t *testing.T) {
	needed := map[string]bool{}
	for _, f := range sources(t) {
		if f.test || strings.HasPrefix(f.path, "internal/test/") || strings.HasPrefix(f.path, "scripts/") {
			continue
		}
		for function, at := range searchesOfMessages(f) {
			needed[function] = true
			if readersOfMessages[function] == "" {
				t.Errorf("%s: %s depends on the wording of a message; use a typed error or a reason code", at, function)
			}
		}
	}
	for function := range readersOfMessages {
		if !needed[function] {
			t.Errorf("%s reads no message: delete it from readersOfMessages", function)
		}
	}
}

// searchesOfMessages returns the functions that search or compare a message, with a position in each.
func searchesOfMessages(f sourceFile) map[string]string {
	found := map[string]string{}
	for _, d := range f.ast.Decls {
		fn, ok := d.(*ast.FuncDecl)
		if !ok {
			continue
		}
		ast.Inspect(fn, func(n ast.Node) bool {
			if searchesMessage(n) {
				found[functionName(fn)] = f.at(n.Pos())
			}
			return true
		})
	}
	return found
}

// searchCall matches the functions of strings, regexp and fmt that look for words.
var searchCall = regexp.MustCompile(`^(Contains|HasPrefix|HasSuffix|Cut|CutPrefix|CutSuffix|Index|EqualFold|MatchString|FindString\w*|Sscanf)$`)

func searchesMessage(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.CallExpr:
		called, ok := n.Fun.(*ast.SelectorExpr)
		if !ok || !searchCall.MatchString(called.Sel.Name) {
			return false
		}
		if pkg, ok := called.X.(*ast.Ident); ok && pkg.Name == "slices" {
			return false
		}
		takesFirstLine := called.Sel.Name == "Cut" && len(n.Args) == 2 && isLiteral(n.Args[1], `"\n"`)
		return !takesFirstLine && slices.ContainsFunc(n.Args, isMessage)
	case *ast.BinaryExpr:
		words, ok := n.Y.(*ast.BasicLit)
		compares := n.Op == token.EQL || n.Op == token.NEQ
		return ok && compares && words.Value != `""` && isMessage(n.X)
	}
	return false
}

func isLiteral(e ast.Expr, value string) bool {
	literal, ok := e.(*ast.BasicLit)
	return ok && literal.Value == value
}

// isMessage recognizes x.Error(), x.Detail, x.Detail() and x.Message.
func isMessage(e ast.Expr) bool {
	if call, ok := e.(*ast.CallExpr); ok {
		e = call.Fun
	}
	selector, ok := e.(*ast.SelectorExpr)
	return ok && slices.Contains([]string{"Error", "Detail", "Message"}, selector.Sel.Name)
}

func functionName(fn *ast.FuncDecl) string {
	if fn.Recv == nil {
		return fn.Name.Name
	}
	receiver := fn.Recv.List[0].Type
	if pointer, ok := receiver.(*ast.StarExpr); ok {
		receiver = pointer.X
	}
	if name, ok := receiver.(*ast.Ident); ok {
		return name.Name + "." + fn.Name.Name
	}
	return fn.Name.Name
}

func TestTheRuleOfWording(t *testing.T) {
	for expression, want := range map[string]bool{
		`strings.Contains(err.Error(), "full")`:   true,
		`strings.HasPrefix(p.Detail, prefix)`:     true,
		`pattern.FindStringSubmatch(e.Message)`:   true,
		`err.Error() == "EOF"`:                    true,
		`p.Detail == ""`:                          false,
		`iter.Error() == nil`:                     false,
		`strings.Cut(err.Error(), "\n")`:          false,
		`strings.TrimPrefix(err.Error(), "json")`: false,
		`strings.Contains(name, ".")`:             false,
		`slices.Contains(shown, c.Detail)`:        false,
		`isRefusal(v.Detail)`:                     false,
	} {
		if _, refused := searchesOfMessages(fileWith(t, "any.go", expression))["f"]; refused != want {
			t.Errorf("%s: refused is %t", expression, refused)
		}
	}
}
