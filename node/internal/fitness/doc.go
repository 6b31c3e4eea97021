// Package fitness decides whether this node's clock is fit to stamp writes. The last write wins,
// so a stamp from the past is acknowledged and then hidden, and a stamp from the future hides later writes.
//
// Monitor.Fault stops the node's writes in three cases:
//   - The clock differs from those of most peers (skew.go).
//   - The clock stamps far ahead of physical time, and no majority says which is right (skew.go).
//   - The system clock has jumped, and the peers have not been asked yet (jump.go).
//
// The Monitor also keeps the confirmed time, by which retention and undo windows end (confirmed.go).
//
// Ceiling stores the limit of the clock's timestamps, and reports when the disk hangs (ceiling.go).
// Outlier decides whether such a node also stops serving reads (outlier.go).
//
// The package has no long-lived goroutines. Check, Confirm and Reserve are jobs, and each belongs to one goroutine.
package fitness
