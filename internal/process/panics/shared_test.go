package panics

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

const moduleRoot = "../../../"

func TestWhichPanicsEndTheProcess(t *testing.T) {
	const (
		evaluator = "internal/logql.Runner.Matches"
		served    = "internal/replica.Replica.Query.func1 internal/process/panics.Recoverable internal/replica.Replica.Query internal/peer/transport.Register.func1 internal/peer/transport.asker.serve.func1"
	)
	for _, test := range []struct{ name, stack, want string }{
		{"a query", evaluator + " storage/internal/runs.ColumnScan.Step storage.search.cover storage.Engine.Search " + served, ""},
		{"a query in new code", evaluator + " storage/internal/runs.Store.newWay storage.newType.newWay " + served, ""},
		{"a query below new code", evaluator + " internal/process/panics.Recoverable internal/replica.readGuard.withGaps internal/replica.Replica.NewRead internal/peer/transport.newWay", ""},
		{"a store outside a read", "internal/model/record.DecodeRow internal/replica.Purger.PurgeRows internal/query/survey.Surveyor.Answer", "internal/replica.Purger.PurgeRows"},
		{"a write within a read", "internal/model/record.ParseKey internal/replica.apply.plan " + served, "internal/replica.apply.plan"},
		{"the catalog within a read", "internal/cluster/catalog.Learner.CatchUp internal/replica.Replica.admit " + served, "internal/cluster/catalog.Learner.CatchUp"},
		{"a read within a repair", "internal/process/panics.Recoverable antientropy.session.pull internal/peer/transport.Register.func1", "antientropy.session.pull"},
		{"Pebble within a read", pebblePrefix + "v2.Iterator.Next storage.Cursor.Next " + served, pebblePrefix + "v2.Iterator.Next"},
		{"a guarded callback", "internal/model/schema.Change.Apply internal/cluster/catalog.Catalog.Enact.func1.2 internal/cluster/catalog.Proposer.successor.func1", ""},
		{"what such a callback calls", "internal/cluster/catalog.localCopy.store internal/cluster/catalog.Proposer.successor.func1", "internal/cluster/catalog.localCopy.store"},
		{"a longer name", "coordinator.windowsOf internal/cluster/document.Document.Define internal/frontend/httpapi.API.dispatch", ""},
	} {
		var frames []frame
		for name := range strings.FieldsSeq(test.stack) {
			frames = append(frames, frame{name: name})
		}
		if got := culprit(frames); got != test.want {
			t.Errorf("%s: the culprit is %q, want %q", test.name, got, test.want)
		}
	}
}

// outsideNodes are directories and files whose code no Guard runs. `make compat` unpacks releases in bin.
var outsideNodes = []string{
	"internal/bench", "bin", "client", "dist", "cmd", "examples", "scripts", "internal/frontend/cql/driver", "internal/frontend/console/ui", "internal/test",
	"internal/backup/create", "internal/backup/datadir", "internal/backup/objstore", "internal/backup/restore", "internal/backup/verify.go",
}

// declaration is a function or a type of a node's code, with its name as in a frame.
type declaration struct {
	name string
	node ast.Node
}

func declarations(t *testing.T, files *token.FileSet) (all []declaration) {
	err := fs.WalkDir(os.DirFS(moduleRoot), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && (slices.Contains(outsideNodes, name) || name != "." && name[0] == '.') {
			return fs.SkipDir
		}
		if !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") || slices.Contains(outsideNodes, name) {
			return nil
		}
		file, err := parser.ParseFile(files, moduleRoot+name, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for node := range ast.Preorder(file) {
			switch node := node.(type) {
			case *ast.FuncDecl:
				all = append(all, declaration{path.Dir(name) + "." + receiverOf(node) + node.Name.Name, node})
			case *ast.TypeSpec:
				all = append(all, declaration{path.Dir(name) + "." + node.Name.Name, node})
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// receiverOf returns the name of a method's type and a dot, and nothing for a function.
func receiverOf(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return ""
	}
	for node := range ast.Preorder(f.Recv.List[0].Type) {
		if name, ok := node.(*ast.Ident); ok {
			return name.Name + "."
		}
	}
	return ""
}

func TestTheListsNameWhatExists(t *testing.T) {
	all := declarations(t, token.NewFileSet())
	for _, entry := range slices.Concat(stores, shared) {
		if !slices.ContainsFunc(all, func(d declaration) bool { return belongsTo(d.name, []string{entry}) }) {
			t.Errorf("shared.go lists %s; follow the code to its new name", entry)
		}
	}
}

// TestStoresUseTheFatalMutex: a read may reach any of their critical sections.
func TestStoresUseTheFatalMutex(t *testing.T) {
	files := token.NewFileSet()
	for _, d := range declarations(t, files) {
		if !belongsTo(d.name, stores) || belongsTo(d.name, shared) {
			continue
		}
		for node := range ast.Preorder(d.node) {
			if name, ok := node.(*ast.SelectorExpr); ok && slices.Contains([]string{"sync.Mutex", "sync.RWMutex"}, types.ExprString(name)) {
				t.Errorf("%s: a panic under this mutex could be recovered: use panics.Mutex", files.Position(name.Pos()))
			}
		}
	}
}

// TestRecoveredCodeLeavesNoMutexLocked: outside shared code, a critical section either unlocks
// with defer, or calls nothing that could panic.
func TestRecoveredCodeLeavesNoMutexLocked(t *testing.T) {
	files := token.NewFileSet()
	sections := 0
	for _, d := range declarations(t, files) {
		if belongsTo(d.name, shared) {
			continue
		}
		for node := range ast.Preorder(d.node) {
			block, isBlock := node.(*ast.BlockStmt)
			for i := 0; isBlock && i < len(block.List); i++ {
				if !calls(block.List[i], "Lock", "RLock") {
					continue
				}
				sections++
				if call := firstCallUnderLock(block.List[i+1:]); call != nil {
					t.Errorf("%s: a panic in this call would leave a mutex locked: unlock with defer, or list %s in shared.go", files.Position(call.Pos()), d.name)
				}
			}
		}
	}
	if sections < 20 {
		t.Errorf("%d critical sections were checked", sections)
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
	harmless := []string{"append", "cap", "delete", "int64", "len", "max", "min", "string"}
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
