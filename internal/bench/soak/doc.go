// Package soak is "dunlin bench soak": a load that checks its own writes (ADR 93).
//
// Every write is a pure function of the run's plan and a number (plan.go, keyplan.go), and each
// writer repeats a write until the write is acknowledged. One counter for each writer therefore
// says which writes must exist, and a check generates those writes again. The ledger holds the
// counters, with statistics of a bounded size (ledger.go).
//
//	file        during the load (load.go)    in the final check (verify.go)
//	events.go   appends, and reads back      reads every stream
//	keys.go     reads, then overwrites       reads every key
//	counter.go  reads, then adds one         reads the counter
//	disks.go    asks for lost syncs          asks again
//	counts.go   counts the newest seconds    counts all seconds
//	group.go    notes each delivery          waits for the remaining deliveries
//
// A check excuses only events before a cutoff that the cluster has reported (cluster.go), and old
// data at levels that do not overlap (promises.go). A check that did not finish is never a pass.
//
// Run, Check and Cleanup wait for their goroutines. They use only a cluster's public interfaces.
package soak
