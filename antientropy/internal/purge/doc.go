// Package purge computes the cluster's GC horizon: the time up to which tombstones and expired
// data can be dropped (purged) without resurrecting anything. It takes the place of Cassandra's
// gc_grace_seconds, and rests on write fences and completed anti-entropy rounds (ADR 27).
//
// A node refuses groups by when they were born: up to its fence. Behind it a round begins, in
// which every range is compared with every other replica. When it is over, all that was born
// up to that fence and ever reached the node is on the other replicas too: later it could
// not come any more. The smallest such fence of all members is the next horizon. It holds
// when all fences have passed the moment at which it was found.
//
// Why nothing comes back: at that moment every replica had every deletion up to the horizon.
// So a group that knows less was made or read before, and is refused everywhere.
//
// Invariants:
//   - Fences stay below every hint that made an acknowledgement true.
//   - A member that does not answer stops all fences, and so the horizon, until it answers or
//     is removed. Status says so.
//   - What a node says of itself stays true while the layout does not change, so it does not
//     matter when each of the others heard it. What it says of other replicas is forgotten
//     when the layout changes.
//   - A range of which something cannot be read somewhere keeps the horizon that it had.
//   - Fences and horizons are on disk before anybody goes by them. So are all rows that a node had
//     when it raised its fence, and after a restart the fence waits for a round (ADR 77).
//   - A clock that is ahead moves no fence: they follow the slowest member.
//
// The decisions are in progress, which a model checks in every order of events. Keeper has
// no goroutine: Step waits for those that it starts.
package purge
