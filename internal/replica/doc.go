// Package replica is one node's copy of its ranges.
//
// Replica serves requests: it applies mutation batches (wire.Group), answers reads, scans, listings, queries
// and tails, votes on conditional writes, and adopts catalog versions. Client writes, hints and repairs all
// end in Apply. A group becomes one item of work on each committer that writes its ranges, and is answered
// after the sync.
//
// Each other job has a type that owns its state and its locks, and is a field of Replica:
//
//	Leaves       which Merkle leaves are dirty, and the hashes of the others    leaves.go, leaf_tracker.go
//	Sums         sums of applied writes, and baselines with peers               sums.go, baselines.go
//	Fence        the write fence                                                fence.go
//	Watermark    the ingest time up to which tails have read                    watermark.go
//	Purger       drops tombstones, and what they hide                           purge.go
//	Ownership    removes the rows of ranges that have moved away                ownership.go
//	Eraser       finds and drops what is left of erased data                    eraser*.go
//	Quarantine   damaged and missing spans                                      package quarantine
//	Directory    the index of names                                             package directory
//	Indexes      secondary indexes                                              package index
//	Abstentions  ranges in which the replica does not vote                      abstentions.go
//	Proposals    conditional writes that are accepted, and not finished         package pending
//
// What a write touches is kept for each committer, and belongs to that committer's goroutine. So a write
// reads it without a lock, and the other methods run on the committer, between two batches or in one.
//
// Invariants:
//   - A group is applied under exactly one catalog version: committers adopt a
//     version between two batches, and check groups of before once more while staging.
//   - Who asks and who answers know the same last change of the table and of the range:
//     for a request that knows a later one the catalog is caught up first, and one that
//     does not know the last one here gets StaleCatalog. Other changes disturb nobody.
//   - Rows below a table's retention cutoff are never stored or shown.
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
//   - The entries of secondary indexes are in the batches of their rows (package index).
//   - The acknowledgement of an ordered group names each row that something stored supersedes (order.go).
//     Such rows of hints and repairs are only counted (discards.go).
//   - Every Apply ends in exactly one call of its sink, also after Close.
//
// Goroutines: Apply runs on its caller's goroutine and the committers', Read
// and List on the caller's. While groups wait for the catalog, one goroutine fetches it
// for all of them. A group that may be superseded gets one for its reads. Close ends both kinds and waits.
package replica
