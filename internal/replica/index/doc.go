// Package index keeps a replica's secondary indexes (ADR 70).
//
// An index only says where to look: whatever a query returns was read from the table. An entry is
// a key without a value, which names a term and the position of a row or partition that has, or
// once had, that term. Entries are local. They have no Merkle leaves, and never travel.
//
// The life of an index on one replica:
//
//	adopted   every committer inserts entries just ahead of their rows (Writer)
//	building  the rows that were there before get theirs (Store.Step); queries walk the table (Fallback)
//	built     queries walk entries (Source); stale ones are removed in the background
//	dropped   its keys are deleted in the batch by which a committer stops writing them
//
// Damage among its keys takes an index back to building (Store.Invalidate).
//
// Invariants:
//   - In a built index, every stored cell that is not a tombstone or a hash has an entry, or its
//     row has the wildcard entry.
//   - Whether an index is built is one of its keys, so a query sees that and the entries at one moment.
//   - Writes never remove an entry. Only the committer of its row does, in one step with reading the row.
//   - A replica gives the same candidates from its entries as from its table.
//
// The package starts no goroutine. A Writer belongs to a committer and a Source or Fallback to its request.
// Store.Step, Store.Invalidate and the adoption of a view must not run at the same time.
package index
