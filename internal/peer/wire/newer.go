package wire

import (
	"encoding/binary"
	"iter"

	"github.com/cespare/xxhash/v2"

	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// Newer is the part of an acknowledgement that names the rows of a Group for which the replica holds a newer
// timestamp (ADR 99). It is kept in its encoding, for each row: id u64 | timestamp i64.
type Newer string

// RowID names a row of a group, by a hash of its key. A collision only costs a needless second round.
type RowID uint64

// AllRows stands for every row of the group.
const AllRows RowID = 0

const (
	newerSize = 16
	// newerRowsMax is more rows than a group has, unless it is one large mutation.
	newerRowsMax = 4096
)

// RowIDOf returns the id of the row with a storage key.
func RowIDOf(key []byte) RowID { return RowID(xxhash.Sum64(key)) }

// NewerOf encodes timestamps by row. Of too many rows it keeps the greatest timestamp, for AllRows.
func NewerOf(rows map[RowID]hlc.Timestamp) Newer {
	if len(rows) > newerRowsMax {
		var greatest hlc.Timestamp
		for _, timestamp := range rows {
			greatest = max(greatest, timestamp)
		}
		rows = map[RowID]hlc.Timestamp{AllRows: greatest}
	}
	b := make([]byte, 0, newerSize*len(rows))
	for id, timestamp := range rows {
		b = binary.BigEndian.AppendUint64(b, uint64(id))
		b = binary.BigEndian.AppendUint64(b, uint64(timestamp))
	}
	return Newer(b)
}

// DecodeNewer checks the payload of an acknowledgement, and copies it.
func DecodeNewer(b []byte) (Newer, error) {
	if len(b) == 0 || len(b)%newerSize != 0 || len(b) > newerSize*newerRowsMax {
		return "", ErrPayload
	}
	return Newer(b), nil
}

// All yields each row with its newer timestamp.
func (n Newer) All() iter.Seq2[RowID, hlc.Timestamp] {
	return func(yield func(RowID, hlc.Timestamp) bool) {
		for rest := []byte(n); len(rest) >= newerSize; rest = rest[newerSize:] {
			if !yield(RowID(binary.BigEndian.Uint64(rest)), hlc.Timestamp(binary.BigEndian.Uint64(rest[8:]))) {
				return
			}
		}
	}
}
