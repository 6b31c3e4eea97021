package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/shard"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/storage"
)

// Increment adds amounts to this replica's shards of counters, all or none of them (ADR 69). The
// group has rows of one partition, whose cells are the amounts. The result has the same rows with
// the new shards, which are stored here, and which the caller writes to the other replicas.
//
// The error is a *wire.Error. After wire.Failed the amounts may have been added, unless the disk
// is full. After any other code they have not.
func (r *Replica) Increment(ctx context.Context, from ring.NodeID, g *wire.Group) (entries []byte, err error) {
	panics.Recoverable(func() { entries, err = r.serveIncrement(ctx, from, g) }) // only a committer changes rows
	return entries, err
}

func (r *Replica) serveIncrement(ctx context.Context, from ring.NodeID, g *wire.Group) (entries []byte, err error) {
	inc, err := r.newIncrement(g.Entries)
	if err != nil {
		return nil, wire.Verdict{Code: wire.Failed, Detail: "invalid increment: " + err.Error()}.Err()
	}
	deadline, _ := ctx.Deadline()
	verdicts := make(wire.Verdicts, 1)
	a := &apply{r: r, from: from, deadline: deadline, sink: verdicts}
	a.group = wire.Group{Version: g.Version, Born: g.Born, Count: g.Count, Entries: inc.amounts}
	a.guard = func(b *storage.Batch) bool {
		inc.unreadable = inc.add(b)
		a.group.Entries = inc.shards // amounts are never stored
		return inc.unreadable == nil
	}
	a.submit()
	select {
	case v := <-verdicts:
		if inc.unreadable != nil {
			r.reads.failure("increment", inc.partition.Table, inc.partition.Token.Range(), inc.unreadable)
			v = wire.Verdict{Code: wire.Quarantined, Detail: "cannot read the counter: " + forClient(inc.unreadable)}
		}
		if v.Code != wire.OK {
			return nil, v.Err()
		}
		r.metrics.increments.Inc()
		return inc.shards, nil
	case <-ctx.Done():
		return nil, wire.Verdict{Code: wire.Failed, Detail: "the increment was not on disk in time"}.Err()
	}
}

// increment is a call of Increment. The committer has it until the group's sink is called.
type increment struct {
	r         *Replica
	partition record.Key // of the first row
	amounts   []byte     // entries
	rows      []incrementRow

	shards     []byte // entries
	unreadable error  // why nothing was added
}

// incrementRow is an entry of a request.
type incrementRow struct {
	key     []byte
	suffix  []byte
	static  bool
	amounts []record.Cell
}

// newIncrement decodes a copy of a request: the committer may outlast the call.
func (r *Replica) newIncrement(entries []byte) (*increment, error) {
	inc := &increment{r: r, amounts: bytes.Clone(entries)}
	for rest := inc.amounts; len(rest) > 0; {
		key, value, next, err := record.NextEntry(rest)
		if err != nil {
			return nil, err
		}
		k, err := record.ParseKey(key)
		if err != nil {
			return nil, err
		}
		if len(inc.rows) == 0 {
			inc.partition = k
		}
		if p := &inc.partition; k.Table != p.Table || k.Token != p.Token || !bytes.Equal(k.Partition, p.Partition) {
			return nil, errors.New("it has rows of several partitions")
		}
		row := incrementRow{key: key, suffix: k.Suffix, static: k.Space == record.SpaceHeads}
		if row.amounts, err = decodeAmounts(value, row.static); err != nil {
			return nil, err
		}
		inc.rows = append(inc.rows, row)
		rest = next
	}
	if len(inc.rows) == 0 {
		return nil, errors.New("it has no rows")
	}
	return inc, nil
}

func decodeAmounts(fragment []byte, static bool) (_ []record.Cell, err error) {
	var h record.Head
	if static {
		err = record.DecodeHead(fragment, &h)
	} else {
		err = record.DecodeRow(fragment, &h.Static)
	}
	if err != nil {
		return nil, err
	}
	for _, c := range h.Static.Cells {
		if len(c.Path) > 0 || len(c.Value) != types.Counter.Size() {
			return nil, fmt.Errorf("column %d has no amount", c.Column)
		}
	}
	return h.Static.Cells, nil
}

