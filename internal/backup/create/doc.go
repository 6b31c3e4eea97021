// Package create makes a backup of a running cluster. It is the client's side: only the client
// has the credentials of the destination, and nodes keep no state of a backup.
//
// Create reads the catalog, then each table from its first key to its last, one segment at a time
// (package segment), then the catalog again. Where an earlier backup has a segment, finished or
// interrupted, the request names its checksums, and the response has only the rows that are new.
// Increments and resuming are therefore the same mechanism. The request also has the sums that were
// recorded of the segment's token ranges, by which the node skips the windows that have not changed.
//
// Before the tables, it scrubs a share of a directory, and rebuilds the damaged chunks (rebuild.go).
//
// Invariants:
//   - Every key of a table is in exactly one span that was read at the requested consistency
//     level after the backup began, or shown at that level to be unchanged. A span that cannot be
//     read fails the backup.
//   - The manifest has the definitions of one catalog version, fetched after the last read. A
//     table that has another id in that version is read again.
//   - Memory does not depend on the size of the data: a fixed number of requests is in flight,
//     and a fixed number of segments waits for its turn in the index. The descriptions of a
//     token range's segments are held together, up to a limit. So are those of damaged chunks, without one.
//
// The Source of a running cluster is a remote.Cluster.
//
// Goroutines: Create has one for each request in flight, and waits for them before it returns.
package create
