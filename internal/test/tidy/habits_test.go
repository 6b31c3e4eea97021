package tidy

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

var (
	callsInOr = habit{
		"testdata/calls_in_or.txt", 128, laterCallsInOr,
		"cmp.Or evaluates all its arguments, also after an error: make the later call in a statement of its own, or use errors.Join for cleanup",
	}
	tripleAssignments = habit{
		"testdata/triple_assignments.txt", 490, assignmentsOfThree,
		"three assignments in one statement hide what each does: give each a line",
	}
)

func TestCmpOrHidesNoCall(t *testing.T)       { callsInOr.enforce(t) }
func TestAssignmentsHaveOneLine(t *testing.T) { tripleAssignments.enforce(t) }

// pureCalls are known by their names alone to have no side effect.
var pureCalls = strings.Fields("len cap min max string int int64 uint64 float64 Compare String Error Errorf Sprintf Sprint Err")

// laterCallsInOr returns each cmp.Or with a call after its first argument.
func laterCallsInOr(file *ast.File) (found []ast.Node) {
	ast.Inspect(file, func(n ast.Node) bool {
		call, ok := n.(*ast.CallExpr)
		if ok && calledName(call) == "cmp.Or" && len(call.Args) > 1 && slices.ContainsFunc(call.Args[1:], mayHaveSideEffect) {
			found = append(found, call)
		}
		return true
	})
	return found
}

func mayHaveSideEffect(e ast.Expr) bool {
	for n := range ast.Preorder(e) {
		if call, ok := n.(*ast.CallExpr); ok {
			name := calledName(call)
			if name != "errors.New" && !slices.Contains(pureCalls, name[strings.LastIndex(name, ".")+1:]) {
				return true
			}
		}
	}
	return false
}

// calledName returns "f", "x.f", or ".f" for the method of a longer expression.
func calledName(call *ast.CallExpr) string {
	switch fun := call.Fun.(type) {
	case *ast.Ident:
		return fun.Name
	case *ast.SelectorExpr:
		if qualifier, ok := fun.X.(*ast.Ident); ok {
			return qualifier.Name + "." + fun.Sel.Name
		}
		return "." + fun.Sel.Name
	}
	return ""
}

// assignmentsOfThree leaves out the three results of one call.
func assignmentsOfThree(file *ast.File) (found []ast.Node) {
	for n := range ast.Preorder(file) {
		if assignment, ok := n.(*ast.AssignStmt); ok && len(assignment.Rhs) >= 3 {
			found = append(found, assignment)
		}
	}
	return found
}

func TestTheRulesOfHabits(t *testing.T) {
	for _, c := range []struct {
		habit   habit
		code    string
		refused int
	}{
		{callsInOr, "cmp.Or(ctx.Err(), table.set(k, v))", 1},
		{callsInOr, "cmp.Or(a, b, fmt.Errorf(\"%w\", flush()))", 1},
		{callsInOr, "cmp.Or(read(), err)", 0},
		{callsInOr, "cmp.Or(cmp.Compare(a.x, b.x), a.y.Compare(b.y), len(a.z))", 0},
		{tripleAssignments, "0; a, b, c = 1, hold(), 3", 1},
		{tripleAssignments, "0; a, b, c := 1, 2, 3", 1},
		{tripleAssignments, "0; a, b, c := f()", 0},
		{tripleAssignments, "0; a, b = b, a", 0},
	} {
		if refused, _ := c.habit.check([]sourceFile{fileWith(t, "any.go", c.code)}, nil); len(refused) != c.refused {
			t.Errorf("%s: refused %v", c.code, refused)
		}
	}
}
