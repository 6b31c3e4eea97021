package system

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/frontend/cql/define"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// The statements that DESCRIBE shows are laid out as Cassandra's, since people compare them.

func quoted(text string) string { return string(types.Text.AppendLiteral(nil, []byte(text))) }

func fullName(keyspace, name string) string { return types.Quote(keyspace) + "." + types.Quote(name) }

// ifBuiltIn lets a whole schema be run in a new cluster, which has these already.
func ifBuiltIn(is bool) string {
	if is {
		return "IF NOT EXISTS "
	}
	return ""
}

func forReference(kind, name, structure string) string {
	return fmt.Sprintf("/*\nWarning: %s %s is a virtual %s and cannot be recreated with CQL.\nStructure, for reference:\nVIRTUAL %s %[2]s%[5]s\n*/",
		kind, name, strings.ToLower(kind), strings.ToUpper(kind), structure)
}

func createKeyspace(v *schema.View, k *schema.Keyspace) string {
	if virtual(k.Name) {
		return forReference("Keyspace", k.Name, ";")
	}
	factors := define.Replication(v, k)
	class := factors["class"]
	delete(factors, "class")
	replication := append([]string{"'class': " + quoted(class[strings.LastIndex(class, ".")+1:])}, entries(factors, quoted)...)
	text := fmt.Sprintf("CREATE KEYSPACE %s%s WITH replication = {%s}  AND durable_writes = %t",
		ifBuiltIn(k.Name == schema.BuiltinKeyspace), types.Quote(k.Name), strings.Join(replication, ", "), !k.NotDurable)
	if k.StampHere {
		text += " AND timestamps = 'server'"
	}
	return text + ";"
}

func entries(m map[string]string, literal func(string) string) (all []string) {
	for _, key := range slices.Sorted(maps.Keys(m)) {
		all = append(all, quoted(key)+": "+literal(m[key]))
	}
	return all
}

func block(lines []string) string { return " (\n    " + strings.Join(lines, ",\n    ") + "\n)" }

func createType(t *types.Type) string {
	lines := make([]string, len(t.Fields))
	for i, name := range t.Fields {
		lines[i] = types.Quote(name) + " " + t.Of[i].String()
	}
	return "CREATE TYPE " + fullName(t.Keyspace, t.Name) + block(lines) + ";"
}

func createTable(v *schema.View, t *schema.Table, internals bool) string {
	var with, orders []string
	if internals && !virtual(t.Keyspace) {
		with = append(with, "ID = "+v.TableUUID(t).String())
	}
	for _, c := range t.ColumnsOf(schema.Clustering) {
		orders = append(orders, types.Quote(c.Name)+" "+strings.ToUpper(order(*c)))
	}
	if len(orders) > 0 {
		with = append(with, "CLUSTERING ORDER BY ("+strings.Join(orders, ", ")+")")
	}
	options := define.Options(t)
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(options)), func(name string) bool { return name == "memtable" })
	for _, name := range slices.Insert(names, slices.Index(names, "compression")+1, "memtable") {
		if name == "comment" || !virtual(t.Keyspace) {
			with = append(with, name+" = "+optionLiteral(name, options[name]))
		}
	}
	name, structure := fullName(t.Keyspace, t.Name), block(columnLines(t))+" WITH "+strings.Join(with, "\n    AND ")+";"
	if virtual(t.Keyspace) {
		return forReference("Table", name, structure)
	}
	return "CREATE TABLE " + ifBuiltIn(t.Identity() == schema.EventsTable || t.Identity() == schema.KVTable) + name + structure
}

func optionLiteral(name string, o define.Option) string {
	switch c := Table("system_schema", "tables").ColumnNamed(name); {
	case name == "extensions":
		return "{" + strings.Join(entries(o.Map, func(blob string) string { return blob }), ", ") + "}"
	case o.Map != nil:
		return "{" + strings.Join(entries(o.Map, quoted), ", ") + "}"
	case c != nil && c.Type.IsText():
		return quoted(o.Text)
	}
	return o.Text
}

// described orders columns: of the static and of the regular ones, those with many cells are last.
func described(t *schema.Table) (all []*schema.Column) {
	for _, role := range []schema.Role{schema.Partition, schema.Clustering, schema.Static, schema.Regular} {
		for _, many := range []bool{false, true} {
			all = append(all, slices.DeleteFunc(t.ColumnsOf(role), func(c *schema.Column) bool { return c.Type.MultiCell() != many })...)
		}
	}
	return all
}

func columnLines(t *schema.Table) (lines []string) {
	names := map[schema.Role][]string{}
	for _, c := range described(t) {
		line := types.Quote(c.Name) + " " + c.Type.String()
		if c.Role == schema.Static {
			line += " static"
		}
		lines, names[c.Role] = append(lines, line), append(names[c.Role], types.Quote(c.Name))
	}
	key := names[schema.Partition]
	if len(key) > 1 {
		key = []string{"(" + strings.Join(key, ", ") + ")"}
	} else if len(names[schema.Clustering]) == 0 {
		lines[0] += " PRIMARY KEY"
		return lines
	}
	return append(lines, "PRIMARY KEY ("+strings.Join(append(key, names[schema.Clustering]...), ", ")+")")
}
