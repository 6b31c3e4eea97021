package system

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// indexesOf lists a table's indexes by name.
func indexesOf(t *schema.Table) []schema.Index {
	return slices.SortedFunc(slices.Values(t.Indexes), func(a, b schema.Index) int { return strings.Compare(a.Name, b.Name) })
}

// indexTarget is what stands in the parentheses of CREATE INDEX.
func indexTarget(t *schema.Table, x schema.Index) string {
	c := t.Column(x.Column)
	name := types.Quote(c.Name)
	if !c.Type.IsCollection() {
		return name
	}
	part := [...]string{schema.IndexWhole: "full", schema.IndexValues: "values", schema.IndexKeys: "keys", schema.IndexEntries: "entries"}[x.Target]
	return part + "(" + name + ")"
}

func createIndex(t *schema.Table, x schema.Index) string {
	text := "INDEX " + types.Quote(x.Name) + " ON " + fullName(t.Keyspace, t.Name) + " (" + indexTarget(t, x) + ")"
	if x.Class == "" {
		return "CREATE " + text + ";"
	}
	text += " USING " + quoted(x.Class)
	if len(x.Options) > 0 {
		text += " WITH OPTIONS = {" + strings.Join(entries(x.Options, quoted), ", ") + "}"
	}
	return "CREATE CUSTOM " + text + ";"
}

func (q *query) indexes(context.Context) error {
	for _, t := range tablesOf(q.view, q.lists) {
		for _, x := range t.Indexes {
			kind, options := "COMPOSITES", map[string]string{"target": indexTarget(t.Table, x)}
			if x.Class != "" {
				kind, options["class_name"] = "CUSTOM", x.Class
			}
			maps.Copy(options, x.Options)
			q.add(t.Keyspace, t.Name, x.Name, kind, options)
		}
	}
	return nil
}

// eachIndex calls f with each index of the keyspaces that are asked for, and how far this node has built it.
func (q *query) eachIndex(f func(t *schema.TableView, x schema.Index, progress float64)) {
	if q.env.IndexProgress == nil {
		return
	}
	for _, t := range tablesOf(q.view, q.wants) {
		for _, x := range t.Indexes {
			f(t, x, q.env.IndexProgress(t, x))
		}
	}
}

// builtIndexes has the keyspace in the column table_name, as Cassandra does.
func (q *query) builtIndexes(context.Context) error {
	q.eachIndex(func(t *schema.TableView, x schema.Index, progress float64) {
		if progress == 1 {
			q.add(t.Keyspace, x.Name, nil)
		}
	})
	return nil
}

func (q *query) indexBuilds(context.Context) error {
	q.eachIndex(func(t *schema.TableView, x schema.Index, progress float64) {
		q.add(t.Keyspace, x.Name, t.Name, progress == 1, int(100*progress))
	})
	return nil
}
