package rowchunk

import (
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/shard"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// A record has a counter as one cell, with its sum and the time of its last increment. Shards are
// left behind: their ids belong to running replicas, which would go on counting in them.

// restoredShard is the id of the shard that takes a restored sum. No replica has an id of its
// length. It is always the same, so a record that is written twice counts once.
var restoredShard = []byte{0}

func isCounter(c *schema.Column) bool { return c != nil && c.Type.Kind == types.KindCounter }

// exportCounter converts the visible cells of a counter.
func exportCounter(shards []record.Cell) Cell {
	var sum shard.Shard
	for i := range shards {
		sum = sum.Plus(shard.Decode(shards[i].Value))
	}
	return Cell{Column: shards[0].Column, Stamp: Stamp{Timestamp: sum.Updated}, Value: types.FromInt64(types.Counter, sum.Total)}
}

func importCounter(from *Cell) record.Cell {
	sum := shard.Shard{Updated: from.Timestamp, Total: types.Int64(from.Value)}
	return record.Cell{Column: from.Column, Path: restoredShard, Timestamp: from.Timestamp, Value: sum.Append(nil)}
}
