package plan

import (
	"cmp"
	"strings"

	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/system"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// Plan is a statement that fits a schema: a Select, or else Writes.
type Plan struct {
	Markers      []wire.Column
	PartitionKey []uint16 // the marker of each of its columns, if all have one

	Select *Select
	Writes []*Write
	Batch  bool
	Logged bool
	// Conditional says that one of the Writes has an IF clause: they run as a Transaction.
	Conditional bool
	// Unrepeatable says that running it twice may store more than running it once: it changes a
	// list by position, or calls a function such as now() or uuid().
	Unrepeatable bool

	Terms int // how large the plan is
}

// Handles reports whether a statement is one that reads or writes rows.
func Handles(s parse.Statement) bool {
	switch s.(type) {
	case *parse.Select, *parse.Insert, *parse.Update, *parse.Delete, *parse.Batch:
		return true
	}
	return false
}

// New analyses a statement with so many markers. keyspace is for tables that are named without one.
func New(s parse.Statement, markers int, keyspace string, v *schema.View) (_ *Plan, err error) {
	defer catch(&err)
	a := &analysis{view: v, keyspace: keyspace, plan: &Plan{Markers: make([]wire.Column, markers)}}
	switch s := s.(type) {
	case *parse.Select:
		a.plan.Select = a.query(s)
	case *parse.Batch:
		a.batch(s)
	default:
		a.plan.Writes = []*Write{a.write(s)}
	}
	return a.plan, nil
}

// analysis is one statement on its way to a plan.
type analysis struct {
	view     *schema.View
	keyspace string
	plan     *Plan

	table                 *schema.TableView
	partition, clustering []*schema.Column

	used       []*schema.Column // by selectors
	aggregates []aggregate
	selecting  bool // aggregates may stand here
}

// termsMax bounds a plan, which may be far larger than its text: INSERT JSON names all columns.
const termsMax = 50_000

// termBytes of names and types count as a term: each marker in a list has those of the list again.
const termBytes = 256

// step counts a term that takes so many bytes more than others.
func (a *analysis) step(bytes int) {
	if a.plan.Terms += 1 + bytes/termBytes; a.plan.Terms > termsMax {
		refuse("The statement has more than %d terms, where long names and large types count as several: split it, or bind collections as values", termsMax)
	}
}

// sizeOf is about what a type takes in memory, or in an answer.
func sizeOf(t *types.Type) int {
	size := 32 + len(t.Keyspace) + len(t.Name)
	for _, name := range t.Fields {
		size += len(name)
	}
	for _, part := range t.Of {
		size += sizeOf(part)
	}
	return size
}

// open finds the statement's table.
func (a *analysis) open(name parse.Name) {
	keyspace := cmp.Or(name.Keyspace, a.keyspace)
	switch {
	case keyspace == "":
		check(wire.ErrNoKeyspace)
	case system.IsKeyspace(keyspace):
		a.table = system.Table(keyspace, name.Name)
	case a.view.Keyspace(keyspace) == nil:
		refuse("keyspace %s does not exist", keyspace)
	default:
		a.table = a.view.TableNamed(keyspace, name.Name)
	}
	if a.table == nil {
		refuse("unconfigured table %[1]s: table %[1]s does not exist", name.Name) // applications look for either
	}
	a.partition, a.clustering = a.table.ColumnsOf(schema.Partition), a.table.ColumnsOf(schema.Clustering)
}

func (a *analysis) column(name string) *schema.Column {
	c := a.table.ColumnNamed(name)
	if c == nil {
		refuse("Undefined column name %s in table %s", types.Quote(name), a.table.FullName())
	}
	return c
}

func (a *analysis) describe(name string, t *types.Type) wire.Column {
	if size := len(name) + sizeOf(t); size >= termBytes {
		a.step(size)
	}
	return wire.Column{Keyspace: a.table.Keyspace, Table: a.table.Name, Name: name, Type: t}
}

func names(columns []*schema.Column, between string) string {
	all := make([]string, len(columns))
	for i, c := range columns {
		all[i] = c.Name
	}
	return strings.Join(all, between)
}

// refusal is what the package panics with.
type refusal struct{ err error }

func refuse(format string, args ...any) { check(wire.Invalidf(format, args...)) }

func check(err error) {
	if err != nil {
		panic(refusal{err})
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

// valid is must for what a client's value may make fail.
func valid[T any](v T, err error) T {
	if err != nil {
		refuse("%v", err)
	}
	return v
}

func catch(err *error) {
	switch r := recover().(type) {
	case nil:
	case refusal:
		*err = r.err
	default:
		panic(r)
	}
}
