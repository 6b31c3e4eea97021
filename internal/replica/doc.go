// Package replica is a node's replica role. It applies mutation batches (groups), serves reads,
// digests, scans and listings from local storage, and tracks dirty Merkle leaves.
//
// Client writes, hints, repair and what is pulled from other replicas all end in
// Apply. A group becomes one item of work on the committer that writes its ranges
// (one on each, if there are several), and is answered after its batch is synced.
//
// Invariants:
//   - A group is applied under exactly one catalog version: committers adopt a
//     version between two batches, and check groups of before once more while staging.
//   - Who asks and who answers know the same last change of the table and of the range:
//     for a request that knows a later one the catalog is caught up first, and one that
//     does not know the last one here gets StaleCatalog. Other changes disturb nobody.
//   - Rows below a table's retention floor are never stored or shown.
//   - Data that storage finds corrupt is counted, logged and never served.
//   - A leaf (record.Leaf) that is called clean holds what was hashed: the first row
//     after a hash marks it in the batch that it rides in. Rows of leaves that are
//     marked already cost a look at a bit.
//   - Every fragment that is stored is in its range's sum. Whatever may lose one, other than
//     tombstone GC and retention, first ends the sum's epoch; if it removes rows, it first removes
//     the range's baselines too (ADR 61). Queries rely on this as well: a leader does without
//     followers where its baselines cover what has arrived at its peers (package round).
//   - Each partition with rows in a window has an entry in the directory (package names), from
//     the batch of its first row there on. Entries may outlive the rows.
//   - A vote on a conditional write is on disk before anybody hears of it. A range that has lost
//     data to damage does not vote until all other replicas have verified it.
//   - A shard of a counter is changed by one replica alone, and only while that has its last
//     total: see shardIDs.
//   - The entries of secondary indexes are in the batches of their rows (package internal/index).
//   - The acknowledgement of an ordered group names each row that something stored supersedes (order.go).
//   - Every Apply ends in exactly one call of its sink, also after Close.
//
// Parts with state of their own have packages below internal: quarantine (what is damaged or missing),
// order (bounds of timestamps), directory (the index of names),
// index (secondary indexes), abstain and pending (both for Paxos).
//
// Goroutines: Apply runs on its caller's goroutine and the committers', Read
// and List on the caller's. While groups wait for the catalog, one goroutine fetches it
// for all of them. A group that may be superseded gets one for its reads. Close ends both kinds and waits.
package replica
