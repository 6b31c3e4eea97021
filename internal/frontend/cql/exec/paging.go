package exec

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/dunlindb/dunlin/internal/frontend/cql/plan"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/record"
)

// A paging state is
//
//	version | rows given | of them in this partition | partition key, suffix | checksum
//
// The checksum also covers the table and the order of its rows: the position is good for every statement
// that has the same two.
// It is no secret: a position that a client makes up can only leave out rows of those that the
// statement may read.
const pagingVersion = 2

func pagingSum(state []byte, b *bound) uint32 {
	scope := []byte(b.Select.Table.FullName() + b.Select.Order())
	return crc32.Update(crc32.Update(b.Select.Table.Identity(), crc32.IEEETable, scope), crc32.IEEETable, state)
}

func encodePaging(at plan.Position, b *bound) []byte {
	state := []byte{pagingVersion}
	state = binary.BigEndian.AppendUint64(state, uint64(at.Given))
	state = binary.BigEndian.AppendUint64(state, uint64(at.Taken))
	state = record.AppendEntry(state, at.Partition, at.Suffix)
	return binary.BigEndian.AppendUint32(state, pagingSum(state, b))
}

// A protocol error makes drivers close the connection, which fails all other requests on it. As
// in Cassandra, it is only for bytes that are no paging state at all.
var (
	errPagingMalformed = wire.Protocolf("Invalid value for the paging state")
	errPagingForeign   = wire.Invalidf("Invalid value for the paging state: it belongs to a different statement: start again without it")
)

// decodePaging reads a state, which the position aliases. An empty one is the beginning.
func decodePaging(state []byte, b *bound) (at plan.Position, err error) {
	const head, rowsMax = 1 + 8 + 8, 1 << 60
	if len(state) == 0 {
		return at, nil
	}
	end := len(state) - crc32.Size
	if end < head || state[0] != pagingVersion {
		return at, errPagingMalformed
	}
	partition, suffix, rest, err := record.NextEntry(state[head:end])
	if err != nil || len(rest) > 0 {
		return at, errPagingMalformed
	}
	given, taken := binary.BigEndian.Uint64(state[1:]), binary.BigEndian.Uint64(state[9:])
	if binary.BigEndian.Uint32(state[end:]) != pagingSum(state[:end], b) || given > rowsMax || taken > given ||
		len(partition) == 0 || len(partition) > record.PartitionMax || len(suffix) > largeBytes {
		return at, errPagingForeign
	}
	if len(suffix) == 0 {
		suffix = nil
	}
	return plan.Position{Partition: partition, Suffix: suffix, Given: int(given), Taken: int(taken)}, nil
}
