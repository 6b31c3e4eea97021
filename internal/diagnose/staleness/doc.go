// Package staleness measures how stale a read can be at each pair of consistency levels, and
// advises a pair. Its Report has three parts:
//
//   - What is guaranteed: which levels overlap, and what failures they survive (guarantee.go).
//   - What is usual: how long after its acknowledgement a write is visible to every read (lag.go).
//   - The worst case: which replicas are behind, and how old a write must be to be on all (worst.go).
//
// The worst case of all tables is their Convergence (convergence.go).
//
// Every write goes to all replicas, whatever its level, so one sample tells about all levels. A
// write at W is acknowledged when the confirmations reach W. It is safe from reads at R when the
// replicas that have not confirmed it are too few for R, in any datacenter. Its lag is the time
// between the two, on the coordinator's monotonic clock.
//
// Invariants:
//   - A sample's lag is never below the truth: a replica has a write before it confirms it, the
//     reader is taken to ask the worst replicas, and histograms round up.
//   - A write that is never seen to be safe counts against every percentile.
//   - What is not known is reported as unknown, and never advised on.
//
// Each node has a Recorder, whose Measurements add up over nodes. Advise is a pure function of
// what the members report. The package starts no goroutines.
package staleness
