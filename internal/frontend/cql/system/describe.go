package system

import (
	"cmp"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// element is a keyspace, a type, a table or an index.
type element struct {
	keyspace string
	kind     parse.Subject
	name     string
	create   func() string
}

// Describe answers DESCRIBE, in one page. keyspace is that of the connection, if it has one.
func (t *Tables) Describe(stmt *parse.Describe, keyspace string, v *schema.View) (*wire.Rows, error) {
	all := elements(v, stmt.Internals)
	switch stmt.What {
	case parse.DescribeCluster:
		return t.describeCluster(keyspace, v), nil
	case parse.DescribeSchema:
		return statements(keep(all, func(e element) bool { return stmt.Full || !IsKeyspace(e.keyspace) })), nil
	case parse.DescribeKeyspaces:
		return names(keep(all, func(e element) bool { return e.kind == parse.DescribeKeyspace })), nil
	case parse.DescribeTables, parse.DescribeTypes, parse.DescribeFunctions, parse.DescribeAggregates:
		if keyspace != "" && !hasKeyspace(v, keyspace) {
			return nil, noKeyspace(keyspace)
		}
		return names(keep(all, func(e element) bool { return e.kind+"s" == stmt.What && (keyspace == "" || e.keyspace == keyspace) })), nil
	}
	found, err := named(all, *stmt, keyspace, v)
	if err != nil {
		return nil, err
	}
	return statements(found), nil
}

func hasKeyspace(v *schema.View, name string) bool {
	return IsKeyspace(name) || v.Keyspace(name) != nil
}

func noKeyspace(name string) error { return wire.Invalidf("'%s' not found in keyspaces", name) }

func keep(all []element, wanted func(element) bool) []element {
	return slices.DeleteFunc(all, func(e element) bool { return !wanted(e) })
}

var subjectNames = map[parse.Subject]string{
	parse.DescribeTable: "Table ", parse.DescribeType: "User defined type ", parse.DescribeView: "Materialized view ",
	parse.DescribeFunction: "User defined function ", parse.DescribeAggregate: "User defined aggregate ",
	parse.DescribeIndex: "Table for existing index ",
}

// named finds what a statement names. A name alone is first taken for a keyspace, then for a table.
func named(all []element, stmt parse.Describe, current string, v *schema.View) ([]element, error) {
	if n := stmt.Name; stmt.What == parse.DescribeAny && n.Keyspace == "" && (current == "" || hasKeyspace(v, n.Name)) {
		stmt.What, stmt.Name = parse.DescribeKeyspace, parse.Name{Keyspace: n.Name}
	}
	keyspace := cmp.Or(stmt.Name.Keyspace, current)
	switch all = keep(all, func(e element) bool { return e.keyspace == keyspace }); {
	case keyspace == "":
		return nil, wire.Invalidf("No keyspace specified and no current keyspace")
	case len(all) == 0:
		return nil, noKeyspace(keyspace)
	case stmt.Only:
		return all[:1], nil
	case stmt.What == parse.DescribeKeyspace:
		return all, nil
	}
	kinds := []parse.Subject{stmt.What}
	if stmt.What == parse.DescribeAny {
		kinds = []parse.Subject{parse.DescribeTable, parse.DescribeIndex, parse.DescribeType}
	}
	for _, kind := range kinds {
		if i := slices.IndexFunc(all, func(e element) bool { return e.kind == kind && e.name == stmt.Name.Name }); i >= 0 {
			return withIndexes(all[i:]), nil
		}
	}
	if stmt.What != parse.DescribeAny && stmt.What != parse.DescribeTable {
		return nil, wire.Invalidf("%s'%s' not found in '%s'", subjectNames[stmt.What], stmt.Name.Name, keyspace)
	}
	return nil, wire.Invalidf("%s'%s' not found in keyspace '%s'", subjectNames[stmt.What], stmt.Name.Name, keyspace)
}

// withIndexes returns the first of some elements and, if that is a table, its indexes.
func withIndexes(all []element) []element {
	n := 1
	for all[0].kind == parse.DescribeTable && n < len(all) && all[n].kind == parse.DescribeIndex {
		n++
	}
	return all[:n]
}

// elements lists all there is, each after what it needs.
func elements(v *schema.View, internals bool) (all []element) {
	for _, k := range keyspacesOf(v) {
		all = append(all, element{k.Name, parse.DescribeKeyspace, k.Name, func() string { return createKeyspace(v, &k) }})
		for _, t := range partsFirst(nil, v.TypesOf(k.Name), map[string]bool{}) {
			all = append(all, element{k.Name, parse.DescribeType, t.Name, func() string { return createType(t) }})
		}
		for _, t := range tablesOf(v, func(keyspace string) bool { return keyspace == k.Name }) {
			all = append(all, element{k.Name, parse.DescribeTable, t.Name, func() string { return createTable(v, t.Table, internals) }})
			for _, x := range indexesOf(t.Table) {
				all = append(all, element{k.Name, parse.DescribeIndex, x.Name, func() string { return createIndex(t.Table, x) }})
			}
		}
	}
	return all
}

// partsFirst appends the user-defined types that are among or within some types, and not yet listed.
func partsFirst(dst, some []*types.Type, listed map[string]bool) []*types.Type {
	for _, t := range some {
		if listed[t.Name] {
			continue
		}
		if dst = partsFirst(dst, t.Of, listed); t.Kind == types.KindUDT {
			dst, listed[t.Name] = append(dst, t), true
		}
	}
	return dst
}

func result(columns ...string) *wire.Rows {
	rows := &wire.Rows{}
	for _, name := range columns {
		rows.Columns = append(rows.Columns, wire.Column{Keyspace: "system", Table: "describe", Name: name, Type: types.Text})
	}
	return rows
}

func (e element) appendTo(values [][]byte) [][]byte {
	return append(values, []byte(types.Quote(e.keyspace)), []byte(e.kind), []byte(types.Quote(e.name)))
}

func names(all []element) *wire.Rows {
	slices.SortFunc(all, func(a, b element) int {
		return cmp.Or(strings.Compare(a.keyspace, b.keyspace), strings.Compare(a.name, b.name))
	})
	rows := result("keyspace_name", "type", "name")
	for _, e := range all {
		rows.Values = e.appendTo(rows.Values)
	}
	return rows
}

func statements(all []element) *wire.Rows {
	rows := result("keyspace_name", "type", "name", "create_statement")
	for _, e := range all {
		rows.Values = append(e.appendTo(rows.Values), []byte(e.create()))
	}
	return rows
}

// describeCluster also tells who holds what of the connection's keyspace. The snitch is the one
// with which, as here, each node is told its own datacenter and rack.
func (t *Tables) describeCluster(keyspace string, v *schema.View) *wire.Rows {
	rows := result("cluster", "partitioner", "snitch")
	rows.Values = [][]byte{[]byte(t.env.Cluster()), []byte(partitioner), []byte("GossipingPropertyFileSnitch")}
	placement, ok := v.PlacementOf(keyspace)
	if !ok {
		return rows
	}
	holders := map[string][]string{}
	for _, run := range runs(v.Ring) {
		end := decimal(run.last.Last())
		for _, m := range v.Ring.Replicas(placement, run.last) {
			holders[end] = append(holders[end], v.Ring.Member(m).Internode)
		}
	}
	c := rows.Columns[0]
	c.Name, c.Type = "range_ownership", types.MapOf(types.Text, types.ListOf(types.Text)).Freeze()
	rows.Columns, rows.Values = append(rows.Columns, c), append(rows.Values, encodeMap(c.Type, holders))
	return rows
}
