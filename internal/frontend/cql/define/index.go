package define

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

func (p *planner) createIndex(stmt *parse.CreateIndex) schema.Change {
	n := p.about(wire.Updated, wire.TargetTable, stmt.Table)
	p.Did = fmt.Sprintf("created an index on %.200s", n)
	return func(s schema.Schema) (schema.Schema, error) {
		x, err := indexKind(stmt)
		t := s.TableNamed(n.Keyspace, n.Name)
		switch {
		case err != nil:
			return s, err
		case s.Keyspace(n.Keyspace) == nil:
			return s, noKeyspace(n.Keyspace)
		case t == nil:
			return s, wire.Invalidf("Table '%s' doesn't exist", n.Name)
		case s.TableWithIndex(n.Keyspace, x.Name) != nil:
			return s, unless(stmt.IfNotExists, wire.Invalidf("Index '%s' already exists", x.Name))
		case t.HasCounters():
			return s, wire.Invalidf("Secondary indexes on counter tables aren't supported")
		}
		if err := setTarget(&x, t, stmt.Targets); err != nil {
			return s, err
		}
		if x.Name == "" {
			x.Name = nonWord.ReplaceAllString(t.Name+"_"+t.Column(x.Column).Name+"_idx", "")
		}
		next, err := schema.CreateIndex(n.Keyspace, n.Name, x)(s)
		if err != nil {
			return s, err
		}
		if err := checkDuplicate(next.TableNamed(n.Keyspace, n.Name)); err != nil {
			return s, unless(stmt.IfNotExists, err)
		}
		return next, nil
	}
}

var nonWord = regexp.MustCompile(`\W`)

// indexKind returns the index of a statement, without its column and target.
func indexKind(stmt *parse.CreateIndex) (x schema.Index, err error) {
	x.Name = stmt.Index
	for _, p := range stmt.Properties {
		switch {
		case p.Name != "options":
			return x, wire.Errorf(wire.CodeSyntax, "Unknown property '%s'", p.Name)
		case p.Map == nil:
			return x, wire.Errorf(wire.CodeSyntax, "Invalid value for property '%s'. It should be a map.", p.Name)
		}
		x.Options = p.Map
	}
	legacy := stmt.Class == nil || strings.EqualFold(*stmt.Class, "legacy_local_table")
	switch {
	case stmt.Custom && stmt.Class == nil:
		return x, wire.Configf("Unable to find custom indexer class 'legacy_local_table': omit CUSTOM, or add USING 'sai'")
	case legacy && len(stmt.Properties) > 0:
		return x, wire.Invalidf("Cannot specify options for a non-CUSTOM index")
	case x.Name != "" && !validName.MatchString(x.Name):
		return x, wire.Configf("Illegal index name %.300s", x.Name)
	case legacy:
		return x, nil
	}
	x.Class = *stmt.Class
	if !storageAttached(x.Class) {
		return x, wire.Invalidf("Index class '%.200s' is not supported by Dunlin: omit USING, or use 'sai'", x.Class)
	}
	return x, checkIndexOptions(x.Options)
}

func storageAttached(class string) bool {
	return strings.EqualFold(class, "sai") || strings.EqualFold(class, "StorageAttachedIndex") ||
		class == "org.apache.cassandra.index.sai.StorageAttachedIndex"
}

// exactMatching are the options of text analysis, with the values that switch it off. Mappers send these.
var exactMatching = map[string]string{"case_sensitive": "true", "normalize": "false", "ascii": "false"}

func checkIndexOptions(options map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(options)) {
		off, known := exactMatching[name]
		switch {
		case !known:
			return wire.Configf("Properties specified [%.200s] are not understood by StorageAttachedIndex", name)
		case !strings.EqualFold(options[name], off):
			return wire.Invalidf("Text analysis is not supported by Dunlin: set '%s' to '%s', and index a column that holds the normalized text", name, off)
		}
	}
	return nil
}

// setTarget gives an index its column and target.
func setTarget(x *schema.Index, t *schema.Table, targets []parse.IndexTarget) error {
	switch {
	case len(targets) == 0:
		return wire.Invalidf("Only CUSTOM indexes can be created without specifying a target column, and Dunlin has no such class: name a column")
	case len(targets) > 1 && x.Class == "":
		return wire.Invalidf("Only CUSTOM indexes support multiple columns, and Dunlin has no such class: create an index for each column")
	case len(targets) > 1:
		return wire.Invalidf("A storage-attached index cannot be created over multiple columns: %s, %s", targets[0].Column, targets[1].Column)
	}
	c, part := t.ColumnNamed(targets[0].Column), targets[0].Part
	if c == nil {
		return wire.Invalidf("Undefined column name %s in table %s", types.Quote(targets[0].Column), t.FullName())
	}
	if part == "" && c.Type.IsCollection() {
		part = "values"
	}
	x.Column, x.Target = c.ID, indexTargets[part]
	return checkTarget(t, c, part)
}

