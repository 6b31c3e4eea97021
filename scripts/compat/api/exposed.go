package main

import (
	"fmt"
	"go/types"

	"golang.org/x/exp/apidiff"
)

// exposedFacts lists all that programs can rely on in the internal types of a module. A fact names
// a type by the way to it from a public declaration, because that way survives a move:
//
//	example.com/m/replica.Replica.Vote(1).Ballot has type int64
func exposedFacts(module *apidiff.Module, moved aliases) map[string]bool {
	w := walker{moved: moved, facts: map[string]bool{}, open: map[*types.Named]bool{}}
	for _, p := range module.Packages {
		for _, name := range p.Scope().Names() {
			object := p.Scope().Lookup(name)
			if !object.Exported() {
				continue
			}
			way := p.Path() + "." + name
			named, isNamed := types.Unalias(object.Type()).(*types.Named)
			switch {
			case moved.isPublic[way]:
				w.shape(way, named)
				w.members(way, named, true)
			case isNamed && named.Obj() == object:
				w.members(way, named, false)
			default:
				w.walk(way, object.Type(), false)
			}
		}
	}
	return w.facts
}

type walker struct {
	moved aliases
	facts map[string]bool
	open  map[*types.Named]bool // the types on the current way, which may refer to themselves
}

// walk finds the internal types in a type. Below an internal type, exposed is true: apidiff does
// not look there, so each member becomes a fact.
func (w *walker) walk(way string, t types.Type, exposed bool) {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		for argument := range t.TypeArgs().Types() {
			w.walk(way, argument, exposed)
		}
		// A public type is walked from its own declaration.
		if isInternal(t.Obj().Pkg()) && w.moved.publicOf[fullName(t.Obj())] == "" && !w.open[t] {
			w.open[t] = true
			w.shape(way, t)
			w.members(way, t, true)
			delete(w.open, t)
		}
	case *types.Struct:
		for field := range t.Fields() {
			w.member(way, field, exposed)
		}
	case *types.Interface:
		for method := range t.Methods() {
			w.member(way, method, exposed)
		}
	case *types.Signature:
		for i := range t.Params().Len() {
			w.walk(fmt.Sprintf("%s(%d)", way, i), t.Params().At(i).Type(), exposed)
		}
		for i := range t.Results().Len() {
			w.walk(fmt.Sprintf("%s()%d", way, i), t.Results().At(i).Type(), exposed)
		}
	case *types.Map:
		w.walk(way+"[key]", t.Key(), exposed)
		w.walk(way, t.Elem(), exposed)
	case interface{ Elem() types.Type }: // a pointer, slice, array or channel
		w.walk(way, t.Elem(), exposed)
	}
}

// shape records the facts about an internal type that are not about a single member.
func (w *walker) shape(way string, t *types.Named) {
	if types.Comparable(t) {
		w.facts[way+" is comparable"] = true
	}
	switch underlying := t.Underlying().(type) {
	case *types.Struct:
	case *types.Interface: // a further method would break the programs that implement it
		w.facts[fmt.Sprintf("%s is an interface of %d methods", way, underlying.NumMethods())] = true
	default:
		w.facts[way+" is a "+w.describe(underlying)] = true
	}
}

func (w *walker) members(way string, t *types.Named, exposed bool) {
	w.walk(way, t.Underlying(), exposed)
	for method := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		w.member(way, method.Obj(), exposed)
	}
}

func (w *walker) member(way string, member types.Object, exposed bool) {
	if !member.Exported() {
		return
	}
	way += "." + member.Name()
	if exposed {
		w.facts[way+" has type "+w.describe(member.Type())] = true
	}
	w.walk(way, member.Type(), exposed)
}

// describe leaves out the names of a function's parameters, on which no program depends.
func (w *walker) describe(t types.Type) string {
	if f, ok := t.(*types.Signature); ok {
		t = types.NewSignatureType(nil, nil, nil, unnamed(f.Params()), unnamed(f.Results()), f.Variadic())
	}
	return anonymous(w.moved.restore(t.String()))
}

func unnamed(list *types.Tuple) *types.Tuple {
	var variables []*types.Var
	for v := range list.Variables() {
		variables = append(variables, types.NewParam(0, nil, "", v.Type()))
	}
	return types.NewTuple(variables...)
}
