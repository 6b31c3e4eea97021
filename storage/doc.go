// Package storage is the storage engine: LSM stores with group commit. Only it and
// its internal packages use Pebble.
//
// An Engine has three stores under one directory: rows, hints (whose churn must not
// sit among the rows), and meta (identity, catalog, Paxos state; always synced).
// All carry one store id, so that a directory put together from two is refused;
// each start counts the boot number up.
//
// Writes go through committers. Every range has one committer (range id mod K),
// which is the only goroutine that writes the range's rows: it drains its queue
// into one batch, commits that, and answers when the disk has synced it. Many writes
// share one fsync, and whatever must not race with writes of a range (adopting a
// catalog version, opening a snapshot, removing a window) runs between two batches.
// While cores are short a committer lingers before its next batch, so that more writes join it.
//
// The Engine itself opens, commits, reads and removes rows. Its exported fields do the rest:
//
//   - Disk measures free space, and refuses writes that would use up the reserve.
//   - Allowance accounts for the memory that the block cache gives up.
//   - Estimator estimates the sizes of tables, windows and partitions.
//   - Repairer finds damaged blocks, and removes them.
//   - Sealed gives out the sums and packs of sealed runs, and takes in packs.
//   - Format raises the directory's version.
//
// None of these parts holds the Engine, but Repairer is given three of its methods, which change the store in
// step with the committers. The parts share the Engine's gate: a call that may touch a store enters the
// gate first, and Close waits until all such calls have left.
//
// Package pebblefs has the file systems below Pebble, and all that Dunlin assumes about Pebble.
//
// # Where a row lies
//
// A row can lie in six places, and in several at once. A read merges what all of them have, in any order,
// so a duplicate is harmless. Callers see the same keys everywhere, so rows are read and written only
// through Engine.runs. The reclaimer, Wipe and the search for damage deal in Pebble's physical keys.
//
//	             +--> 1 ordinary key
//	a committer -+--> 2 keyed generation ---------------------------------+
//	             +--> 3 buffer --evict--> 4 kept log + 5 pointer block ---+--seal--> 6 pack
//	             +--> 6 pack of the open run, if the row came in a Block
//
// Take an event. Its committer writes it to Pebble's log, in one record with the other writes of its
// Batch. That record's sync makes it durable, wherever it goes from there. With Periodic durability the
// event is acknowledged before that sync, and with a sloppy quorum a copy may lie in another node's store of
// hints. Package runs explains generations, seals and packs. The event usually goes to a
// buffer (ADR 88), and to a keyed generation (ADR 59) if, for example, both buffers are full.
//
// Many events of one stream come as a Block, which their coordinator has packed. Its pack is a key of the Batch,
// and so is durable with the same sync. A block that Batch.AddBlock refuses is decoded, and stored as rows.
//
// An erasure has two steps. A Batch removes the row from all places in one atomic write, and Wipe then
// waits until no file has its bytes. A repair has three: Repairer.FindDamage names the keys in doubt,
// DropDamage removes what cannot be read from one place, and anti-entropy fetches the rows from other replicas.
//
// 1. An ordinary key is a key of Pebble. It holds a row of a table without windows, a partition's head,
// a bulk row, or any row from before sealing began. Such a row never moves on.
//   - Read: Pebble's iterator, whose merger joins the fragments.
//   - Erasure: a deletion hides the key. Wipe compacts its files, and waits until the old logs are gone.
//   - Repair: the damaged blocks are dropped. What other files have between the same keys stays.
//   - Crash: the row is in a table file, or Pebble replays it from a live log.
//
// 2. A keyed generation has the row as a key of Pebble too, under the generation's prefix.
//   - Read: another iterator over that prefix, at the same moment.
//   - Erasure, repair and crash: as for an ordinary key. A start finds the generation by its keys.
//
// 3. A buffer is a copy in memory of rows that are LogData in the log. Pebble has one key for each commit.
//   - Read: from memory.
//   - Erasure: the buffer hides the row, and a key records the removal. Wipe has the buffer evicted and sealed.
//   - Repair: none is needed while the node runs. An eviction that cannot read the log uses the copy.
//   - Crash: the start copies the commits that have keys from the logs into a new buffer. If a log lacks
//     one, the start is refused until an operator accepts that log.
//
// 4. A kept log is a log that Pebble has flushed, and that logfile.Keeper saves for the rows in it.
//   - Read: one pread at the row's pointer, which has the row's checksum.
//   - Erasure: a log is never edited. Wipe has all generations sealed that need it, and waits for its deletion.
//   - Repair: the keys of the row's pointer block are in doubt, and only the pointers of unreadable rows go.
//   - Crash: the row stays where it is. All logs are held until the start knows which ones it needs.
//
// 5. A pointer block is a value of Pebble with the pointers of consecutive rows. It holds a row itself
// where a pointer would not pay, as after a crash.
//   - Read: a seek finds the block, whose key is that of its last row.
//   - Erasure: the Batch writes the block again without the row. Wipe compacts the old one away.
//   - Repair: a damaged block is dropped, and its rows are in doubt although the log may have them.
//   - Crash: one ingestion swaps the commits' keys for the blocks, so the row is either here or in a buffer.
//
// 6. A pack is a value of Pebble with the compressed rows of one leaf. Packs form runs, which merges rewrite.
//   - Read: a seek finds the pack, which is decoded. A search may read only its synopsis or some columns.
//   - Erasure: the Batch writes the pack again without the row, and deletes its synopsis. Wipe compacts both away.
//   - Repair: reads skip the damage (MaskDamage) until it is dropped. The run's filter narrows the doubt.
//   - Crash: a seal or merge removes its input only after its output is durable. The row may be in both.
//     Pebble replays the packs of an open run like other keys. That run lacks a summary, so a job copies it.
//
// # Terms
//
// A Batch is what a committer commits at once. Pebble's batch and runs.Batch are its encoding, and appear
// only inside it. A witness is another replica that vouches for a repair: see Gap.Unwitnessed.
//
// # Invariants
//
//   - Rows are written blind, as merge operands; the merger is pure, clock-free and
//     total, and never drops a key.
//   - An item may read before it writes (Batch.Get): it sees all items before it.
//   - A key that is written often is replaced by its merge, and a head with many range
//     tombstones is cached: see hotKeys. So whatever replaces or removes keys goes through a
//     Batch or through Cut.
//   - With "sync" durability an item's Done(nil) comes after the fsync. Meta is always
//     synced.
//   - Keys below all tables belong to the engine (its store id) and to the items of
//     committers, which write them in the batches of rows.
//   - A read sees the partition's head and rows of one moment.
//   - Bytes that cannot be read or decoded are reported as ErrCorrupt and never
//     shown; they do not end the node.
//   - After a clean stop, Open refuses any damage to a live log or a manifest: see stopmark. After a
//     crash it refuses only damage to what was provably synced, and never an unsynced tail: see checkLogs.
//   - Open refuses a row store that has lost anything from before a Meta.SetAfterRows.
//   - A log that has lost a batch with Batch.Sync is noticed at the next start, unless the power failed
//     within a second of that batch: see syncedFile. Only Paxos state and a few other writes ask for
//     Batch.Sync. A disk that loses ordinary synced writes is found by the node's peers: see LogPosition.
//   - After a failed write or sync of a log nothing is acknowledged any more, and
//     Env.Fatal ends the node. Before a full disk could cause that, writes are
//     refused with a *DiskFullError.
//   - The space of what is deleted is freed without further writes, and also after a
//     restart: see reclaimer. That is no erasure; only Wipe removes every byte.
//   - A committer's bounds count items until they are answered, so queued and
//     unsynced work together are bounded.
//   - After Close everything gets ErrClosed.
//
// A Workspace reads the directories of stopped nodes, of older formats too, and never writes to them.
//
// Goroutines: the committers, the reclaimer, the keeper of hot keys, the workers of runs and the
// syncers of "periodic" and of syncedFile, owned by the Engine and ended by Close, and Pebble's own.
package storage
