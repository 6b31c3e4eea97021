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
// Invariants:
//   - If all replicas show a cell with the same value, their merge shows that value: a tombstone that
//     hid the winning cell would also hide the older cell beside it.
//   - With equal digests, a candidate that is settled on one replica is settled on all. So no event
//     is both in the leader's result and in a list.
package round
