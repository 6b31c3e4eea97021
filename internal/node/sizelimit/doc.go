// Package sizelimit drops the oldest windows of tables early when disks fill (ADR 90).
//
// Each node measures its own disk (measure.go). A node that is over a limit asks the others for
// their measurements, decides (decide.go), and proposes higher cutoffs (limiter.go). There is no
// leader, and no message while all disks have room. Each node then checks whether the drop has freed
// space on its own disk (effect.go).
//
// Invariants:
//   - A window goes only for two members that are over the limit and store old rows of its table.
//     Only a cluster of one node needs no second member. A silent member counts for nothing.
//   - The minimum period is counted from a time that the clocks of most voters have passed.
//   - That time is confirmed, unless writes would be refused and the nodes have run with it for the minimum period.
//   - All measurements of a decision are of one catalog version, and its proposal can follow only that
//     version. So no measurement justifies two drops, however many nodes propose.
//   - A measurement leaves out the space that earlier drops have yet to free, and other programs'
//     data that has only just arrived (history.go).
//   - A member stores its figures before it reports them, so a restart cannot skip the check of a drop.
//   - A member that misses the space of the last drop justifies no other, until that space has returned
//     or a limit is set again.
//
// Limiter has no goroutine: Step is a job, and waits for the calls that it makes.
package sizelimit
