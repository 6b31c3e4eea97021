package schema

import (
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/ring"
)

// BuiltinKeyspace is the name of the built-in keyspace.
const BuiltinKeyspace = "dunlin"

// The built-in tables, by Table.Identity. View.Builtin finds them.
const (
	EventsTable uint32 = 1 // dunlin.events (stream, id, type, data), windowed, append only
	KVTable     uint32 = 2 // dunlin.kv ((bucket, key), value)
)

var builtinNames = map[uint32]string{EventsTable: "events", KVTable: "kv"}

func (t *Table) builtin() bool {
	return t.Keyspace == BuiltinKeyspace && builtinNames[t.Identity()] == t.Name
}

// HasContentTypes reports whether the cells of column KVValue hold a Content-Type beside the
// value: in dunlin.kv, and in its copies under other names.
func (t *Table) HasContentTypes() bool {
	return t.ContentTypes || t.Keyspace == BuiltinKeyspace && t.Name == builtinNames[KVTable]
}

func (t *Table) refuseBuiltin(why string) error {
	return fmt.Errorf("schema: table %s is built in: %s", t.FullName(), why)
}

// The columns of the built-in tables that rows have cells of.
const (
	EventsType uint16 = 3
	EventsData uint16 = 4
	KVValue    uint16 = 3 // with its Content-Type
)

// EventsWindow is the default and the largest width of the windows of dunlin.events. A cluster
// chooses its width at bootstrap, so read the width from the table.
const EventsWindow = 7 * 24 * time.Hour

// Builtin is the schema of a new cluster: the keyspace dunlin with its events
// and key-value tables, placed by zones in one datacenter.
func Builtin(replicationFactor int, datacenter string) Schema {
	return Schema{
		Keyspaces: []Keyspace{{
			Name:        BuiltinKeyspace,
			Replication: ring.Placement{Strategy: ring.NetworkTopologyStrategy, Factors: map[string]int{datacenter: replicationFactor}},
		}},
		Tables: []*Table{
			{
				ID: EventsTable, Keyspace: BuiltinKeyspace, Name: "events", Window: Seconds(EventsWindow), AppendOnly: true, NextColumn: 5,
				Columns: []Column{
					{ID: 1, Name: "stream", Type: types.Text, Role: Partition},
					{ID: 2, Name: "id", Type: types.TimeUUID, Role: Clustering},
					{ID: EventsType, Name: "type", Type: types.Text, Role: Regular},
					{ID: EventsData, Name: "data", Type: types.Text, Role: Regular},
				},
			},
			{
				ID: KVTable, Keyspace: BuiltinKeyspace, Name: "kv", NextColumn: 4,
				Columns: []Column{
					{ID: 1, Name: "bucket", Type: types.Text, Role: Partition, Position: 0},
					{ID: 2, Name: "key", Type: types.Text, Role: Partition, Position: 1},
					{ID: KVValue, Name: "value", Type: types.Blob, Role: Regular},
				},
			},
		},
		NextTable: 3,
	}
}
