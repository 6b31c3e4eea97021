// Package transport is the internode RPC layer: mutually authenticated, multiplexed connections
// (lines) that carry all traffic between nodes except gossip.
//
// A connection is a channel on which both ends have proven which key they have (TLS 1.3),
// then a hello from each, then frames. The catalog says whose a key is. A node opens two
// lines to each peer, one for writes, reads and listings and one for control calls: its
// requests travel there, and the answers come back on the same connection. Requests of all
// callers are coalesced: a caller encodes into the line's current frame under a mutex, the
// sender wakes, yields once and drains; there is no added delay and no message per write.
// A node with many cores opens more lines for writes and reads (lanes.go).
// Large groups and responses travel compressed (compression.go).
// Who is no peer yet is called by address, on a connection for one control call.
//
// Invariants:
//   - Nobody is heard whose key the catalog does not know, but for one small call that a
//     stranger may make (door.go). A member's hello has to name the node that its key belongs
//     to. The connections of a node that is no peer any more end at once.
//   - A Sink hears exactly once of each Apply, never while a lock of this package
//     is held: by the answer, at the deadline (to the next 10 ms), when the
//     connection breaks, when it gives up, or at once when the request is refused here.
//   - A slot is not reused before its answer has arrived or its connection has ended, and
//     its id carries a generation: a late or repeated answer cannot complete
//     another request. So a hung peer fills its own table and then fails fast.
//   - Everything has a bound: slots and bytes per line, work and answers per
//     asker, running and waiting queries, connections that have not said who they are,
//     strangers, bytes of large frames. A length is checked before what it promises is read.
//   - A node has one line of each purpose to this one: a newer one takes over.
//   - Requests may overtake each other. Only the groups of the batch log keep their order.
//   - A peer is who has its key, wherever it is. So hellos, and others, may tell where
//     to dial it; what is wrong of that costs a dial, and is tried in turns with what
//     SetPeers gave.
//   - No request is retried here; writes are idempotent and the coordinator decides.
//
// A new kind of request is a Method and one call of Register (method.go).
//
// Messages and frames are in package wire, the table of unanswered requests in
// package slot.
//
// Goroutines: Run owns all of them and returns after the last has ended: the one that
// accepts, one or two for each connection, the sweeper of deadlines (it has no timer while
// no request is open), the one that keeps connections alive, and the readers that execute
// queries (idle ones are kept, and told to end when Run returns). Nothing runs before Run.
package transport
