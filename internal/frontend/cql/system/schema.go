package system

import (
	"cmp"
	"context"
	"slices"

	"github.com/dunlindb/dunlin/internal/frontend/cql/define"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

// keyspacesOf lists all keyspaces by name, those of the system too.
func keyspacesOf(v *schema.View) []schema.Keyspace {
	all := slices.Clone(v.Keyspaces())
	for _, name := range keyspaceNames {
		all = append(all, schema.Keyspace{Name: name, Replication: ring.Placement{Strategy: "LocalStrategy"}})
	}
	slices.SortFunc(all, func(a, b schema.Keyspace) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// tablesOf lists the tables of some keyspaces by name.
func tablesOf(v *schema.View, wanted func(keyspace string) bool) []*schema.TableView {
	all := slices.DeleteFunc(slices.Concat(v.OnlineTables(), declared()), func(t *schema.TableView) bool { return !wanted(t.Keyspace) })
	slices.SortFunc(all, func(a, b *schema.TableView) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// lists reports whether the query is about a keyspace. Each is either in system_schema or in
// system_virtual_schema.
func (q *query) lists(keyspace string) bool {
	return q.wants(keyspace) && virtual(keyspace) == virtual(q.table.Keyspace)
}

func (q *query) keyspaces(context.Context) error {
	for _, k := range keyspacesOf(q.view) {
		switch {
		case !q.lists(k.Name):
		case virtual(k.Name):
			q.add(k.Name)
		default:
			q.add(k.Name, !k.NotDurable, define.Replication(q.view, &k))
		}
	}
	return nil
}

func (q *query) tables(context.Context) error {
	for _, t := range tablesOf(q.view, q.lists) {
		row := []any{t.Keyspace, t.Name}
		if !virtual(t.Keyspace) {
			row = append(row, q.view.TableUUID(t.Table), flags(t), "0", "0")
		}
		options := define.Options(t.Table)
		for _, c := range q.table.Columns[len(row):] {
			row = append(row, options[c.Name])
		}
		q.add(row...)
	}
	return nil
}

func flags(t *schema.TableView) []string {
	if t.HasCounters() {
		return []string{"compound", "counter"}
	}
	return []string{"compound"}
}

func (q *query) columns(context.Context) error {
	for _, t := range tablesOf(q.view, q.lists) {
		keyspace, table := any([]byte(t.Keyspace)), any([]byte(t.Name))
		for _, c := range t.Columns {
			name, position := []byte(c.Name), c.Position
			if !c.IsKey() {
				position = -1
			}
			q.add(keyspace, table, name, order(c), name, string(c.Role), position, c.Type.String())
		}
	}
	return nil
}

func order(c schema.Column) string {
	switch {
	case c.Role != schema.Clustering:
		return "none"
	case c.Desc:
		return "desc"
	}
	return "asc"
}

func (q *query) userTypes(context.Context) error {
	for _, k := range q.view.Keyspaces() {
		if !q.wants(k.Name) {
			continue
		}
		for _, t := range q.view.TypesOf(k.Name) {
			of := make([]string, len(t.Of))
			for i, field := range t.Of {
				of[i] = field.String()
			}
			q.add(k.Name, t.Name, t.Fields, of)
		}
	}
	return nil
}
