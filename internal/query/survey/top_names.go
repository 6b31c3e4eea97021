package survey

import (
	"fmt"
	"strings"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// literalBytes limits a value in a condition. The literal of a key can be far longer than the key.
const literalBytes = 1 << 10

// describe names a partition as its users do.
func describe(t *schema.TableView, w wire.Weight) client.TopPartition {
	p := client.TopPartition{Table: t.FullName(), Count: w.Rows, Bytes: w.Bytes}
	columns := t.ColumnsOf(schema.Partition)
	values, ok := keyValues(columns, w.Partition)
	builtin := t.Keyspace == schema.BuiltinKeyspace
	switch {
	case builtin && t.Name == "events" && len(w.Partition) > 0:
		p.Stream = string(w.Partition)
	case !ok:
		p.Where = shorten(fmt.Appendf(nil, "0x%x", w.Partition))
	case builtin && t.Name == "kv" && len(values[0]) > 0 && len(values[1]) > 0: // CQL allows empty ones
		p.Bucket, p.Key = string(values[0]), string(values[1])
	default:
		p.Where = condition(columns, values)
	}
	return p
}

// keyValues splits a partition key. It fails if the key does not fit the columns.
func keyValues(columns []*schema.Column, key []byte) (values [][]byte, ok bool) {
	values = [][]byte{key}
	if len(columns) > 1 {
		values, _ = record.DecodeCompositeKey(key) // a malformed key has no values
	}
	if len(values) != len(columns) {
		return nil, false
	}
	for i, c := range columns {
		if c.Type.Check(values[i]) != nil {
			return nil, false
		}
	}
	return values, true
}

// condition writes the WHERE clause that selects a partition.
func condition(columns []*schema.Column, values [][]byte) string {
	terms := make([]string, len(columns))
	for i, c := range columns {
		terms[i] = types.Quote(c.Name) + " = " + shorten(c.Type.AppendLiteral(nil, values[i]))
	}
	return strings.Join(terms, " AND ")
}

func shorten(literal []byte) string {
	if len(literal) <= literalBytes {
		return string(literal)
	}
	return strings.ToValidUTF8(string(literal[:literalBytes]), "") + "…"
}
