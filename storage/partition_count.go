package storage

import (
	"bytes"
	"errors"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// The limits of a count. So many partitions give their density to some 6 %.
const (
	countedPartitions = 256
	countedRows       = 16 // of each
	countedBytes      = 4 << 20
)

// PartitionCount describes the first partitions of a table. Tokens are hashes, so these are a fair sample.
type PartitionCount struct {
	Partitions int
	Bytes      int         // of their first rows
	Until      token.Token // how far it came
}

// CountPartitions counts the first partitions of a table, or of one window if it has windows. Deleted
// rows count until they are purged.
func (e *Engine) CountPartitions(shape *record.Shape, window uint32) (found PartitionCount, err error) {
	lower := record.AppendSpacePrefix(nil, shape.Table, shape.Space())
	upper := record.AppendSpacePrefix(nil, shape.Table, shape.Space()+1)
	if shape.Window > 0 {
		lower = record.AppendWindowPrefix(nil, shape.Table, window)
	}
	c, err := e.Cursor(lower, upper)
	if err != nil {
		return found, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	var prefix []byte
	for more := c.Seek(lower); more && bytes.HasPrefix(c.Key(), lower); more = c.Seek(append(prefix, partitionEnd)) {
		k, err := record.ParseKey(c.Key())
		if err != nil || found.Partitions == countedPartitions || found.Bytes >= countedBytes {
			found.Until = k.Token
			return found, err
		}
		found.Partitions++
		prefix = shape.AppendPartitionPrefix(prefix[:0], window, k.Token, k.Partition)
		for rows := 0; more && rows < countedRows && bytes.HasPrefix(c.Key(), prefix); rows, more = rows+1, c.Next() {
			value, err := c.Value()
			if err != nil {
				return found, err
			}
			found.Bytes += len(c.Key()) + len(value)
		}
	}
	found.Until = token.Max
	return found, c.Err()
}
