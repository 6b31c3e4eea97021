// Package order sorts a repair session's work by partition, so that each partition can be applied
// atomically. A partition spans several Merkle leaves: its header is in one, and its rows in
// another, or in one for each time window. Always advancing the leaf that is furthest behind
// ensures that all earlier partitions are complete.
//
// It does no I/O.
package order
