package define

import (
	"cmp"
	"slices"

	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

func (p *planner) alterTable(stmt *parse.AlterTable) schema.Change {
	n := p.about(wire.Updated, wire.TargetTable, stmt.Table)
	p.warnOfOptions(stmt.Properties)
	p.warnOfRetention(n, stmt.Properties)
	if stmt.DropTimestamp != nil { // a column that is added again gets a new id, so no timestamp has to tell its cells apart
		p.warnf("USING TIMESTAMP has no effect: all values of a dropped column are gone for good, also later ones")
	}
	return func(s schema.Schema) (schema.Schema, error) {
		t := s.TableNamed(n.Keyspace, n.Name)
		switch {
		case t == nil:
			return s, unless(stmt.IfExists, noTable(n))
		case len(stmt.Properties) > 0:
			return alterOptions(s, *t, stmt.Properties)
		}
		if err := checkCount(len(stmt.Add)+len(stmt.Drop)+len(stmt.Rename), "columns"); err != nil {
			return s, err
		}
		add, errAdd := added(*t, stmt, &s)
		drop, errDrop := dropped(t, stmt)
		rename, errRename := renamed(t, stmt)
		if err := cmp.Or(errAdd, errDrop, errRename); err != nil {
			return s, err
		}
		if len(add)+len(drop)+len(rename) == 0 {
			return s, schema.ErrUnchanged
		}
		return schema.AlterTable(n.Keyspace, n.Name, schema.Alteration{Add: add, Drop: drop, Rename: rename})(s)
	}
}

func alterOptions(s schema.Schema, t schema.Table, all []parse.Property) (schema.Schema, error) {
	if err := setOptions(&t, all); err != nil {
		return s, err
	}
	if err := checkCounters(&t); err != nil {
		return s, err
	}
	to := schema.Settings{Sloppy: &t.Sloppy, ReadRepair: &t.ReadRepair, DefaultTTL: &t.DefaultTTL, Options: t.Options}
	if !t.RetentionSuspended() { // only the option "windows" ends a suspension
		to.Retention = new(t.Retention.Duration())
	}
	return schema.SetTable(t.Keyspace, t.Name, to)(s)
}

func added(t schema.Table, stmt *parse.AlterTable, known UserTypes) ([]schema.Column, error) {
	old := len(t.Columns)
	t.Columns = slices.Clone(t.Columns)
	for _, def := range stmt.Add {
		switch c, err := column(def, t.Keyspace, known); {
		case err != nil:
			return nil, err
		case t.ColumnNamed(c.Name) == nil:
			if err := checkAddedCounter(&t, c); err != nil {
				return nil, err
			}
			t.Columns = append(t.Columns, c)
		case !stmt.IfColumn:
			return nil, wire.Invalidf("Column with name '%s' already exists", c.Name)
		}
	}
	return t.Columns[old:], cmp.Or(checkColumns(&t), checkCounters(&t))
}

func dropped(t *schema.Table, stmt *parse.AlterTable) (names []string, err error) {
	for _, name := range stmt.Drop {
		switch c := t.ColumnNamed(name); {
		case c == nil && stmt.IfColumn, slices.Contains(names, name):
		case c == nil:
			return nil, wire.Invalidf("Column %s was not found in table '%s'", name, t.FullName())
		case c.IsKey():
			return nil, wire.Invalidf("Cannot drop PRIMARY KEY column %s", name)
		case indexesOn(t, c) != "":
			return nil, wire.Invalidf("Cannot drop column %s because it has dependent secondary indexes (%s)", name, indexesOn(t, c))
		default:
			names = append(names, name)
		}
	}
	return names, nil
}

func renamed(t *schema.Table, stmt *parse.AlterTable) (map[string]string, error) {
	names, taken := map[string]string{}, map[string]bool{}
	for _, r := range stmt.Rename {
		switch c := t.ColumnNamed(r.From); {
		case c == nil && stmt.IfColumn:
		case c == nil:
			return nil, wire.Invalidf("Undefined column name %s in table %s", r.From, t.FullName())
		case !c.IsKey():
			return nil, wire.Invalidf("Cannot rename non PRIMARY KEY column %s", r.From)
		case names[r.From] != "":
			return nil, wire.Invalidf("Cannot rename column %s twice", r.From)
		case t.ColumnNamed(r.To) != nil || taken[r.To]:
			return nil, wire.Invalidf("Cannot rename column %s to %s in table '%s'; another column with that name already exists", r.From, r.To, t.FullName())
		case indexesOn(t, c) != "":
			return nil, wire.Invalidf("Can't rename column %s because it has dependent secondary indexes (%s)", r.From, indexesOn(t, c))
		default:
			names[r.From], taken[r.To] = r.To, true
		}
	}
	return names, nil
}
