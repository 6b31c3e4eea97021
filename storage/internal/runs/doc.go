// Package runs keeps the rows of windowed tables out of Pebble's compactions, and packs them.
//
// Such a row is written to a generation. A logged generation leaves its rows in Pebble's log: see
// logged.go. A keyed one has them as keys under its prefix. It is closed after about two
// memtables, so its files overlap nothing and Pebble has no reason to rewrite them. Background
// jobs seal a few generations into a run, whose values are compressed packs of rows, and merge
// runs of one size into a larger one, until a run has its final size. Generations and runs are sources;
// keys.go has their layout. All other keys, and rows from before sealing began, are ordinary keys.
//
// Rows that arrive as a Block need no generation and no seal. A Batch writes the block's pack to the open run,
// which becomes a run like any other when it is closed: see open.go. Its blockIndex leads readers of
// recent rows to their packs.
//
// Invariants:
//   - A row is the merge of its ordinary key and of what each source has of it. Merging is
//     commutative and idempotent, so sources have no order, and a duplicate is harmless.
//   - There is no manifest. Sources are found by their keys, and one loses rows only after its
//     job has made them durable elsewhere. A crash at any point leaves at most duplicates.
//   - A source is listed, and its summary covers a row, before the row can be seen. It is
//     unlisted after its keys are gone. Summaries and filters only save reads: a source that
//     lacks them is read.
//   - Removal is physical: a Batch removes a key from every source in one atomic write. A job
//     never installs what it read before such a write.
//   - A pack's key is that of its last row. The packs of a run do not overlap, and each lies in
//     one leaf: one token range of one window of one table. So removing whole leaves reads no
//     pack, and cannot fail for damage.
//   - The pointer blocks of a logged generation keep the same rules. Until it has those, its buffer has
//     its rows, and its keys say which commits and removals a start must repeat.
//   - A log is kept until no generation and no reader needs it. It may have rows that were removed.
//   - A run's stored Sum of a leaf describes exactly its rows there. The batch that removes any of
//     these rows deletes the sum. A run that lacks the sum is read.
//   - An open run has its sums in memory. It is flushed before they are stored. No batch of Pebble both adds
//     a block and removes rows.
//   - A stored synopsis describes exactly its pack, and is deleted with the pack or earlier. No pack
//     lies between two synopses with consecutive ordinals. A pack that lacks a synopsis is read.
//   - An open run's index shows a block as live only while the run has all its rows: see edit.withdraw.
//   - A run that loses rows, in any way, then loses all shapes that searches have found in it.
//   - Damage is removed from one source, by a PhysicalSpan, and costs only the unreadable blocks.
//     Reads skip a masked span, and jobs never do.
//
// An Iter merges the sources row by row. A ColumnScan reads the runs by columns, for searches.
//
// A Store reads and removes rows itself, and has these parts for the rest. Each uses only those above it,
// and none points to the Store:
//
//	Features            what the directory's format lets the store write
//	tableDir            the files that wait to be ingested
//	shapes.Cache        the shapes of the rows that searches have read
//	sourceList          the sources, and the mutex for their changing fields
//	moments             the buffers that a reader sees, and when these and their logs may be freed
//	loader              makes the sources at a start, and replays buffers
//	generations         the open generations, to which a Batch writes
//	scheduler           chooses the seals, merges and backfills, each of which is a job
//	evictor             replaces closed buffers by pointer blocks
//	OpenRuns            the open run, to which a Batch adds blocks, and those that wait for their close
//
// Locks are taken in this order: OpenRuns.closer, Store.editLock, sourceList.mu, and then moments.mu, blockIndex.mu or
// the mutex of Store.Shapes.
//
// Goroutines: the workers, the evictor and the closer of open runs, from Start until Stop.
package runs
