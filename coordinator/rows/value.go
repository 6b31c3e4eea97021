package rows

import (
	"encoding/binary"
	"errors"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// EncodeValue makes the cell of dunlin.kv: the length of the Content-Type, the
// Content-Type, and the data. They are one cell because cells are merged one by one: of
// two writes with one timestamp, the data of one could stay with the type of the other.
func EncodeValue(media string, data []byte) []byte {
	cell := make([]byte, 0, binary.MaxVarintLen16+len(media)+len(data))
	cell = binary.AppendUvarint(cell, uint64(len(media)))
	return append(append(cell, media...), data...)
}

// Value reads a row of dunlin.kv; it aliases the row.
func Value(r *record.Row) (media string, data []byte, err error) {
	cell := Cell(r, schema.KVValue)
	length, n := binary.Uvarint(cell)
	if n <= 0 || length > uint64(len(cell)-n) {
		return "", nil, errors.New("rows: a value of dunlin.kv cannot be read")
	}
	end := n + int(length)
	return string(cell[n:end]), cell[end:], nil
}
