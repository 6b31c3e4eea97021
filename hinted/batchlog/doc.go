// Package batchlog is the batchlog, as in Cassandra: it stores logged batches for their
// coordinators, and replays those that are not reported complete in time (ADR 42).
//
// A batch is to its holder what a counted hint is, and lies in the same store. But it is for no one
// replica, and nearly always forgotten a moment later, so it is in no queue: each has its key, and
// one that cannot be finished holds up no other.
//
// Invariants:
//   - A batch whose sink heard OK is on disk until its coordinator says that it is done, or
//     Env.Finish has succeeded. One that cannot be read, or that fences refuse, is given up: that
//     is counted and logged.
//   - No batch is held, or will be, with born at or below what Promise returned, restarts included.
//   - Hold and Forget never block and take no I/O. What is held, and what waits for the disk, is
//     bounded; more is refused.
//
// Goroutines: Run is the one that writes batches and removes them. Step waits for those that it starts.
package batchlog
