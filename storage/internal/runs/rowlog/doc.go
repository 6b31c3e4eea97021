// Package rowlog keeps the rows of windowed tables in Pebble's write-ahead log until they are sealed (ADR 88).
//
// A Commit is the rows of one batch, as LogData. A Buffer has a copy of a generation's commits, which a
// Cursor walks in the order of their keys. To evict a buffer, a Locator finds its commits in the logs, and
// Evict writes pointers to their rows. A Block reads the rows through those pointers. A logfile.Keeper
// keeps Pebble from deleting or recycling the logs meanwhile.
//
// The package writes no key of Pebble, and knows nothing of snapshots or seals: package runs does that.
//
// Invariants:
//   - A row has one offset in its buffer, in every process. Commits become visible in the order of
//     their offsets, each as a whole.
//   - A View never changes. The caller keeps its Buffer from being freed while the View is in use.
//   - A row that is read from a log has passed the checksum in its pointer.
//
// The package starts no goroutine.
package rowlog
