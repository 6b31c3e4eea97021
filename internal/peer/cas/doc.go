// Package cas is the pure part of conditional writes: the state of a Paxos acceptor, its rules,
// the messages between proposer and acceptor, and the overlay of a proposal on stored rows.
// The acceptor's I/O is in package replica, and the proposer in package coordinator. ADR 68 has
// the protocol.
//
// An acceptor's state is one ordinary row for each partition, in record.SpacePaxos. Merging two
// such rows keeps the higher promise and the higher proposal, so moves and anti-entropy may copy
// them like any other: a copied promise only refuses more, and a copied proposal answers no accept.
//
// Invariants:
//   - An acceptor promises a ballot once, so at most one proposer has a quorum for it.
//   - A pending proposal has all entries that may not be stored at a quorum yet, of itself and of
//     all proposals before it. It never expires.
//   - A finished proposal says that a quorum stores all of those. It says nothing of the replica
//     that has it.
//
// The package has no I/O, no clock and no goroutines.
package cas