// add works out the new shards, on the committer's goroutine. Nothing else writes the range
// between its reads and the batch that has the result.
func (inc *increment) add(b *storage.Batch) error {
	head, err := inc.readHead(b)
	if err != nil {
		return err
	}
	path := inc.r.shardIDs.path(inc.partition.Table, inc.partition.Token.Range())
	seen := map[string]*record.Row{} // a batch may name a row twice, and its results are not staged yet
	for _, row := range inc.rows {
		stored, shadow := &head.Static, head.StaticShadow()
		if !row.static {
			shadow = head.ShadowAt(row.suffix)
			if stored = seen[string(row.key)]; stored == nil {
				if stored, err = inc.readRow(b, row.key); err != nil {
					return err
				}
			}
		}
		shards := record.Row{Cells: nextShards(stored, shadow, path, row.amounts)}
		if len(inc.rows) > 1 {
			record.MergeRow(stored, &shards)
			seen[string(row.key)] = stored
		}
		if row.static {
			inc.shards = record.AppendEntry(inc.shards, row.key, (&record.Head{Static: shards}).Append(nil))
		} else {
			inc.shards = record.AppendEntry(inc.shards, row.key, shards.Append(nil))
		}
	}
	return nil
}

func (inc *increment) readHead(b *storage.Batch) (*record.Head, error) {
	p, head := &inc.partition, new(record.Head)
	key := (&record.Shape{Table: p.Table}).AppendHeadKey(nil, p.Token, p.Partition)
	if !inc.r.Leaves.ranges[p.Token.Range()].heads.Has(p.Table, uint32(record.PartOf(p.Token))) && !inc.inGap(key) {
		return head, nil
	}
	value, err := inc.read(b, key)
	if err != nil || value == nil {
		return head, err
	}
	return head, record.DecodeHead(value, head)
}

func (inc *increment) readRow(b *storage.Batch, key []byte) (*record.Row, error) {
	row := new(record.Row)
	value, err := inc.read(b, key)
	if err != nil || value == nil {
		return row, err
	}
	return row, record.DecodeRow(value, row)
}

// read refuses a key in a damaged span: what is added there would be dropped with it.
func (inc *increment) read(b *storage.Batch, key []byte) ([]byte, error) {
	if inc.inGap(key) {
		return nil, storage.ErrGap
	}
	return b.Get(key)
}

func (inc *increment) inGap(key []byte) bool { return inc.r.Quarantine.Reads().Has(key) }

// nextShards returns the shards of a path after amounts are added to a stored row. shadow is the
// timestamp of the partition and range tombstones that cover the row.
//
// A shard keeps the timestamp at which it began. With that of each increment, a replica that has
// missed a deletion would lift its old total above the tombstone, and deleted counts would return.
func nextShards(stored *record.Row, shadow int64, path []byte, amounts []record.Cell) []record.Cell {
	if !stored.Deletion.IsZero() {
		shadow = max(shadow, stored.Deletion.Timestamp)
	}
	shards := make([]record.Cell, len(amounts))
	for i, amount := range amounts {
		var own shard.Shard
		began, deleted := int64(record.NoShadow), shadow
		for _, c := range stored.CellsOf(amount.Column) {
			switch {
			case len(c.Path) == 0: // the column's tombstone
				deleted = max(deleted, c.Timestamp)
			case bytes.Equal(c.Path, path):
				own, began = shard.Decode(c.Value), c.Timestamp
			}
		}
		if began <= deleted { // there is none, or it was deleted
			own, began = shard.Shard{}, max(amount.Timestamp, deleted+1)
		}
		own = own.Add(types.Int64(amount.Value), amount.Timestamp)
		shards[i] = record.Cell{Column: amount.Column, Path: path, Timestamp: began, Value: own.Append(nil)}
	}
	return shards
}
