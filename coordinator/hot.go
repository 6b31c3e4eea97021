package coordinator

import (
	"context"
	"hash/maphash"
	"math"
	"math/rand/v2"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

var shardSeed = maphash.MakeSeed()

// samplePartition may count a client's read in Env.Reads. A read without a result counts too, since
// the reads of an overloaded partition are those that fail.
func (c *Coordinator) samplePartition(ctx context.Context, req *ReadRequest, result *ReadResult) {
	if c.env.Reads == nil {
		return
	}
	shard := c.env.Reads.Shard(int(maphash.Bytes(shardSeed, req.Partition) & math.MaxInt32))
	if !shard.Wants(req.Table.ID, rand.Uint32()) || conc.Task(ctx) != "" {
		return
	}
	bytes := 0
	if result != nil {
		bytes = RowBytes(result.Rows)
	}
	shard.AddSample(req.Table.ID, req.Partition, bytes)
}

// RowBytes is the size of the clustering keys and the cells of some rows.
func RowBytes(rows []Row) (bytes int) {
	for i := range rows {
		bytes += len(rows[i].Suffix)
		cells := rows[i].Row.Cells
		for j := range cells {
			bytes += len(cells[j].Path) + len(cells[j].Value)
		}
	}
	return bytes
}
