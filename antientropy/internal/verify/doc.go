// Package verify decides how a range is verified with a peer.
//
// A range is verified up to a time t if each of the two replicas has all that the other had at t.
// Tombstone GC relies on that, so a range that is verified wrongly can resurrect deleted rows.
// There are four ways, and the cheapest that applies is taken. ADR 61 has the proof.
//
//	way                  needs                     reads                            decided by
//	equal roots          every leaf is hashed      nothing                          Link.Compare
//	equal sums           an offset (tally.Pair)    nothing                          Link.Compare
//	incremental session  a baseline on each side   arrivals since the baselines     Plan.Incremental
//	full session                                   each leaf without equal hashes   Plan.Incremental
//
// In each round, the driver asks Link.NeedsSample, samples the sums, compares the roots, and reports
// both to Link.Compare. The outcome may make the schedule open a session. The driver then takes a
// Plan from Link.Begin, and reports the session's end to Link.Equalized or Link.Failed.
// The scripts in testdata show both at work.
//
// Invariants:
//   - Hashes overrule sums. Hashes show what is stored, and sums only what was applied.
//   - An offset is taken only from a sample that was read before the replicas were found equal.
//   - Tokens that tombstone GC has touched are remembered until equal roots or a session cover them.
//
// The package does no I/O, reads no clock and takes no lock.
package verify
