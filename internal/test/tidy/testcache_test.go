package tidy

import (
	"go/ast"
	"go/types"
	"maps"
	"slices"
	"strings"
	"testing"
)

// harmlessChildren has the files of cached packages that start another program, each with the
// reason why no result of "make test" can be stale.
var harmlessChildren = map[string]string{
	"cmd/dunlin/backup_datadir_test.go":       "the test opens the archive that tar reads",
	"internal/backup/datadir/format1_test.go": "the test opens the archive that tar reads",
	"internal/test/sim/life/surface_test.go":  "-short skips the test, and the long targets cache nothing",
}

// startsAnotherProgram reports whether a file starts a program other than its own test binary.
func startsAnotherProgram(f sourceFile) bool {
	programAt := map[string]int{"exec.Command": 0, "exec.CommandContext": 1, "os.StartProcess": 0}
	for node := range ast.Preorder(f.ast) {
		call, ok := node.(*ast.CallExpr)
		if !ok {
			continue
		}
		i, starts := programAt[types.ExprString(call.Fun)]
		if starts && types.ExprString(call.Args[i]) != "os.Args[0]" {
			return true
		}
	}
	return false
}

// Go reuses the result of a test until its binary changes, or a file or variable that the test
// process has read. Go does not see what a child process reads.
func TestCachedTestsHideNoInput(t *testing.T) {
	uncached := strings.Fields(submatches(t, `(?m)^UNCACHED := (.*)$`, readText(t, makefilePath))[0])
	starts := map[string]bool{} // by file, and by package as the Makefile names it
	for _, f := range sources(t) {
		forTests := f.test || strings.HasPrefix(f.pkg, "internal/test/")
		if !forTests || !startsAnotherProgram(f) {
			continue
		}
		starts[f.path] = true
		starts["./"+f.pkg] = true
		if !slices.Contains(uncached, "./"+f.pkg) && harmlessChildren[f.path] == "" {
			t.Errorf("%s starts a program whose inputs Go's test cache cannot see: add the package to UNCACHED "+
				"in the Makefile, or open the inputs in the test and list the file in harmlessChildren", f.path)
		}
	}
	for _, name := range slices.AppendSeq(uncached, maps.Keys(harmlessChildren)) {
		if !starts[name] {
			t.Errorf("%s starts no other program: remove it from UNCACHED in the Makefile, or from harmlessChildren", name)
		}
	}
}
