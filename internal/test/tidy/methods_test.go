package tidy

import (
	"go/ast"
	"testing"
)

// centralTypes have the most methods that they may have. A limit on files would only spread such a type
// out. Lower a number with its type, and never raise it: give a feature a type of its own.
var centralTypes = []struct {
	pkg, name       string
	all, unexported int
}{
	{"storage", "Engine", 78, 42},
	{"storage/internal/runs", "Store", 70, 18},
	{"internal/replica", "Replica", 64, 45},
	{"internal/cluster/catalog", "Catalog", 68, 30},
	{"internal/node", "Node", 89, 78},
	{"antientropy", "AntiEntropy", 82, 70},
}

func TestCentralTypesDoNotGrow(t *testing.T) {
	for _, limit := range centralTypes {
		var all, unexported int
		for _, f := range allSources(t) {
			if f.pkg != limit.pkg || f.test {
				continue
			}
			for _, name := range methodsOf(f.ast, limit.name) {
				all++
				if !name.IsExported() {
					unexported++
				}
			}
		}
		switch {
		case all > limit.all || unexported > limit.unexported:
			t.Errorf("%s has %d methods, of which %d are unexported, and may have %d and %d: give the new ones a type of their own",
				limit.name, all, unexported, limit.all, limit.unexported)
		case all < limit.all || unexported < limit.unexported:
			t.Errorf("%s has shrunk: lower its limits to %d and %d", limit.name, all, unexported)
		}
	}
}

func methodsOf(file *ast.File, typeName string) (names []*ast.Ident) {
	for _, declaration := range file.Decls {
		method, ok := declaration.(*ast.FuncDecl)
		if !ok || method.Recv == nil {
			continue
		}
		receiver := method.Recv.List[0].Type
		if pointer, ok := receiver.(*ast.StarExpr); ok {
			receiver = pointer.X
		}
		if name, ok := receiver.(*ast.Ident); ok && name.Name == typeName {
			names = append(names, method.Name)
		}
	}
	return names
}
