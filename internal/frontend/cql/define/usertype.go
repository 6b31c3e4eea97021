package define

import (
	"errors"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

func (p *planner) createType(stmt *parse.CreateType) schema.Change {
	n := p.about(wire.Created, wire.TargetType, stmt.Type)
	return func(s schema.Schema) (schema.Schema, error) {
		switch {
		case s.Keyspace(n.Keyspace) == nil:
			return s, noKeyspace(n.Keyspace)
		case s.Type(n.Keyspace, n.Name) != nil:
			return s, unless(stmt.IfNotExists, wire.Invalidf("A user type with name '%s' already exists", n.Name))
		case types.Named(n.Name) != nil:
			// Drivers could not tell the two apart in system_schema.
			return s, wire.Invalidf("A user type cannot have the name of the native type %s", n.Name)
		}
		if err := checkCount(len(stmt.Fields), "fields"); err != nil {
			return s, err
		}
		var names []string
		var of []*types.Type
		for _, f := range stmt.Fields {
			if slices.Contains(names, f.Name) {
				return s, wire.Invalidf("Duplicate field name '%s' in type '%s'", f.Name, n.Name)
			}
			t, err := fieldType(f.Type, n.Keyspace, &s)
			if err != nil {
				return s, err
			}
			names, of = append(names, f.Name), append(of, t)
		}
		return schema.CreateType(types.UserType(n.Keyspace, n.Name, names, of))(s)
	}
}

func fieldType(written *parse.Type, keyspace string, known UserTypes) (*types.Type, error) {
	if written.User {
		return nil, wire.Invalidf("A user type cannot contain non-frozen UDTs")
	}
	if written.Name == "counter" {
		return nil, wire.Invalidf("A user type cannot contain counters")
	}
	return Type(written, keyspace, known)
}

func (p *planner) alterType(stmt *parse.AlterType) schema.Change {
	n := p.about(wire.Updated, wire.TargetType, stmt.Type)
	return func(s schema.Schema) (schema.Schema, error) {
		t := s.Type(n.Keyspace, n.Name)
		switch {
		case t == nil:
			return s, unless(stmt.IfExists, wire.Invalidf("Type %s doesn't exist", n))
		case stmt.Add != nil:
			return addField(s, t, stmt)
		}
		return renameFields(s, t, stmt)
	}
}

func addField(s schema.Schema, to *types.Type, stmt *parse.AlterType) (schema.Schema, error) {
	const cannot = "Cannot add new field %s of type %s to user type %s.%s as "
	name := stmt.Add.Name
	t, err := fieldType(stmt.Add.Type, to.Keyspace, &s)
	switch keyed := partitionedBy(&s, to); {
	case err != nil:
		return s, err
	case slices.Contains(to.Fields, name):
		return s, unless(stmt.IfField, wire.Invalidf("Cannot add field %s to type %s.%s: a field with name %[1]s already exists", name, to.Keyspace, to.Name))
	case t.Uses(to):
		return s, wire.Invalidf(cannot+"it would create a circular reference", name, t, to.Keyspace, to.Name)
	case len(keyed) > 0:
		return s, wire.Invalidf(cannot+"the type is being used in partition key by the following tables: %s", name, t, to.Keyspace, to.Name, strings.Join(keyed, ", "))
	}
	if err := checkCount(len(to.Fields)+1, "fields"); err != nil {
		return s, err
	}
	next, err := schema.AlterType(to.Keyspace, to.Name, schema.TypeAlteration{Add: []schema.Field{{Name: name, Type: t}}})(s)
	for _, table := range next.Tables {
		if err == nil && table.Keyspace == to.Keyspace {
			err = checkColumns(table)
		}
	}
	return next, err
}

// partitionedBy lists the tables that have a type in their partition key. With another field
// its values would have other tokens.
func partitionedBy(s *schema.Schema, user *types.Type) (tables []string) {
	for _, t := range s.Tables {
		if slices.ContainsFunc(t.Columns, func(c schema.Column) bool { return c.Role == schema.Partition && c.Type.Uses(user) }) {
			tables = append(tables, t.FullName())
		}
	}
	return tables
}

func renameFields(s schema.Schema, t *types.Type, stmt *parse.AlterType) (schema.Schema, error) {
	if err := checkCount(len(stmt.Rename), "fields"); err != nil {
		return s, err
	}
	after, names := slices.Clone(t.Fields), map[string]string{}
	for _, r := range stmt.Rename {
		switch i := slices.Index(t.Fields, r.From); {
		case i < 0 && stmt.IfField:
		case i < 0: // the spelling is Cassandra's
			return s, wire.Invalidf("Unkown field %s in user type %s.%s", r.From, t.Keyspace, t.Name)
		case names[r.From] != "":
			return s, wire.Invalidf("Cannot rename field %s twice", r.From)
		default:
			after[i], names[r.From] = r.To, r.To
		}
	}
	for i, name := range after {
		if slices.Contains(after[:i], name) {
			return s, wire.Invalidf("Duplicate field name %s in type %s.%s", name, t.Keyspace, t.Name)
		}
	}
	if slices.Equal(after, t.Fields) {
		return s, schema.ErrUnchanged
	}
	return schema.AlterType(t.Keyspace, t.Name, schema.TypeAlteration{Rename: names})(s)
}

func (p *planner) dropType(stmt *parse.DropType) schema.Change {
	n := p.about(wire.Dropped, wire.TargetType, stmt.Type)
	return func(s schema.Schema) (schema.Schema, error) {
		if s.Type(n.Keyspace, n.Name) == nil {
			return s, unless(stmt.IfExists, wire.Invalidf("Type '%s' doesn't exist", n))
		}
		next, err := schema.DropType(n.Keyspace, n.Name)(s)
		if used, ok := errors.AsType[*schema.InUseError](err); ok {
			by := "user types " + strings.Join(used.Types, ", ")
			if len(used.Types) == 0 {
				by = "tables " + strings.Join(used.Tables, ", ")
			}
			return s, wire.Invalidf("Cannot drop user type '%s' as it is still used by %s", n, by)
		}
		return next, err
	}
}
