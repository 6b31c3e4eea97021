package tidy

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// cmp.Or evaluates all its arguments, so in cmp.Or(read(), write()) a failed read does not stop the write.
func TestCmpOrHidesNoCall(t *testing.T) {
	for _, f := range allSources(t) {
		for _, call := range laterCallsInOr(f.ast) {
			t.Errorf("%s: cmp.Or makes its later calls also after an error: "+
				"give each a statement of its own", f.at(call.Pos()))
		}
	}
}

// harmlessCalls are known by their names to change nothing, or to be cleanup that must follow an error.
var harmlessCalls = regexp.MustCompile(`(?i)^(err|error|errorf|new|flush|(check|validate|refuse|close).*)$`)

// laterCallsInOr returns each cmp.Or of errors that has a call after its first argument. The source has no
// types here, so errors are known by the name err, or by the last result of the function that returns them.
func laterCallsInOr(file *ast.File) (found []ast.Node) {
	ast.PreorderStack(file, nil, func(n ast.Node, parents []ast.Node) bool {
		call, ok := n.(*ast.CallExpr)
		if !ok || calledName(call) != "cmp.Or" || len(call.Args) < 2 {
			return true
		}
		joinsErrors := slices.ContainsFunc(call.Args, isErr) || becomesError(call, parents)
		if joinsErrors && slices.ContainsFunc(call.Args[1:], mayHaveSideEffect) {
			found = append(found, call)
		}
		return true
	})
	return found
}

func isErr(e ast.Expr) bool { return types.ExprString(e) == "err" }

func becomesError(call ast.Expr, parents []ast.Node) bool {
	switch parent := parents[len(parents)-1].(type) {
	case *ast.AssignStmt:
		return slices.ContainsFunc(parent.Lhs, isErr)
	case *ast.ReturnStmt:
		results := enclosingFunction(parents).Results.List
		isLast := parent.Results[len(parent.Results)-1] == call
		return isLast && types.ExprString(results[len(results)-1].Type) == "error"
	}
	return false
}

func enclosingFunction(parents []ast.Node) *ast.FuncType {
	for _, parent := range slices.Backward(parents) {
		switch f := parent.(type) {
		case *ast.FuncDecl:
			return f.Type
		case *ast.FuncLit:
			return f.Type
		}
	}
	return nil
}

// mayHaveSideEffect judges only the outermost call, and takes its arguments for values.
func mayHaveSideEffect(e ast.Expr) bool {
	call, ok := e.(*ast.CallExpr)
	if !ok {
		return false
	}
	name := calledName(call)
	return !harmlessCalls.MatchString(name[strings.LastIndex(name, ".")+1:])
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

func TestCallsInCmpOrAreFound(t *testing.T) {
	for code, want := range map[string]int{
		`cmp.Or(err, table.set(k, v))`:                              1,
		`func() { err = cmp.Or(ctx.Err(), table.set(k, v)) }`:       1,
		`func() (int, error) { return 1, cmp.Or(read(), write()) }`: 1,
		`cmp.Or(read(), err)`:                                       0,
		`cmp.Or(err, file.Close(), checkName(n))`:                   0,
		`func() int { return cmp.Or(a.x-b.x, order(a, b)) }`:        0,
	} {
		if found := laterCallsInOr(fileWith(t, "any.go", code).ast); len(found) != want {
			t.Errorf("%s: found %d calls, want %d", code, len(found), want)
		}
	}
}
