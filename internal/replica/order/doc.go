// Package order finds out whether a replica holds something newer than a client's write, so that its
// acknowledgement can say so (ADR 99).
//
// Nearly all writes are the newest of their rows, and must not pay for a read. So Bounds keeps an upper bound
// of the stored timestamps of each row, in memory. Only a write that is not above its bound is a Suspect, and
// Check reads what is stored of it. CountDiscarded does the same for the rows of hints and repairs.
//
// Most bounds are shared by many rows, so a timestamp in the future would make suspects of unrelated writes
// until that time. It gets a bound of its own partition instead (future.go). If it has entered the shared
// bounds nevertheless, because the node's own clock was wrong, a Survey finds its partition and lowers them.
//
// Invariant: no bound is below a timestamp that the replica has acknowledged and still holds for that row, in
// any start.
package order
