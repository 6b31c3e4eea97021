package system

import (
	"context"
	_ "embed" // for tables.cql
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/dunlindb/dunlin/internal/frontend/cql/define"
	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

//go:embed tables.cql
var declarations string

// sources make the rows of the tables that have any.
var sources = map[string]func(*query, context.Context) error{
	"system.local":                    (*query).local,
	"system.peers":                    (*query).peers,
	"system.peers_v2":                 (*query).peersV2,
	"system.size_estimates":           (*query).sizes,
	"system.table_estimates":          (*query).tableSizes,
	"system_schema.keyspaces":         (*query).keyspaces,
	"system_schema.tables":            (*query).tables,
	"system_schema.columns":           (*query).columns,
	"system_schema.indexes":           (*query).indexes,
	"system.IndexInfo":                (*query).builtIndexes,
	"system_views.index_builds":       (*query).indexBuilds,
	"system_schema.types":             (*query).userTypes,
	"system_virtual_schema.keyspaces": (*query).keyspaces,
	"system_virtual_schema.tables":    (*query).tables,
	"system_virtual_schema.columns":   (*query).columns,
	"system_auth.roles":               (*query).roles,
	"system_auth.role_members":        (*query).members,
	"system_auth.role_permissions":    (*query).permissions,
	"system_views.clients":            (*query).clients,
	"system_views.hints":              (*query).hints,
	"system_views.repair":             (*query).repair,
	"system_views.ranges":             (*query).ranges,
}

var keyspaceNames = []string{"system", "system_auth", "system_schema", "system_traces", "system_views", "system_virtual_schema"}

// IsKeyspace reports whether a keyspace is one of system tables.
func IsKeyspace(name string) bool { return slices.Contains(keyspaceNames, name) }

// virtual reports whether drivers look for a keyspace in system_virtual_schema.
func virtual(keyspace string) bool {
	return keyspace == "system_views" || keyspace == "system_virtual_schema"
}

// Public reports whether everybody who has logged in may read a system table: drivers cannot
// work without these. The others need a right.
func Public(t *schema.TableView) bool {
	return IsKeyspace(t.Keyspace) && t.Keyspace != "system_auth" && t.Keyspace != "system_views"
}

// Large reports whether making the rows of a system table may take megabytes. What drivers read
// when they connect does not, unless the schema is large.
func Large(v *schema.View, t *schema.TableView) bool {
	if t.Keyspace != "system_schema" || sources[t.FullName()] == nil {
		return !Public(t) || t.Name == "size_estimates" || t.Name == "table_estimates"
	}
	const tableRows, rowsMax = 16, 4096 // the options of a table cost as much as 16 columns
	rows := 0
	for _, t := range v.OnlineTables() {
		rows += tableRows + len(t.Columns)
	}
	for _, k := range v.Keyspaces() {
		for _, t := range v.TypesOf(k.Name) {
			rows += len(t.Fields)
		}
	}
	return rows > rowsMax
}

// Table finds a system table; nil if there is none.
func Table(keyspace, name string) *schema.TableView {
	if IsKeyspace(keyspace) {
		for _, t := range declared() {
			if t.Name == name && t.Keyspace == keyspace {
				return t
			}
		}
	}
	return nil
}

// declared are all system tables. Their ids count down from the last, far from those of the catalog.
var declared = sync.OnceValue(func() (all []*schema.TableView) {
	statements, _ := parse.Split(declarations)
	for i, text := range statements {
		t, err := declare(text)
		if err != nil {
			panic(fmt.Sprintf("system: tables.cql: %v in %s", err, text))
		}
		t.ID = math.MaxUint32 - uint32(i)
		all = append(all, &schema.TableView{Table: t, Shape: t.Shape()})
	}
	return all
})

func declare(text string) (*schema.Table, error) {
	stmt, _, err := parse.Parse(text)
	if err != nil {
		return nil, err
	}
	create := stmt.(*parse.CreateTable)
	t, err := define.Table(create, create.Table.Keyspace, &schema.Schema{})
	for i := range t.Columns {
		t.Columns[i].ID = uint16(i + 1)
	}
	t.NextColumn = uint16(len(t.Columns) + 1)
	return &t, err
}

// Tables answers for the system tables of one node.
type Tables struct {
	env Env
}

// New returns the system tables of a node.
func New(env Env) *Tables { return &Tables{env: env} }

// Rows makes the rows of one partition of a system table, or of all if that is nil. They are in
// any order, and their values in that of the table's columns. Rows may share values.
func (t *Tables) Rows(ctx context.Context, v *schema.View, table *schema.TableView, partition []byte) ([][][]byte, error) {
	q := &query{Tables: t, view: v, table: table, partition: partition}
	if source := sources[table.FullName()]; source != nil {
		if err := source(q, ctx); err != nil {
			return nil, err
		}
	}
	return q.rows, nil
}

// query gathers rows. Every system table has one column as its partition key, the first.
type query struct {
	*Tables
	view      *schema.View
	table     *schema.TableView
	partition []byte
	rows      [][][]byte
}

// wants reports whether a partition is asked for.
func (q *query) wants(key string) bool { return q.partition == nil || key == string(q.partition) }

// add takes a value for each column.
func (q *query) add(values ...any) {
	row := make([][]byte, len(values))
	for i, v := range values {
		row[i] = encode(q.table.Columns[i].Type, v)
	}
	if q.wants(string(row[0])) {
		q.rows = append(q.rows, row)
	}
}
