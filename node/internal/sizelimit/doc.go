// Package sizelimit drops the oldest windows of tables early when disks fill (ADR 90).
//
// Each node measures its own disk (measure.go). A node that is over a limit asks the others for
// their measurements, decides (decide.go), and proposes higher cutoffs (limiter.go). There is no
// leader, and no message while all disks have room.
//
// Invariants:
//   - A window goes only for two members that are over the limit and store old rows of its table.
//     Only a cluster of one node needs no second member. A silent member counts for nothing.
//   - The minimum period is counted from a time that the clocks of most voters have passed.
//   - All measurements of a decision are of one catalog version, and its proposal can follow only that
//     version. So no measurement justifies two drops, however many nodes propose.
//   - A measurement leaves out the space that earlier drops have yet to free.
//
// Limiter has no goroutine: Step is a job, and waits for the calls that it makes.
package sizelimit
