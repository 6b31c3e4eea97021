package storage

import "github.com/cockroachdb/pebble/v2"

// insertBytesMax is how many bytes of inserted keys a Batch holds before it applies them.
const insertBytesMax = 256 << 10

// Insert stores a key without a value that is not a row, such as an entry of a secondary index.
//
// Such keys can be many times as large as the item that stages them, and the queue's limit does not
// count them. So they do not wait in the batch until it is synced, but go to the memtable ahead of
// it, a few at a time. The log keeps that order, so no other write of the batch is durable without
// them. They may be stored although the batch fails, and its deletions come after them.
func (b *Batch) Insert(key []byte) {
	if b.inserts == nil {
		b.inserts = b.store.rows.NewBatch()
	}
	b.keep(b.inserts.Set(key, nil, nil))
	b.inserted += len(key)
	if b.inserts.Len() >= insertBytesMax {
		b.applyInserts()
	}
}

// applyInserts applies the keys that Insert holds, or drops them if the batch has failed.
func (b *Batch) applyInserts() {
	if b.inserts == nil {
		return
	}
	if b.failed == nil {
		b.store.unflushed.written.Add(uint64(b.inserts.Count()))
		b.store.Disk.wrote(b.inserts.Len())
		b.keep(b.store.rows.Apply(b.inserts, pebble.NoSync))
	}
	_ = b.inserts.Close() // closing only returns it to its pool
	b.inserts = nil
}
