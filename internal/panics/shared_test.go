package panics

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"
)

const moduleRoot = "../../"

func TestTheTableNamesWhatExists(t *testing.T) {
	for name := range shared {
		if _, err := os.Stat(moduleRoot + name); err != nil {
			t.Errorf("shared.go lists %s; follow the code to its new place: %v", name, err)
		}
	}
}

// outsideNodes are directories and files whose code no Guard runs. `make compat` unpacks releases in bin.
var outsideNodes = []string{
	"bench", "bin", "client", "dist", "cmd", "examples", "scripts", "cql/driver", "internal/console/ui", "internal/test",
	"internal/backup/create", "internal/backup/datadir", "internal/backup/objstore", "internal/backup/restore", "internal/backup/verify.go",
}

// TestRecoveredCodeLeavesNoMutexLocked: outside shared files, a critical section either unlocks
// with defer, or calls nothing that could panic.
func TestRecoveredCodeLeavesNoMutexLocked(t *testing.T) {
	files := token.NewFileSet()
	sections := 0
	err := fs.WalkDir(os.DirFS(moduleRoot), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && (slices.Contains(outsideNodes, name) || name != "." && name[0] == '.') {
			return fs.SkipDir
		}
		if !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") || isShared(name) || slices.Contains(outsideNodes, name) {
			return nil
		}
		file, err := parser.ParseFile(files, moduleRoot+name, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for node := range ast.Preorder(file) {
			block, isBlock := node.(*ast.BlockStmt)
			for i := 0; isBlock && i < len(block.List); i++ {
				if !calls(block.List[i], "Lock", "RLock") {
					continue
				}
				sections++
				if call := firstCallUnderLock(block.List[i+1:]); call != nil {
					t.Errorf("%s: a panic in this call would leave a mutex locked: unlock with defer, or list the file in shared.go", files.Position(call.Pos()))
				}
			}
		}
		return nil
	})
	if err != nil || sections < 20 {
		t.Errorf("%d critical sections were checked: %v", sections, err)
	}
}

// calls reports whether a statement is the call of one of some methods.
func calls(statement ast.Stmt, methods ...string) bool {
	expression, ok := statement.(*ast.ExprStmt)
	if !ok {
		return false
	}
	call, ok := expression.X.(*ast.CallExpr)
	return ok && isMethod(call, methods...)
}

func isMethod(call *ast.CallExpr, methods ...string) bool {
	selector, ok := call.Fun.(*ast.SelectorExpr)
	return ok && slices.Contains(methods, selector.Sel.Name)
}

// firstCallUnderLock returns the first call before an Unlock, deferred or not. Built-ins do not count.
func firstCallUnderLock(statements []ast.Stmt) *ast.CallExpr {
	harmless := []string{"append", "cap", "delete", "int64", "len", "max", "min"}
	for _, statement := range statements {
		for node := range ast.Preorder(statement) {
			call, ok := node.(*ast.CallExpr)
			if !ok {
				continue
			}
			if isMethod(call, "Unlock", "RUnlock") {
				return nil
			}
			if name, ok := call.Fun.(*ast.Ident); !ok || !slices.Contains(harmless, name.Name) {
				return call
			}
		}
	}
	return nil
}