var indexTargets = map[string]schema.IndexTarget{
	"": schema.IndexWhole, "full": schema.IndexWhole, "values": schema.IndexValues, "keys": schema.IndexKeys, "entries": schema.IndexEntries,
}

func checkTarget(t *schema.Table, c *schema.Column, part string) error {
	frozen := c.Type.IsCollection() && !c.Type.MultiCell()
	switch {
	case c.Type.Kind == types.KindDuration:
		return wire.Invalidf("Secondary indexes are not supported on duration columns")
	case c.Type.Has(types.KindDuration):
		what := map[types.Kind]string{types.KindTuple: "tuples", types.KindUDT: "UDTs"}[c.Type.Kind]
		return wire.Invalidf("Secondary indexes are not supported on %s containing durations", cmp.Or(what, "collections"))
	case c.Role == schema.Partition && len(t.ColumnsOf(schema.Partition)) == 1:
		return wire.Invalidf("Cannot create secondary index on the only partition key column %s", c.Name)
	case frozen && part != "full":
		return wire.Invalidf("Cannot create %s() index on frozen column %[2]s. Frozen collections are immutable and must be fully indexed by using the 'full(%[2]s)' modifier", part, c.Name)
	case !frozen && part == "full":
		return wire.Invalidf("full() indexes can only be created on frozen collections")
	case !c.Type.IsCollection() && part != "":
		return wire.Invalidf("Cannot create %s() index on %s. Non-collection columns only support simple indexes", part, c.Name)
	case c.Type.Kind != types.KindMap && (part == "keys" || part == "entries"):
		return wire.Invalidf("Cannot create index on %s of column %s with non-map type", part, c.Name)
	case c.Type.Kind == types.KindUDT && c.Type.MultiCell():
		return wire.Invalidf("Cannot create index on non-frozen UDT column %s", c.Name)
	}
	return nil
}

// checkDuplicate refuses a table's last index if an earlier one of its kind has the same target.
func checkDuplicate(t *schema.Table) error {
	last := len(t.Indexes) - 1
	x := t.Indexes[last]
	for _, o := range t.Indexes[:last] {
		switch {
		case o.Column != x.Column || o.Target != x.Target || (o.Class == "") != (x.Class == ""):
		case o.Class == x.Class && maps.Equal(o.Options, x.Options):
			return wire.Invalidf("Index %s is a duplicate of existing index %s", x.Name, o.Name)
		default:
			return wire.Invalidf("Cannot create more than one storage-attached index on the same column: %s", t.Column(x.Column).Name)
		}
	}
	return nil
}

// dropIndex needs the right to define the index's table. If this node knows of no such index, a
// later catalog may have one on any table: then it needs that right on the keyspace.
func (p *planner) dropIndex(stmt *parse.DropIndex) schema.Change {
	keyspace, name := cmp.Or(stmt.Index.Keyspace, p.keyspace), stmt.Index.Name
	known := p.tableWithIndex(keyspace, name)
	if known == "" {
		p.about(wire.Updated, wire.TargetKeyspace, parse.Name{Keyspace: keyspace})
	} else {
		p.about(wire.Updated, wire.TargetTable, parse.Name{Keyspace: keyspace, Name: known})
	}
	p.Did = fmt.Sprintf("dropped index %.200s.%.200s", keyspace, name)
	return func(s schema.Schema) (schema.Schema, error) {
		t := s.TableWithIndex(keyspace, name)
		switch {
		case t == nil:
			return s, unless(stmt.IfExists, wire.Invalidf("Index '%s.%s' doesn't exist'", keyspace, name)) // the quote is Cassandra's
		case known != "" && t.Name != known:
			return s, wire.Invalidf("Index '%s.%s' has just been created again on another table: check it, and repeat the statement", keyspace, name)
		}
		return schema.DropIndex(keyspace, name)(s)
	}
}

// tableWithIndex returns the name of an index's table; empty if the view has no such index.
func (p *planner) tableWithIndex(keyspace, index string) string {
	for _, t := range p.view.OnlineTables() {
		if t.Keyspace == keyspace && slices.ContainsFunc(t.Indexes, func(x schema.Index) bool { return x.Name == index }) {
			return t.Name
		}
	}
	return ""
}

// indexesOn lists the indexes of a column, with commas between them.
func indexesOn(t *schema.Table, c *schema.Column) string {
	var names []string
	for _, x := range t.Indexes {
		if x.Column == c.ID {
			names = append(names, x.Name)
		}
	}
	return strings.Join(names, ", ")
}
