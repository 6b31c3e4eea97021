// Package tally lets two replicas show that they hold the same without reading a row. Each adds
// up a hash of every fragment that it applies. Once the two are known to be equal, the difference
// of their sums is an offset, and they stay equal for as long as that difference stays the same.
// ADR 61 has the proof. Arrivals lets a query use the baselines that such comparisons leave.
//
// The package is pure: it starts no goroutine, takes no lock and reads no clock.
package tally
