// Package coordinator is the request coordinator of the Dynamo paper. It sends a client's request
// to the replicas, waits for the requested consistency level, and merges the responses. It also
// starts hinted handoff and read repair, and reports exactly why a level was not reached.
//
// # Writes
//
// A Write is stamped by the hybrid logical clock, and waits for admission. Concurrent writes are
// coalesced (coalescer.go) into one delivery, whose rows are cut into groups by table and replica
// set. Each group goes to all its live replicas at once, and the groups for one node share a request
// (bundle.go). Under load, writes to many nodes wait to share a delivery (scattered.go). Commit returns when each group of the write
// has reached its level or cannot; the remaining acknowledgements are counted later. What a replica
// misses becomes a hint, and for a sloppy write or at level ANY a hint counts toward the level
// (handoff.go). Rows for which a replica holds something newer are written once more (restamp.go).
// The comments on Write and delivery show their life cycles.
//
// # Reads
//
// Reads, scans, listings and changes share these parts:
//
//	frame.go         admits a request, sets its deadline, and retries it with each newer catalog
//	ranking.go       groups the ranges into replica sets, with the nearest replicas first
//	internal/fanout  decides whom to ask for data or a digest, and when to hedge or give up
//	driver.go        sends that machine's requests, runs its timer, and measures latencies
//	inline.go        runs a read that needs only this node on the caller's goroutine
//	read_many.go     sends the reads of many partitions together, and serves those on which replicas agree
//
// What differs is how they merge. A read of a partition merges rows until its page is exact
// (reader.go, package page). A scan goes in rounds, and lets replicas filter while they agree
// (scanner.go). Both send stale replicas what they lack (repair.go), and start again without a replica
// that cannot store it (sick.go). A listing is the union of names
// (list.go). Changes are the rows on which a quorum agrees, and a read of the others (share.go).
//
// # Conditional writes
//
// An Update, or a serial read that cannot be answered in one round, joins the queue of its
// partition's proposer (proposer.go). That decides all that wait in one Paxos attempt (attempt.go),
// on the rows of one read (snapshot.go). A proposer has a goroutine while it has updates. ADR 68 has
// the protocol.
//
// # Invariants
//
//   - A successful write was acknowledged by as many replicas as its level needs of the configured
//     replication factor, in each of its groups.
//   - An ordered write wins against all that one of its counted replicas had acknowledged before.
//   - A mutation is in one group (whole.go). No row of a logged batch is sent before its batchlog
//     replicas have synced all of it (logged.go).
//   - A coalesced write has the result that it would have had alone, and as soon, unless it is
//     scattered: then up to scatteredWait later.
//   - A result is that of merging the responses, whether the replicas agree or not.
//   - Where read repair is blocking, no read at quorum returns less than an earlier one.
//   - A level that cannot be reached fails at once, and says how many replicas it needs and how many
//     are alive. A timeout says how many have responded. A client's mistake is no replica's failure.
//   - A request or read repair that is refused for its catalog version is retried with a newer one.
//   - The bytes of writes and the number of reads in flight are limited (admission.go).
//
// # Goroutines
//
// A write has none of its own: acknowledgements arrive on the transport's. Each request of a driver
// takes one from a pool, unless it is inline or a read of another node. Those goroutines count as open
// work, and end by their deadline. Run waits for them when it is stopped.
//
// The packages quorum, page, pace and internal/fanout do no I/O.
package coordinator
