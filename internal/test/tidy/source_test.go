package tidy

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

// module is this module's import path.
const module = "github.com/dunlindb/dunlin"

// sourceFile is one parsed Go file of the repository.
type sourceFile struct {
	path string // relative to the repository, slashes
	pkg  string // directory, relative; "." for the root
	test bool
	// apart is set in a module of its own, which measures or uses Dunlin from outside.
	apart bool
	ast   *ast.File
	fset  *token.FileSet
}

// at formats a position inside the file for a failure message.
func (f sourceFile) at(p token.Pos) string {
	pos := f.fset.Position(p)
	return f.path + ":" + itoa(pos.Line)
}

func itoa(n int) string {
	if n < 10 {
		return string(rune('0' + n))
	}
	return itoa(n/10) + string(rune('0'+n%10))
}

// imports returns the import paths of the file.
func (f sourceFile) imports() []string {
	var paths []string
	for _, spec := range f.ast.Imports {
		paths = append(paths, strings.Trim(spec.Path.Value, `"`))
	}
	return paths
}

// sources returns the Go files of Dunlin's module, except generated ones.
func sources(t *testing.T) []sourceFile {
	t.Helper()
	return slices.DeleteFunc(slices.Clone(allSources(t)), func(f sourceFile) bool { return f.apart })
}

// allSources also returns the files of the repository's other modules.
func allSources(t *testing.T) []sourceFile {
	t.Helper()
	files, err := parseOnce()
	if err != nil {
		t.Fatalf("reading the source: %v", err)
	}
	if len(files) < 20 {
		t.Fatalf("found only %d Go files: is the test run inside the repository?", len(files))
	}
	return files
}

// parseOnce shares the syntax trees among the tests, which only read them.
var parseOnce = sync.OnceValues(parseSources)

func parseSources() ([]sourceFile, error) {
	root := filepath.Join("..", "..", "..")
	var files []sourceFile
	apart := map[string]bool{} // by directory
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := d.Name()
		if d.IsDir() {
			if path == root {
				return nil
			}
			if strings.HasPrefix(name, ".") || slices.Contains([]string{"testdata", "bin", "node_modules"}, name) {
				return fs.SkipDir
			}
			_, err := os.Stat(filepath.Join(path, "go.mod"))
			apart[path] = err == nil || apart[filepath.Dir(path)]
			return nil
		}
		if !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, ".pb.go") {
			return nil
		}
		fset := token.NewFileSet()
		parsed, err := parser.ParseFile(fset, path, nil, parser.ParseComments)
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(root, path)
		if err != nil {
			return err
		}
		rel = filepath.ToSlash(rel)
		files = append(files, sourceFile{
			path:  rel,
			pkg:   filepath.ToSlash(filepath.Dir(rel)),
			test:  strings.HasSuffix(name, "_test.go"),
			apart: apart[filepath.Dir(path)],
			ast:   parsed,
			fset:  fset,
		})
		return nil
	})
	return files, err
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
