package define

import (
	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// UserTypes finds user-defined types: a view or a schema does.
type UserTypes interface {
	Type(keyspace, name string) *types.Type
}

// Type is the type that is written in a statement about a keyspace.
func Type(written *parse.Type, keyspace string, known UserTypes) (*types.Type, error) {
	t, err := resolver{keyspace, known}.resolve(written, false)
	if err != nil {
		return nil, err
	}
	if err := t.Validate(); err != nil {
		return nil, wire.Invalidf("Invalid type: %v", err)
	}
	return t, nil
}

type resolver struct {
	keyspace string
	known    UserTypes
}

// resolve goes as deep as the parser has. All within what is frozen is frozen too.
func (r resolver) resolve(w *parse.Type, frozen bool) (*types.Type, error) {
	if w.User {
		return r.userType(w)
	}
	of := make([]*types.Type, len(w.Of))
	frozen = frozen || w.Name == "frozen" || w.Name == "tuple"
	for i, part := range w.Of {
		t, err := r.resolve(part, frozen)
		switch {
		case err != nil:
			return nil, err
		case isCounter(t) && w.Name == "tuple":
			return nil, wire.Invalidf("Counters are not allowed inside tuples")
		case isCounter(t) && w.Name != "frozen":
			return nil, wire.Invalidf("Counters are not allowed inside collections: %s", w)
		case !frozen && t.MultiCell() && t.IsCollection():
			return nil, wire.Invalidf("Non-frozen collections are not allowed inside collections: %s", w)
		case !frozen && t.MultiCell():
			return nil, wire.Invalidf("Non-frozen UDTs are not allowed inside collections: %s", w)
		}
		of[i] = t
	}
	return compose(w, of)
}

func compose(w *parse.Type, of []*types.Type) (*types.Type, error) {
	switch w.Name {
	case "frozen":
		if of[0].IsScalar() {
			return nil, wire.Syntaxf("frozen<> is only allowed on collections, tuples, and user-defined types (got %s)", of[0])
		}
		return of[0].Freeze(), nil
	case "tuple":
		return types.TupleOf(of...), nil
	case "list":
		return types.ListOf(of[0]), nil
	case "set":
		if of[0].Kind == types.KindDuration {
			return nil, wire.Invalidf("Durations are not allowed inside sets: %s", w)
		}
		return types.SetOf(of[0]), nil
	case "map":
		if of[0].Kind == types.KindDuration {
			return nil, wire.Invalidf("Durations are not allowed as map keys: %s", w)
		}
		return types.MapOf(of[0], of[1]), nil
	}
	if t := types.Named(w.Name); t != nil {
		return t, nil
	}
	return nil, wire.Invalidf("Unknown type %s", w)
}

func (r resolver) userType(w *parse.Type) (*types.Type, error) {
	if w.Keyspace != "" && w.Keyspace != r.keyspace {
		return nil, wire.Invalidf("Statement on keyspace %s cannot refer to a user type in keyspace %s; user types can only be used in the keyspace they are defined in", r.keyspace, w.Keyspace)
	}
	if t := r.known.Type(r.keyspace, w.Name); t != nil {
		return t, nil
	}
	return nil, wire.Invalidf("Unknown type %s.%s", r.keyspace, w.Name)
}
