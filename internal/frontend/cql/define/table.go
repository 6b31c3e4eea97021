package define

import (
	"slices"

	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

func (p *planner) createTable(stmt *parse.CreateTable) schema.Change {
	n := p.about(wire.Created, wire.TargetTable, stmt.Table)
	if p.view.TableNamed(n.Keyspace, n.Name) == nil {
		p.warnOfOptions(stmt.Properties)
	}
	return func(s schema.Schema) (schema.Schema, error) {
		switch {
		case s.Keyspace(n.Keyspace) == nil:
			return s, noKeyspace(n.Keyspace)
		case s.TableNamed(n.Keyspace, n.Name) != nil:
			exists := wire.Errorf(wire.CodeAlreadyExists, "Cannot add already existing table %q to keyspace %q", n.Name, n.Keyspace)
			exists.Keyspace, exists.Table = n.Keyspace, n.Name
			return s, unless(stmt.IfNotExists, exists)
		}
		t, err := Table(stmt, n.Keyspace, &s)
		if err != nil {
			return s, err
		}
		return schema.CreateTable(t)(s)
	}
}

// Table is the table that a statement makes, without ids. Its key columns come first, in their
// order, then the others as they were declared.
func Table(stmt *parse.CreateTable, keyspace string, known UserTypes) (t schema.Table, err error) {
	t = schema.Table{Keyspace: keyspace, Name: stmt.Table.Name}
	switch {
	case !validName.MatchString(t.Name):
		return t, wire.Configf(`%s: Table name must not be empty or not contain non-alphanumeric-underscore characters (got "%s")`, t.FullName(), t.Name)
	case len(t.Name) > schema.TableNameMax:
		return t, wire.Configf("%s: Table "+longName, t.FullName(), schema.TableNameMax, len(t.Name), t.Name)
	}
	if err := checkCount(len(stmt.Columns), "columns"); err != nil {
		return t, err
	}
	for _, def := range stmt.Columns {
		if t.ColumnNamed(def.Name) != nil {
			return t, wire.Invalidf("Duplicate column '%s' declaration for table '%s'", def.Name, stmt.Table)
		}
		c, err := column(def, keyspace, known)
		if err != nil {
			return t, err
		}
		t.Columns = append(t.Columns, c)
	}
	if err := setKey(&t, stmt.Partition, stmt.Clustering); err != nil {
		return t, err
	}
	if err := setOrder(&t, stmt.Table, stmt.Clustering, stmt.Order); err != nil {
		return t, err
	}
	if err := checkColumns(&t); err != nil {
		return t, err
	}
	if err := setOptions(&t, stmt.Properties); err != nil {
		return t, err
	}
	return t, checkCounters(&t)
}

func column(def parse.ColumnDef, keyspace string, known UserTypes) (c schema.Column, err error) {
	if c = (schema.Column{Name: def.Name, Role: schema.Regular}); def.Static {
		c.Role = schema.Static
	}
	c.Type, err = Type(def.Type, keyspace, known)
	return c, err
}

func setKey(t *schema.Table, partition, clustering []string) error {
	var key []schema.Column
	for i, name := range slices.Concat(partition, clustering) {
		c := t.ColumnNamed(name)
		switch {
		case c == nil:
			return wire.Invalidf("Unknown column '%s' referenced in PRIMARY KEY for table '%s'", name, t.Name)
		case c.IsKey():
			return wire.Invalidf("Duplicate column '%s' in PRIMARY KEY clause for table '%s'", name, t.Name)
		case c.Role == schema.Static:
			return wire.Invalidf("Static column '%s' cannot be part of the PRIMARY KEY", name)
		case i < len(partition):
			c.Role, c.Position = schema.Partition, i
		default:
			c.Role, c.Position = schema.Clustering, i-len(partition)
		}
		key = append(key, *c)
	}
	t.Columns = append(key, slices.DeleteFunc(t.Columns, schema.Column.IsKey)...)
	return nil
}

func setOrder(t *schema.Table, written parse.Name, clustering []string, order []parse.Ordering) error {
	named := map[string]bool{}
	for _, o := range order {
		switch {
		case named[o.Column]:
			return wire.Invalidf("Duplicate column '%s' in CLUSTERING ORDER BY clause for table '%s'", o.Column, written)
		case !slices.Contains(clustering, o.Column):
			return wire.Invalidf("Only clustering key columns can be defined in CLUSTERING ORDER directive: [%s] are not clustering columns", o.Column)
		}
		named[o.Column] = true
	}
	for i, o := range order {
		switch due := clustering[i]; {
		case !named[due]:
			return wire.Invalidf("Missing CLUSTERING ORDER for column %s", due)
		case o.Column != due:
			return wire.Invalidf("The order of columns in the CLUSTERING ORDER directive must match that of the clustering columns (%s must appear before %s)", due, o.Column)
		}
		t.ColumnNamed(o.Column).Desc = o.Descending
	}
	return nil
}

// checkColumns has the rules of types and roles. They hold after each ALTER too, or what
// DESCRIBE shows could not be made again.
func checkColumns(t *schema.Table) error {
	clustered := len(t.ColumnsOf(schema.Clustering)) > 0
	for _, c := range t.Columns {
		switch cells := c.Type.MultiCell(); {
		case cells && slices.ContainsFunc(c.Type.Of, (*types.Type).MultiCell):
			return wire.Invalidf("Non-frozen UDTs with nested non-frozen collections are not supported for column %s", c.Name)
		case c.IsKey() && cells && c.Type.IsCollection():
			return wire.Invalidf("Invalid non-frozen collection type %s for PRIMARY KEY column '%s'", c.Type, c.Name)
		case c.IsKey() && cells:
			return wire.Invalidf(`Invalid non-frozen user-defined type "%s.%s" for PRIMARY KEY column '%s'`, c.Type.Keyspace, c.Type.Name, c.Name)
		case c.IsKey() && isCounter(c.Type):
			return wire.Invalidf("counter type is not supported for PRIMARY KEY column '%s'", c.Name)
		case c.IsKey() && c.Type.Has(types.KindDuration):
			return wire.Invalidf("duration type is not supported for PRIMARY KEY column '%s'", c.Name)
		case c.Role == schema.Static && !clustered:
			return wire.Invalidf("Static columns are only useful (and thus allowed) if the table has at least one clustering column")
		}
	}
	return nil
}

func noTable(n parse.Name) error { return wire.Invalidf("Table '%s' doesn't exist", n) }

func (p *planner) dropTable(stmt *parse.DropTable) schema.Change {
	n := p.about(wire.Dropped, wire.TargetTable, stmt.Table)
	removal := p.removes(n.Keyspace, n.Name)
	return func(s schema.Schema) (schema.Schema, error) {
		if s.TableNamed(n.Keyspace, n.Name) == nil {
			return s, unless(stmt.IfExists, noTable(n))
		}
		return removal.Undo.DropTable(n.Keyspace, n.Name)(s)
	}
}

func (p *planner) truncate(stmt *parse.Truncate) schema.Change {
	n := p.about("truncated", wire.TargetTable, stmt.Table)
	p.Result = nil // to clients the schema stays as it is
	removal := p.removes(n.Keyspace, n.Name)
	return func(s schema.Schema) (schema.Schema, error) {
		switch {
		case s.Keyspace(n.Keyspace) == nil:
			return s, wire.Invalidf("keyspace %s does not exist", n.Keyspace)
		case s.TableNamed(n.Keyspace, n.Name) == nil:
			return s, wire.Invalidf("unconfigured table %[1]s: table %[1]s does not exist", n.Name)
		}
		return removal.Undo.Truncate(n.Keyspace, n.Name)(s)
	}
}
