package wire

import (
	"slices"

	"github.com/dunlindb/dunlin/internal/model/types"
)

// Kinds of results.
const (
	resultVoid = 1 + iota
	resultRows
	resultSetKeyspace
	resultPrepared
	resultSchemaChange
)

// Flags of metadata.
const (
	oneTable = 1 << iota
	morePages
	noMetadata
	metadataChanged
)

func (k SetKeyspace) appendTo(b []byte, _ int) []byte {
	return appendString(appendInt(b, resultSetKeyspace), string(k))
}

func (c *SchemaChange) appendTo(b []byte, _ int) []byte {
	return c.appendChange(appendInt(b, resultSchemaChange))
}

func (r *Rows) appendTo(b []byte, version int) []byte {
	b = appendInt(r.appendMetadata(appendInt(b, resultRows), version), r.Len())
	size := 0
	for _, v := range r.Values {
		size += 4 + len(v)
	}
	b = slices.Grow(b, size)
	for _, v := range r.Values {
		b = appendBytes(b, v)
	}
	return b
}

func (r *Rows) appendMetadata(b []byte, version int) []byte {
	flags := noMetadata
	if !r.NoMetadata || r.NewMetadataID != nil {
		flags = tableFlag(r.Columns)
	}
	if r.PagingState != nil {
		flags |= morePages
	}
	if r.NewMetadataID != nil && version >= V5 {
		flags |= metadataChanged
	}
	b = appendInt(appendInt(b, flags), len(r.Columns))
	if flags&morePages != 0 {
		b = appendBytes(b, r.PagingState)
	}
	if flags&metadataChanged != 0 {
		b = appendShortBytes(b, r.NewMetadataID)
	}
	if flags&noMetadata != 0 {
		return b
	}
	return appendColumns(b, r.Columns, flags, version)
}

func (p *Prepared) appendTo(b []byte, version int) []byte {
	b = appendShortBytes(appendInt(b, resultPrepared), p.ID)
	if version >= V5 {
		b = appendShortBytes(b, p.MetadataID)
	}
	flags := tableFlag(p.Markers)
	b = appendInt(appendInt(b, flags), len(p.Markers))
	if version >= V4 {
		b = appendInt(b, len(p.PartitionKey))
		for _, marker := range p.PartitionKey {
			b = appendShort(b, int(marker))
		}
	}
	result := Rows{Columns: p.Columns, NoMetadata: len(p.Columns) == 0}
	return result.appendMetadata(appendColumns(b, p.Markers, flags, version), version)
}

// tableFlag is oneTable if all columns are of the same.
func tableFlag(columns []Column) int {
	differs := func(c Column) bool { return c.Keyspace != columns[0].Keyspace || c.Table != columns[0].Table }
	if len(columns) == 0 || slices.ContainsFunc(columns, differs) {
		return 0
	}
	return oneTable
}

func appendColumns(b []byte, columns []Column, flags, version int) []byte {
	for i, c := range columns {
		if i == 0 || flags&oneTable == 0 {
			b = appendString(appendString(b, c.Keyspace), c.Table)
		}
		b = appendType(appendString(b, c.Name), c.Type, version)
	}
	return b
}

// typeIDs are the protocol's numbers of types.
var typeIDs = [...]uint16{
	types.KindASCII: 0x01, types.KindBigint: 0x02, types.KindBlob: 0x03, types.KindBoolean: 0x04,
	types.KindDecimal: 0x06, types.KindDouble: 0x07, types.KindFloat: 0x08, types.KindInt: 0x09,
	types.KindTimestamp: 0x0B, types.KindUUID: 0x0C, types.KindText: 0x0D, types.KindVarint: 0x0E,
	types.KindTimeUUID: 0x0F, types.KindInet: 0x10, types.KindDate: 0x11, types.KindTime: 0x12,
	types.KindSmallint: 0x13, types.KindTinyint: 0x14, types.KindDuration: 0x15, types.KindCounter: 0x05,
	types.KindList: 0x20, types.KindMap: 0x21, types.KindSet: 0x22, types.KindUDT: 0x30, types.KindTuple: 0x31,
}

// customType is the number of a type that is named by Cassandra's class.
const customType = 0

// laterTypes got their numbers in some version of the protocol. Before that they are custom types.
var laterTypes = [len(typeIDs)]struct {
	since int
	class string
}{
	types.KindDate:     {V4, "org.apache.cassandra.db.marshal.SimpleDateType"},
	types.KindTime:     {V4, "org.apache.cassandra.db.marshal.TimeType"},
	types.KindSmallint: {V4, "org.apache.cassandra.db.marshal.ShortType"},
	types.KindTinyint:  {V4, "org.apache.cassandra.db.marshal.ByteType"},
	types.KindDuration: {V5, "org.apache.cassandra.db.marshal.DurationType"},
}

func appendType(b []byte, t *types.Type, version int) []byte {
	if later := &laterTypes[t.Kind]; version < later.since {
		return appendString(appendShort(b, customType), later.class)
	}
	b = appendShort(b, int(typeIDs[t.Kind]))
	switch t.Kind {
	case types.KindUDT:
		b = appendShort(appendString(appendString(b, t.Keyspace), t.Name), len(t.Of))
	case types.KindTuple:
		b = appendShort(b, len(t.Of))
	}
	for i, part := range t.Of {
		if t.Kind == types.KindUDT {
			b = appendString(b, t.Fields[i])
		}
		b = appendType(b, part, version)
	}
	return b
}
