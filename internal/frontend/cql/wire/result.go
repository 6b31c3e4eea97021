package wire

import "github.com/dunlindb/dunlin/internal/model/types"

// Result is what a statement gives: *Rows, *Prepared, SetKeyspace or
// *SchemaChange. A nil Result is VOID.
type Result interface {
	appendTo(b []byte, version int) []byte
}

// Column describes a column of a result, or a marker of a statement.
type Column struct {
	Keyspace, Table, Name string
	Type                  *types.Type
}

// Rows is one page of rows.
type Rows struct {
	Columns       []Column // also with NoMetadata
	Values        [][]byte // row after row; nil is null
	PagingState   []byte   // nil on the last page
	NoMetadata    bool     // the client knows the columns
	NewMetadataID []byte   // version 5: it knows other columns than these, which are sent in any case
}

// Len is the number of rows.
func (r *Rows) Len() int { return len(r.Values) / max(len(r.Columns), 1) }

// Row returns the values of row i.
func (r *Rows) Row(i int) [][]byte { return r.Values[i*len(r.Columns) : (i+1)*len(r.Columns)] }

// Prepared answers a PREPARE.
type Prepared struct {
	ID           []byte
	MetadataID   []byte // version 5: a hash of Columns
	Markers      []Column
	PartitionKey []uint16 // the marker of each column of the partition key; empty unless all have one
	Columns      []Column // of the result
}

// SetKeyspace answers a USE with the keyspace's name.
type SetKeyspace string

// SchemaChange answers a definition, and is the event that tells of it.
type SchemaChange struct {
	Change   string // Created, Updated or Dropped
	Target   string // TargetKeyspace, TargetTable or TargetType
	Keyspace string
	Name     string // of the table or type
}

// What a SchemaChange has done, and to what.
const (
	Created = "CREATED"
	Updated = "UPDATED"
	Dropped = "DROPPED"

	TargetKeyspace = "KEYSPACE"
	TargetTable    = "TABLE"
	TargetType     = "TYPE"
)
