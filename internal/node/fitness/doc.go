// Package fitness decides which time this node uses, and whether it is fit to stamp writes (ADR 95).
// Replicas judge a stamp from the past, which a paused node cannot notice. They store a stamp from the
// future, so this package must prevent it.
//
//	the peers' clocks (reading.go) ──▶ the node's time (vote.go) ──▶ the floor of its timestamps (lead.go)
//	                                          │
//	                      uptime (limit.go) ──┴─▶ the confirmed time, by which data is deleted (confirmed.go)
//
// vote.go, lead.go and limit.go are pure. check.go applies their results, and jump.go refuses writes
// between a forward step of the machine's clock and the next vote. hold.go has the state of a node that waits
// for a peer or an operator to confirm the machines' time.
//
// Invariants:
//   - Timestamps go back only if neither a second node nor uptime has reached them, or if they are a minority's by over a day.
//   - The confirmed time gains on uptime only by a lag that is a day old, or by an operator's word.
//   - Only machines' clocks make a node witnessed. A follower adds nothing to the time that it follows.
//   - A held node stamps nothing, and stores only for how long it has been held.
//   - A node is witnessed only while it reaches half of the members.
//
// Ceiling stores the limit of the clock's timestamps, and reports when the disk hangs (ceiling.go).
// Outlier decides whether such a node also stops serving reads (outlier.go).
//
// The package has no long-lived goroutines. Check, Confirm and Reserve are jobs, and each belongs to one goroutine.
package fitness
