// Command api prints the changes of some Go packages that can break a program, and then exits with 1.
//
//	api OLD_TREE NEW_TREE PACKAGE...
//
// A package is a directory of the trees, such as client/dunlintest. One that the old tree lacks is new.
//
// apidiff does most of the work, but misjudges the internal types that public declarations name.
// A program cannot name such a type, so moving or renaming the type breaks nothing, although
// apidiff says so. A program can use the type's fields and methods, which apidiff does not compare.
package main

import (
	"errors"
	"fmt"
	"go/types"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) < 4 {
		log.Fatal("usage: api OLD_TREE NEW_TREE PACKAGE...")
	}
	breaks, err := compare(os.Args[1], os.Args[2], os.Args[3:]...)
	if err != nil {
		log.Fatal(err)
	}
	if len(breaks) > 0 {
		log.Fatalf("incompatible changes of the Go API:\n%s", strings.Join(breaks, "\n"))
	}
	fmt.Println("no incompatible change of the Go API")
}

func compare(oldTree, newTree string, stable ...string) (breaks []string, err error) {
	before, err := load(oldTree, stable)
	if err != nil {
		return nil, err
	}
	after, err := load(newTree, stable)
	if err != nil {
		return nil, err
	}
	moved := findAliases(before, after)
	for _, change := range apidiff.ModuleChanges(before, after).Changes {
		if !change.Compatible && !isMove(change.Message) && !moved.explain(after.Path, change.Message) {
			breaks = append(breaks, change.Message)
		}
	}
	offered := exposedFacts(after, moved)
	for fact := range exposedFacts(before, moved) {
		if !offered[fact] {
			breaks = append(breaks, "no longer true: "+fact)
		}
	}
	slices.Sort(breaks)
	return breaks, nil
}

// load loads those of some packages that a module has.
func load(dir string, names []string) (*apidiff.Module, error) {
	var patterns []string
	for _, name := range names {
		if _, err := os.Stat(filepath.Join(dir, name)); !errors.Is(err, fs.ErrNotExist) {
			patterns = append(patterns, "./"+name)
		}
	}
	if len(patterns) == 0 {
		return nil, fmt.Errorf("%s has none of the packages %q", dir, names)
	}
	config := &packages.Config{Dir: dir, Mode: packages.NeedName | packages.NeedTypes | packages.NeedModule}
	loaded, err := packages.Load(config, patterns...)
	if err != nil {
		return nil, err
	}
	if packages.PrintErrors(loaded) > 0 {
		return nil, fmt.Errorf("the packages of %s do not compile", dir)
	}
	module := &apidiff.Module{Path: loaded[0].Module.Path}
	for _, p := range loaded {
		module.Packages = append(module.Packages, p.Types)
	}
	return module, nil
}

func isInternal(p *types.Package) bool {
	return p != nil && strings.Contains(p.Path()+"/", "/internal/")
}

var (
	internalType = regexp.MustCompile(`(?:[\w.-]+/)*internal(?:/\w+)*\.\w+`)
	typeChange   = regexp.MustCompile(`: changed from (.+) to (.+)$`)
)

// anonymous hides the paths and names of the internal types in the text of a type.
func anonymous(text string) string { return internalType.ReplaceAllString(text, "internal") }

// isMove reports whether a message of apidiff is only about the paths or names of internal types.
func isMove(message string) bool {
	sides := typeChange.FindStringSubmatch(message)
	return sides != nil && sides[1] != sides[2] && anonymous(sides[1]) == anonymous(sides[2])
}
