package define

import (
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// Changes lists the events by which a client that knows one view learns of another, however
// many versions lie between them. What was dropped comes first, keyspaces last; then what is
// new or different, keyspaces first.
func Changes(before, after *schema.View) []wire.SchemaChange {
	gone := slices.DeleteFunc(news(after, before), func(c wire.SchemaChange) bool { return c.Change != wire.Created })
	slices.Reverse(gone)
	for i := range gone {
		gone[i].Change = wire.Dropped
	}
	return append(gone, news(before, after)...)
}

// news lists what was created and updated.
func news(before, after *schema.View) (all []wire.SchemaChange) {
	note := func(created bool, target, keyspace, name string) {
		c := wire.SchemaChange{Change: wire.Updated, Target: target, Keyspace: keyspace, Name: name}
		if created {
			c.Change = wire.Created
		}
		all = append(all, c)
	}
	for _, k := range after.Keyspaces() {
		was := before.Keyspace(k.Name)
		if was == nil || was.StampHere != k.StampHere || was.NotDurable != k.NotDurable || !maps.Equal(Replication(before, was), Replication(after, &k)) {
			note(was == nil, wire.TargetKeyspace, k.Name, "")
		}
		for _, t := range after.TypesOf(k.Name) {
			if was := before.Type(k.Name, t.Name); !t.Equal(was) {
				note(was == nil, wire.TargetType, k.Name, t.Name)
			}
		}
	}
	for _, t := range after.OnlineTables() {
		was := before.TableNamed(t.Keyspace, t.Name)
		if created := was == nil || was.Identity() != t.Identity(); created || !lookAlike(was.Table, t.Table) {
			note(created, wire.TargetTable, t.Keyspace, t.Name)
		}
	}
	return all
}

// lookAlike reports whether clients see no difference, as after TRUNCATE or when windows retire.
func lookAlike(a, b *schema.Table) bool {
	sameColumn := func(a, b schema.Column) bool { return a.ID == b.ID && a.Name == b.Name && a.Type.Equal(b.Type) }
	return a == b || slices.EqualFunc(a.Columns, b.Columns, sameColumn) && slices.EqualFunc(a.Indexes, b.Indexes, schema.Index.Equal) &&
		maps.EqualFunc(Options(a), Options(b), sameOption)
}
