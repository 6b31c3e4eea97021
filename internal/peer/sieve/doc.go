// Package sieve evaluates (sifts) a scan: it applies tombstones, the filter and the column
// projection to rows, and decides where a limit ends the scan.
//
// A replica sifts what it has stored. Where replicas differ, the coordinator merges what they
// have stored (Merge) and sifts that, by the same code.
//
// Invariants:
//   - The digest of a part covers all that decided what is in it, rows that did not pass too. So
//     where replicas agree on digest and end, the part is what their merge would give.
//   - Replicas that have stored the same, begin at the same position and have the same limit end
//     at the same position.
//   - An indexed scan covers only candidates, and stale entries may end it earlier: see candidates.go.
//   - A walk that a limit has ended has moved on.
//
// The package is pure, and has no goroutines.
package sieve
