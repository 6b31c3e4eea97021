package replica

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// shardIDs name this replica's shards of counters, by range. 0: the next increment draws a new one.
//
// A replica adds to the total that it has stored, and the result replaces that shard everywhere.
// So it may use an id only while it is sure to have every total that it ever wrote under it. The
// id ends with anything that could take one away:
//
//   - Rows of the range are removed, after a move or after damage: see forget.
//   - The process does not stop cleanly. It may have lost the end of its log, or the directory may
//     be a snapshot of a running node. So the ids are on disk only while the node is stopped.
//   - The log is damaged while the node is stopped. Recovery may take that for a torn write, and
//     silently drop all that follows: see stopMarkKey.
//   - The directory is restored into another cluster, whose other replicas may be of a later time.
//
// A new id is always safe. It costs each counter that is incremented afterwards one more shard.
type shardIDs [token.Ranges]atomic.Uint64

const (
	// shardIDsKey has, in the meta store, the cluster's id, the stop's mark, and eight bytes for each range.
	shardIDsKey = "replica/shard-ids"
	// stopMarkKey has, in the row store, the random mark of the last clean stop. It follows all totals
	// in their log, so whatever takes back one of them takes back the mark.
	stopMarkKey = "\x00\x00\x00\x00stop mark"
)

// path returns the path of this replica's shards in a range of a table. Tables differ in it
// because a restore may copy rows from one into another.
func (s *shardIDs) path(table uint32, id token.RangeID) []byte {
	current := s[id].Load()
	for current == 0 {
		var random [8]byte
		_, _ = rand.Read(random[:]) // it never fails
		s[id].CompareAndSwap(0, binary.BigEndian.Uint64(random[:]))
		current = s[id].Load()
	}
	return binary.BigEndian.AppendUint64(nil, current+uint64(table))
}

// forget ends the id of a range of which rows are about to be removed. Until they are gone, no
// increment may reach them.
func (s *shardIDs) forget(id token.RangeID) { s[id].Store(0) }

// load takes over the ids of a clean stop, and removes them from the disk. v may be nil.
func (s *shardIDs) load(engine *storage.Engine, v *schema.View) error {
	meta := engine.Meta()
	stored, found, err := meta.Get(shardIDsKey)
	if err != nil || !found {
		return err
	}
	if err := meta.Set(shardIDsKey, nil); err != nil {
		return err
	}
	if v == nil {
		return nil
	}
	mark, _ := engine.Get([]byte(stopMarkKey)) // one that cannot be read is as good as none
	ids, intact := bytes.CutPrefix(stored, slices.Concat(v.Cluster[:], mark))
	if !intact || len(ids) != 8*len(s) {
		return nil
	}
	for i := range s {
		s[i].Store(binary.BigEndian.Uint64(ids[8*i:]))
	}
	return nil
}

// saveTimeout is how long a stopping node waits for its disk in order to keep its ids.
const saveTimeout = 2 * time.Second

// save leaves the ids to the next start. An increment that comes later gets a new one.
func (s *shardIDs) save(engine *storage.Engine, leaves *Leaves, view *schema.View) error {
	var ids []byte
	used := false
	for i := range s {
		id := s[i].Swap(0)
		ids = binary.BigEndian.AppendUint64(ids, id)
		used = used || id != 0
	}
	if !used || view == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), saveTimeout)
	defer cancel()
	for c := range engine.Committers() {
		if err := engine.Between(ctx, c, func() error { return nil }); err != nil {
			return fmt.Errorf("wait for the last increments: %w", err)
		}
	}
	mark := []byte(rand.Text())
	err := leaves.stage(ctx, 0, func(b *storage.Batch, _ *leafTracker) {
		b.Set([]byte(stopMarkKey), mark)
		b.Sync()
	})
	if err != nil {
		return fmt.Errorf("sync the totals: %w", err)
	}
	return engine.Meta().Set(shardIDsKey, slices.Concat(view.Cluster[:], mark, ids))
}
