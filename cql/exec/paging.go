package exec

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/dunlindb/dunlin/cql/plan"
	"github.com/dunlindb/dunlin/cql/wire"
	"github.com/dunlindb/dunlin/record"
)

// A paging state is
//
//	version | rows given | of them in this partition | partition key, suffix | checksum
//
// The checksum covers the statement's id and its table too. It is no secret: a position that a
// client makes up can only leave out rows of those that the statement may read.
const pagingVersion = 1

func pagingSum(state []byte, of id, table uint32) uint32 {
	return crc32.Update(crc32.Update(table, crc32.IEEETable, of[:]), crc32.IEEETable, state)
}

func encodePaging(at plan.Position, of id, table uint32) []byte {
	state := binary.BigEndian.AppendUint64([]byte{pagingVersion}, uint64(at.Given))
	state = binary.BigEndian.AppendUint64(state, uint64(at.Taken))
	state = record.AppendEntry(state, at.Partition, at.Suffix)
	return binary.BigEndian.AppendUint32(state, pagingSum(state, of, table))
}

var errPaging = wire.Protocolf("Invalid value for the paging state: it is not of this statement")

// decodePaging reads a state, which the position aliases. An empty one is the beginning.
func decodePaging(state []byte, of id, table uint32) (at plan.Position, err error) {
	const head, rowsMax = 1 + 8 + 8, 1 << 60
	if len(state) == 0 {
		return at, nil
	}
	end := len(state) - crc32.Size
	if end < head || state[0] != pagingVersion || binary.BigEndian.Uint32(state[end:]) != pagingSum(state[:end], of, table) {
		return at, errPaging
	}
	given, taken := binary.BigEndian.Uint64(state[1:]), binary.BigEndian.Uint64(state[9:])
	partition, suffix, rest, err := record.NextEntry(state[head:end])
	if err != nil || len(rest) > 0 || given > rowsMax || taken > given ||
		len(partition) == 0 || len(partition) > record.PartitionMax || len(suffix) > largeBytes {
		return at, errPaging
	}
	if len(suffix) == 0 {
		suffix = nil
	}
	return plan.Position{Partition: partition, Suffix: suffix, Given: int(given), Taken: int(taken)}, nil
}
