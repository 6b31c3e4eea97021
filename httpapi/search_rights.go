package httpapi

import (
	"slices"

	"github.com/dunlindb/dunlin/access"
	engine "github.com/dunlindb/dunlin/internal/query"
	"github.com/dunlindb/dunlin/internal/query/logql"
)

func readGrant(on access.Scope) *access.Grant { return &access.Grant{Right: access.Read, On: on} }

// readable returns the streams that the caller may read; nil: all. It refuses a selector that names
// only forbidden streams, because an empty result would say that those have no events.
func (w *answer) readable(programs []*logql.Program) (*engine.Streams, error) {
	all := readGrant(access.Streams(""))
	role := w.caller.Role()
	if role == nil || role.May(all) {
		return nil, w.caller.Check(all)
	}
	mayRead := func(name string) bool { return role.May(readGrant(access.Stream(name))) }
	for _, program := range programs {
		names, _ := program.Streams()
		if len(names) == 0 || slices.ContainsFunc(names, mayRead) {
			continue
		}
		if err := w.caller.Check(readGrant(access.Stream(names[0]))); err != nil {
			return nil, err
		}
	}
	names, prefixes := role.Streams(access.Read)
	return &engine.Streams{Names: names, Prefixes: prefixes}, nil
}

// checkStillReadable checks that the caller has lost none of the streams that readable has returned.
func (w *answer) checkStillReadable(streams *engine.Streams) error {
	for _, scope := range scopesOf(streams) {
		if err := w.caller.Check(readGrant(scope)); err != nil {
			return err
		}
	}
	return nil
}

func scopesOf(streams *engine.Streams) (scopes []access.Scope) {
	if streams == nil {
		return []access.Scope{access.Streams("")}
	}
	for _, name := range streams.Names {
		scopes = append(scopes, access.Stream(name))
	}
	for _, prefix := range streams.Prefixes {
		scopes = append(scopes, access.Streams(prefix))
	}
	return scopes
}
