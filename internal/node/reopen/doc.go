// Package reopen moves a table's retention cutoff back after its retention period was lengthened
// or lifted, so that older rows can be loaded again. ADR 7 has the proof.
//
// The first member of the ring drives the protocol, and every member must respond:
//
//  1. All members have removed the windows below the cutoff, durably.
//  2. All write fences pass that moment, and then the moment at which they had. No hint, logged
//     batch, proposal, repair or delayed write with a removed row can be applied any more.
//  3. A catalog version lowers the cutoff for replicas.
//  4. All members have adopted that version. The next one lowers the cutoff for coordinators.
//
// Invariants:
//   - A fence is raised only to a time that every member has promised, as for tombstone GC.
//   - The driver keeps its progress in memory. It starts again after a restart, or if the table or
//     the topology has changed. A repeated step changes nothing.
//
// Reopener has no goroutine: Step is a job, and waits for the calls that it makes.
package reopen
