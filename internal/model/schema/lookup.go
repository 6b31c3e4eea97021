package schema

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/model/types"
)

// Keyspace finds a keyspace by name; nil if there is none, or it is offline.
func (v *View) Keyspace(name string) *Keyspace {
	if i, ok := v.keyspaces[name]; ok && !v.schema.Keyspaces[i].Offline() {
		return &v.schema.Keyspaces[i]
	}
	return nil
}

// Keyspaces returns the keyspaces that clients see, the oldest first. The slice must not be changed.
func (v *View) Keyspaces() []Keyspace {
	all := v.schema.Keyspaces
	offline := func(k Keyspace) bool { return k.Offline() }
	if !slices.ContainsFunc(all, offline) {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), offline)
}

// Type finds a user-defined type, not frozen; nil if there is none.
func (v *View) Type(keyspace, name string) *types.Type { return v.schema.Type(keyspace, name) }

// TypesOf returns the user-defined types of a keyspace by name. The slice must not be changed.
func (v *View) TypesOf(keyspace string) []*types.Type { return v.schema.TypesOf(keyspace) }

// Builtin finds EventsTable or KVTable, which have other ids once they were truncated; nil if
// there is none.
func (v *View) Builtin(identity uint32) *TableView {
	if t := v.Table(identity); t != nil && t.Offline == nil && t.Identity() == identity {
		return t
	}
	return v.TableNamed(BuiltinKeyspace, builtinNames[identity])
}

// NextTable is the id that the next new table gets.
func (v *View) NextTable() uint32 { return v.schema.NextTable }

// TableUUID is the id of a table that clients see. It is the same on all nodes, for the table's
// whole life.
func (v *View) TableUUID(t *Table) uuid.UUID {
	return uuid.NewSHA1(v.Cluster, binary.BigEndian.AppendUint32(nil, t.Identity()))
}

// SchemaVersion is a hash of the schema: nodes that have the same keyspaces, types and tables
// have the same. It is worked out once, when it is first asked for.
func (v *View) SchemaVersion() uuid.UUID { return v.schemaVersion() }

// hashSchema need not look into tables: within a generation of the catalog, an id and the
// version that changed it last stand for all of one.
func (v *View) hashSchema() uuid.UUID {
	b := binary.BigEndian.AppendUint64(nil, v.Version.Generation)
	for _, k := range v.Keyspaces() {
		b = fmt.Appendln(b, k.Name, k.Replication, k.Replication.After(), k.StampHere, k.NotDurable)
	}
	for _, t := range v.schema.Types {
		b = fmt.Appendf(b, "%s %q %q %q\n", t.Keyspace, t.Name, t.Fields, t.Of)
	}
	for _, t := range v.OnlineTables() {
		b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(b, t.ID), t.ChangedAt)
	}
	return uuid.NewSHA1(v.Cluster, b)
}
