// Package round is the protocol of one step of a query, between a coordinator and one replica set.
// It does no I/O. ADR 73 has the reasons.
//
// One replica, the leader, scans until it reaches a limit, and returns its matches or cells. The
// followers then scan up to the same key. Only candidates matter: the visible events that pass the
// program's test of one column. An event that matches once all replicas are merged is a candidate on
// the replica that has the winning cell of that column.
//
//	settled candidates   enter a digest. If the digests are equal, the leader's result stands for them
//	recent candidates    may still be on their way to a replica, so each replica lists them whole
//	disputed keys        are listed differently. The coordinator fetches and merges their rows
//
// If the digests differ, the round is repeated with more candidates counted as recent, and at last
// with all of them. So clocks decide only the cost of a query.
//
// # Rounds without followers
//
// Anti-entropy gives each replica a baseline for each range and peer (ADR 61): the replica has all that
// arrived at the peer before that mark. A query uses this for events older than a minute.
//
//  1. Once, the query asks a quorum of each range to Report a mark for the range. A baseline above
//     that mark covers all that the replica has of these times, and all its partition headers.
//  2. The leader of each round gets these Marks. If its baselines lie above them, it has all that the
//     quorum had after the query began, and so every acknowledged write. It replies as if Alone.
//  3. If it is Behind in a few ranges, the round is Divided. If in most, the round has followers.
//
// For example, A and B have acknowledged the deletion of an old event, which C has missed. B and C
// report. The deletion has raised B's mark of that range above C's baseline of B, so C cannot lead that
// range alone. Neither can A, until anti-entropy has verified the range with B again.
//
// The leader checks its own baselines in each call, before its scan. So a hedge, a restart or a change
// of leader needs no care, and how the replicas have sealed their rows does not matter.
//
// Invariants:
//   - If all replicas show a cell with the same value, their merge shows that value: a tombstone that
//     hid the winning cell would also hide the older cell beside it.
//   - With equal digests, a candidate that is settled on one replica is settled on all. So no event
//     is both in the leader's result and in a list.
//   - A metric's digest covers only what the result depends on. digest.go says why that suffices.
package round
