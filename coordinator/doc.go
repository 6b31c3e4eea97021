// Package coordinator is the request coordinator of the Dynamo paper. It sends a client's write,
// read, scan or listing to the replicas, waits for the requested consistency level, and merges
// the responses. It also starts hinted handoff and read repair, and reports exactly why a level
// was not reached.
//
// A write is stamped by the hybrid logical clock. Writes that come at the same moment
// leave in one delivery: its rows are grouped by table and replica set, and each group
// goes to all live replicas at once. Commit answers when every group that has rows of
// the write is decided. The rest of the answers are gathered later. What a replica
// misses is counted and becomes a hint; sloppy writes, and level any, count hints
// that other nodes hold for replicas (handoff). A read asks the nearest replica for
// data and enough others for digests; when they differ, the rows of all are merged,
// asked on for until the merged page is exact, and what a replica lacks of it is
// sent to it (repair). A scan does the same for many partitions, leg after leg: each
// asks a node once about all ranges that it wants of it (ADR 41).
//
// Invariants:
//   - An answered write was acknowledged by as many replicas as its level needs
//     of the configured replication factor, counted per group.
//   - A mutation is in one group (whole). No row of a logged batch is sent before its
//     holders have all of it on disk (logged).
//   - Answers are merged answers, whether the replicas agree or not.
//   - A write hears what it would hear if it were alone, and as soon.
//   - A level that cannot be reached is refused at once, with need and alive; one
//     that is missed in time says need and got. Client faults are never counted
//     as failures of replicas.
//   - What a read at quorum has answered, no later one answers less of, where read
//     repair is blocking.
//   - A request refused for its catalog version is tried again with a newer one. So is a
//     read whose repair was refused for that.
//   - Bytes of writes and numbers of reads in flight are bounded; over the bound
//     requests are refused as overloaded here.
//
// Counting (quorum) and the merging of pages (page) are pure, in packages of their own;
// the I/O is in delivery, handoff, gather, repair, leg and list.
//
// Goroutines: writes have none of their own (acknowledgements arrive on the
// transport's), reads and scans one for each replica asked, which reads take from a pool. All are counted
// as open work, end by their deadline, and Run waits for them when it is stopped.
package coordinator
