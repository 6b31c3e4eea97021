package main

import (
	"go/types"
	"regexp"
	"strings"

	"golang.org/x/exp/apidiff"
)

// aliases has the public types that have moved to an internal package, and left an alias. No program can
// tell, but apidiff takes each for another type. So their members are compared as facts instead.
type aliases struct {
	publicOf map[string]string // by the internal name; all names have their package's path
	isPublic map[string]bool
}

func findAliases(before, after *apidiff.Module) aliases {
	declared := map[string]bool{}
	for _, p := range before.Packages {
		for _, name := range p.Scope().Names() {
			if t, ok := p.Scope().Lookup(name).(*types.TypeName); ok && !t.IsAlias() {
				declared[fullName(t)] = true
			}
		}
	}
	a := aliases{publicOf: map[string]string{}, isPublic: map[string]bool{}}
	for _, p := range after.Packages {
		for _, name := range p.Scope().Names() {
			alias, ok := p.Scope().Lookup(name).(*types.TypeName)
			if !ok || !alias.Exported() || !declared[fullName(alias)] {
				continue
			}
			// Two types that have become one could no longer be cases of one switch.
			target, ok := types.Unalias(alias.Type()).(*types.Named)
			if ok && isInternal(target.Obj().Pkg()) && a.publicOf[fullName(target.Obj())] == "" {
				a.publicOf[fullName(target.Obj())] = fullName(alias)
				a.isPublic[fullName(alias)] = true
			}
		}
	}
	return a
}

func fullName(o types.Object) string { return o.Pkg().Path() + "." + o.Name() }

// restore gives the moved types in the text of a type their public names.
func (a aliases) restore(text string) string {
	return internalType.ReplaceAllStringFunc(text, func(name string) string {
		if public := a.publicOf[name]; public != "" {
			return public
		}
		return name
	})
}

var (
	typeName      = regexp.MustCompile(`[\w./-]+`)
	changeSubject = regexp.MustCompile(`^\./([\w/-]+)\.`)
)

// explain reports whether a message of apidiff is only about moved types. apidiff leaves out the path of
// the package that a message is about.
func (a aliases) explain(module, message string) bool {
	sides, subject := typeChange.FindStringSubmatch(message), changeSubject.FindStringSubmatch(message)
	if sides == nil || subject == nil {
		return false
	}
	own := module + "/" + subject[1] + "."
	hasMoved := false
	qualify := func(text string) string {
		return anonymous(typeName.ReplaceAllStringFunc(a.restore(text), func(name string) string {
			bare := strings.TrimLeft(name, ".") // of a variadic parameter
			if a.isPublic[own+bare] {
				name = strings.TrimSuffix(name, bare) + own + bare
				bare = own + bare
			}
			hasMoved = hasMoved || a.isPublic[bare]
			return name
		}))
	}
	from := qualify(sides[1])
	to := qualify(sides[2])
	return hasMoved && from == to
}
